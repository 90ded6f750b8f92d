#include "broker/metadata/decision_index.h"
#include "broker/security/acl/acl_requests.h"

namespace cordwood::broker {

AclChange<protocol::CreateAclsResponse> decide_acl_change(const metadata::Image& image,
                                                          const protocol::CreateAclsRequest& request, Random& random) {
  return decide_acl_change(image, metadata::DecisionIndex(image), request, random);
}

AclChange<protocol::DeleteAclsResponse> decide_acl_change(const metadata::Image& image,
                                                          const protocol::DeleteAclsRequest& request) {
  return decide_acl_change(image, metadata::DecisionIndex(image), request);
}

}  // namespace cordwood::broker
