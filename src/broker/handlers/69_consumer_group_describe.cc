// ConsumerGroupDescribe (key 69), versions 0-1. PLACEHOLDER: responds only with an error.
#include "broker/authorizer.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/consumer_group_describe.h"

namespace cordwood::broker {

void handle_consumer_group_describe(Broker&, Exchange exchange) {
  protocol::ConsumerGroupDescribeRequest request;
  if (!exchange.decode(request)) return;
  const auto code = authorise(exchange, Operation::describe, Resource::group, "") == Verdict::denied
                        ? protocol::ErrorCode::GROUP_AUTHORIZATION_FAILED
                        : protocol::ErrorCode::UNSUPPORTED_VERSION;
  protocol::ConsumerGroupDescribeResponse response;
  response.groups.emplace_back().error_code = code;
  exchange.answer(response);
}

}  // namespace cordwood::broker
