// OffsetCommit (key 8), versions 2-10: v2-v4 retention time, v6 leader epochs, v7 static members, v10 topic ids.
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/offsets/offset_commit.h"
#include "broker/groups/topic_filter.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/offset_commit.h"

namespace cordwood::broker {

void handle_offset_commit(Broker& broker, Exchange exchange) {
  protocol::OffsetCommitRequest request;
  if (!exchange.decode(request)) return;
  if (authorise(exchange, Operation::read, Resource::group, request.group_id) == Verdict::denied) {
    return exchange.answer(
        groups::reject_commit<protocol::OffsetCommitResponse>(request, protocol::ErrorCode::GROUP_AUTHORIZATION_FAILED));
  }
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  const groups::Caller caller{.version = waiting->version(), .may_use_topic = authorized_topics(*waiting, Operation::read)};
  broker.groups().async_commit(request, caller,
                               [waiting](const protocol::OffsetCommitResponse& response) { waiting->answer(response); });
}

}  // namespace cordwood::broker
