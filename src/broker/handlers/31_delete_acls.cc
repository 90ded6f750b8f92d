// DeleteAcls (key 31), versions 1-3: v2 flexible, v3 the user resource.
#include <utility>

#include "broker/handlers/api_table.h"
#include "broker/pipeline/acl_change_handler.h"

namespace cordwood::broker {

void handle_delete_acls(Broker& broker, Exchange exchange) {
  using Request = protocol::DeleteAclsRequest;
  handle_acl_change<Request>(broker, std::move(exchange), "deleted",
                             [&broker](const metadata::Image& image, const Request& request) {
                               return decide_acl_change(image, broker.controller().index(), request);
                             });
}

}  // namespace cordwood::broker
