// DescribeAcls (key 29), versions 1-3: v2 flexible, v3 the user resource.
#include <optional>

#include "broker/api/bounded_response.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/security/acl/acl_requests.h"

namespace cordwood::broker {

void handle_describe_acls(Broker& broker, Exchange exchange) {
  protocol::DescribeAclsRequest request;
  if (!exchange.decode(request)) return;
  if (has_unknown_element(request)) return exchange.close("the ACL filter has an UNKNOWN element");
  if (const std::optional<metadata::Refusal> error = authorize_acl_request(exchange)) {
    return exchange.answer(acl_error_response(request, *error));
  }
  respond_within_limit(broker.request_limiter(), exchange, describe_acls(*broker.image(), request));
}

}  // namespace cordwood::broker
