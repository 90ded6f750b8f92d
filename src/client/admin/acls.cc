#include "client/admin/acls.h"

#include <string_view>
#include <utility>

#include "client/admin/call.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/delete_acls.h"
#include "protocol/messages/describe_acls.h"

namespace cordwood::client {
namespace {

// Any broker serves these requests, but of the controllers only the active one does.
template <class Response, class Request>
Outcome<Answer<Response>> send_acl_request(Cluster& cluster, std::string_view call, const Request& request) {
  if (cluster.options().endpoints == Endpoints::controllers) return ask_controller<Response>(cluster, call, request);
  return ask_any<Response>(cluster, call, request);
}

template <class WireFilter>
void fill_acl_filter(WireFilter& filter, const ResourcePattern* pattern, const AclEntry* entry) {
  using std::to_underlying;
  filter.resource_type_filter = to_underlying(pattern ? pattern->resource_type : protocol::AclResourceType::any);
  filter.resource_name_filter = pattern ? std::optional(pattern->name) : std::nullopt;
  filter.pattern_type_filter = to_underlying(pattern ? pattern->pattern_type : protocol::AclPatternType::any);
  filter.principal_filter = entry ? std::optional(entry->principal) : std::nullopt;
  filter.host_filter = entry ? std::optional(entry->host) : std::nullopt;
  filter.operation = to_underlying(entry ? entry->operation : protocol::AclOperation::any);
  filter.permission_type = to_underlying(entry ? entry->permission : protocol::AclPermission::any);
}

template <class Results>
Outcome<Nothing> first_acl_failure(const Results& results) {
  for (const auto& result : results) {
    if (result.error_code != protocol::ErrorCode::NONE) return failure_of(result.error_code, result.error_message);
  }
  return Nothing{};
}

Failure missing_acl_result() {
  return {protocol::ErrorCode::UNKNOWN_SERVER_ERROR, "The broker's response lacks a result for one of the ACLs"};
}

}  // namespace

Outcome<std::vector<AclBinding>> describe_acls(Cluster& cluster, const std::optional<ResourcePattern>& filter) {
  using protocol::acl_enum;
  protocol::DescribeAclsRequest request;
  fill_acl_filter(request, filter ? &*filter : nullptr, nullptr);
  auto response = TRY(send_acl_request<protocol::DescribeAclsResponse>(cluster, "describeAcls", request));
  if (response->error_code != protocol::ErrorCode::NONE) {
    return failure_of(response->error_code, response->error_message);
  }
  std::vector<AclBinding> bindings;
  for (const auto& resource : response->resources) {
    const ResourcePattern pattern{acl_enum<protocol::AclResourceType>(resource.resource_type), resource.resource_name,
                                  acl_enum<protocol::AclPatternType>(resource.pattern_type)};
    for (const auto& acl : resource.acls) {
      bindings.push_back({pattern,
                          {acl.principal, acl.host, acl_enum<protocol::AclOperation>(acl.operation),
                           acl_enum<protocol::AclPermission>(acl.permission_type)}});
    }
  }
  return bindings;
}

Outcome<Nothing> create_acls(Cluster& cluster, const ResourcePattern& pattern, const std::vector<AclEntry>& entries) {
  using std::to_underlying;
  protocol::CreateAclsRequest request;
  for (const AclEntry& entry : entries) {
    request.creations.push_back({to_underlying(pattern.resource_type), pattern.name,
                                 to_underlying(pattern.pattern_type), entry.principal, entry.host,
                                 to_underlying(entry.operation), to_underlying(entry.permission)});
  }
  auto response = TRY(send_acl_request<protocol::CreateAclsResponse>(cluster, "createAcls", request));
  TRY(first_acl_failure(response->results));
  if (response->results.size() < entries.size()) return missing_acl_result();
  return Nothing{};
}

Outcome<Nothing> delete_acls(Cluster& cluster, const ResourcePattern& filter, const std::vector<AclEntry>& entries) {
  protocol::DeleteAclsRequest request;
  for (const AclEntry& entry : entries) fill_acl_filter(request.filters.emplace_back(), &filter, &entry);
  if (entries.empty()) fill_acl_filter(request.filters.emplace_back(), &filter, nullptr);
  auto response = TRY(send_acl_request<protocol::DeleteAclsResponse>(cluster, "deleteAcls", request));
  TRY(first_acl_failure(response->filter_results));
  for (const auto& result : response->filter_results) TRY(first_acl_failure(result.matching_acls));
  if (response->filter_results.size() < request.filters.size()) return missing_acl_result();
  return Nothing{};
}

}  // namespace cordwood::client
