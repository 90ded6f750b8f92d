// CreateAcls (key 30), versions 1-3: v2 flexible, v3 the user resource.
#include <utility>

#include "broker/handlers/api_table.h"
#include "broker/pipeline/acl_change_handler.h"

namespace cordwood::broker {

void handle_create_acls(Broker& broker, Exchange exchange) {
  using Request = protocol::CreateAclsRequest;
  handle_acl_change<Request>(broker, std::move(exchange), "created",
                             [&broker](const metadata::Image& image, const Request& request) {
                               return decide_acl_change(image, broker.controller().index(), request, broker.random());
                             });
}

}  // namespace cordwood::broker
