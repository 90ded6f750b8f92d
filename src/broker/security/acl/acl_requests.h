// Decides DescribeAcls, CreateAcls and DeleteAcls with the rules and messages of Apache Kafka 4.4.0.
//
// A handler takes these steps:
//   1. If has_unknown_element(), it closes the connection.
//   2. If authorize_acl_request() rejects the request, it sends acl_error_response().
//   3. It calls describe_acls(), or decide_acl_change() on the controller's thread.
//
// Thread safety: pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "base/random.h"
#include "broker/exchange.h"
#include "broker/metadata/controller/placement.h"
#include "broker/metadata/image.h"
#include "broker/metadata/metadata_record.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/delete_acls.h"
#include "protocol/messages/describe_acls.h"

namespace cordwood::broker {

namespace metadata {
class DecisionIndex;
}

// One request creates or deletes at most this many ACLs.
inline constexpr std::size_t kMaxAclChanges = 10'000;

// Whether a resource type, pattern type, operation or permission type is UNKNOWN (0). Kafka treats such a request as
// malformed.
bool has_unknown_element(const protocol::DescribeAclsRequest& request);
bool has_unknown_element(const protocol::CreateAclsRequest& request);
bool has_unknown_element(const protocol::DeleteAclsRequest& request);

// Rejects with SECURITY_DISABLED if there is no authorizer, and with CLUSTER_AUTHORIZATION_FAILED if the principal
// lacks DESCRIBE (for DescribeAcls) or ALTER on the cluster. The API is that of `exchange`.
std::optional<metadata::Refusal> authorize_acl_request(const Exchange& exchange);

// The response that fails the whole request.
protocol::DescribeAclsResponse acl_error_response(const protocol::DescribeAclsRequest& request,
                                                  const metadata::Refusal& error);
protocol::CreateAclsResponse acl_error_response(const protocol::CreateAclsRequest& request,
                                                const metadata::Refusal& error);
protocol::DeleteAclsResponse acl_error_response(const protocol::DeleteAclsRequest& request,
                                                const metadata::Refusal& error);

// Lists the matching ACLs, sorted by resource and then by principal.
protocol::DescribeAclsResponse describe_acls(const metadata::Image& image,
                                             const protocol::DescribeAclsRequest& request);

template <class Response>
struct AclChange {
  std::vector<metadata::MetadataRecord> records;  // to be committed as one batch
  Response response;                              // to be sent once they are
};

// Creating an ACL that exists succeeds without a record. `index` is that of `image`, and `random` supplies the ids.
AclChange<protocol::CreateAclsResponse> decide_acl_change(const metadata::Image& image,
                                                          const metadata::DecisionIndex& index,
                                                          const protocol::CreateAclsRequest& request, Random& random);
// Each filter lists all ACLs that it matches, even those that an earlier filter has matched. Nothing is deleted if the
// response would exceed kMaxResponseBytes.
AclChange<protocol::DeleteAclsResponse> decide_acl_change(const metadata::Image& image,
                                                          const metadata::DecisionIndex& index,
                                                          const protocol::DeleteAclsRequest& request);

// For released programs (compat/). These index the image first.
AclChange<protocol::CreateAclsResponse> decide_acl_change(const metadata::Image& image,
                                                          const protocol::CreateAclsRequest& request, Random& random);
AclChange<protocol::DeleteAclsResponse> decide_acl_change(const metadata::Image& image,
                                                          const protocol::DeleteAclsRequest& request);

}  // namespace cordwood::broker
