#include "broker/security/acl/acl_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "broker/api/request_limits.h"
#include "broker/authorizer.h"
#include "broker/metadata/decision_index.h"
#include "broker/metadata/features.h"
#include "broker/security/acl/acl_host.h"
#include "protocol/acl_types.h"

namespace cordwood::broker {
namespace {

using protocol::acl_enum;
using protocol::AclOperation;
using protocol::AclPatternType;
using protocol::AclPermission;
using protocol::AclResourceType;

// The first metadata.version that allows a network as the host of an ACL (4.4-IV1).
constexpr std::int16_t kCidrAclsFrom = 32;

// Orders ACLs by resource, then by principal.
struct AclOrder {
  static auto key(const metadata::AccessControlEntry& acl) {
    return std::tie(acl.resource_type, acl.resource_name, acl.pattern_type, acl.principal, acl.host, acl.operation,
                    acl.permission_type);
  }
  bool operator()(const metadata::AccessControlEntry& a, const metadata::AccessControlEntry& b) const {
    return key(a) < key(b);
  }
};

// `Filter` is a DescribeAcls request or a filter of DeleteAcls, which have the same fields.
template <class Filter>
bool filter_has_unknown_element(const Filter& filter) {
  return filter.resource_type_filter == 0 || filter.pattern_type_filter == 0 || filter.operation == 0 ||
         filter.permission_type == 0;
}

template <class Enum>
bool is_any_or_equal(std::int8_t wanted, std::int8_t actual) {
  return acl_enum<Enum>(wanted) == Enum::any || wanted == actual;
}

template <class Filter>
bool filter_matches_pattern(const Filter& filter, const metadata::AccessControlEntry& acl) {
  const auto& name = filter.resource_name_filter;
  if (acl_enum<AclPatternType>(filter.pattern_type_filter) != AclPatternType::match) {
    return is_any_or_equal<AclPatternType>(filter.pattern_type_filter, acl.pattern_type) &&
           (!name || *name == acl.resource_name);
  }
  if (!name) return true;
  if (acl_enum<AclPatternType>(acl.pattern_type) == AclPatternType::prefixed) {
    return name->starts_with(acl.resource_name);
  }
  return *name == acl.resource_name || acl.resource_name == protocol::kAclWildcard;
}

template <class Filter>
bool filter_matches_acl(const Filter& filter, const metadata::AccessControlEntry& acl) {
  return is_any_or_equal<AclResourceType>(filter.resource_type_filter, acl.resource_type) &&
         is_any_or_equal<AclOperation>(filter.operation, acl.operation) &&
         is_any_or_equal<AclPermission>(filter.permission_type, acl.permission_type) &&
         filter_matches_pattern(filter, acl) &&
         (!filter.principal_filter || *filter.principal_filter == acl.principal) &&
         (!filter.host_filter || *filter.host_filter == acl.host);
}

using StoredAcl = metadata::DecisionIndex::StoredAcl;

std::vector<const StoredAcl*> stored_acls(const metadata::Image& image) {
  std::vector<const StoredAcl*> all;
  all.reserve(image.acls.size());
  for (const StoredAcl& stored : image.acls) all.push_back(&stored);
  return all;
}

// The fields that each ACL has if it matches the filter. With MATCH, ACLs of other names do.
template <class Filter>
metadata::DecisionIndex::AclFields fields_required_by(const Filter& filter) {
  const bool is_match = acl_enum<AclPatternType>(filter.pattern_type_filter) == AclPatternType::match;
  return {is_match ? std::nullopt : filter.resource_name_filter, filter.principal_filter, filter.host_filter};
}

template <class Filter>
std::vector<const StoredAcl*> acls_matching(std::span<const StoredAcl* const> candidates, const Filter& filter) {
  std::vector<const StoredAcl*> found;
  for (const StoredAcl* stored : candidates) {
    if (filter_matches_acl(filter, stored->second)) found.push_back(stored);
  }
  std::ranges::sort(found, AclOrder{}, &StoredAcl::second);
  return found;
}

bool has_filter_element(const metadata::AccessControlEntry& acl) {
  const auto pattern_type = acl_enum<AclPatternType>(acl.pattern_type);
  return acl_enum<AclResourceType>(acl.resource_type) == AclResourceType::any || pattern_type == AclPatternType::any ||
         pattern_type == AclPatternType::match || acl_enum<AclOperation>(acl.operation) == AclOperation::any ||
         acl_enum<AclPermission>(acl.permission_type) == AclPermission::any;
}

// Kafka makes these checks before the others, and they stand even if the rest of the request fails as a whole.
std::optional<metadata::Refusal> check_acl_resource(const metadata::AccessControlEntry& acl) {
  if (acl_enum<AclResourceType>(acl.resource_type) == AclResourceType::cluster &&
      acl.resource_name != kClusterResource) {
    return metadata::invalid_request(
        fmt::format("The only valid name for the CLUSTER resource is {}", kClusterResource));
  }
  if (acl.resource_name.empty()) return metadata::invalid_request("Invalid empty resource name");
  return std::nullopt;
}

std::optional<metadata::Refusal> check_acl_host(const std::string& host, std::int16_t metadata_version) {
  if (host.empty()) return metadata::invalid_request("Host pattern cannot be null or empty");
  if (!host.contains('/')) return std::nullopt;
  if (metadata_version < kCidrAclsFrom) {
    return metadata::Refusal{protocol::ErrorCode::UNSUPPORTED_VERSION,
                             fmt::format("CIDR-based ACL host patterns require metadata version {} or higher.",
                                         metadata::metadata_version_name(kCidrAclsFrom))};
  }
  const Result<IpNetwork> network = IpNetwork::of_cidr(host);
  if (network) return std::nullopt;
  return metadata::invalid_request(fmt::format("Invalid CIDR notation '{}': {}", host, network.error().what));
}

std::optional<metadata::Refusal> check_new_acl(const metadata::AccessControlEntry& acl, std::int16_t metadata_version) {
  using metadata::invalid_request;
  if (std::optional<metadata::Refusal> error = check_acl_resource(acl)) return error;
  if (acl_enum<AclResourceType>(acl.resource_type) == AclResourceType::unknown) {
    return invalid_request("Invalid resourceType UNKNOWN");
  }
  if (acl_enum<AclPatternType>(acl.pattern_type) == AclPatternType::unknown) {
    return invalid_request("Invalid patternType UNKNOWN");
  }
  if (acl_enum<AclOperation>(acl.operation) == AclOperation::unknown)
    return invalid_request("Invalid operation UNKNOWN");
  if (acl_enum<AclPermission>(acl.permission_type) == AclPermission::unknown) {
    return invalid_request("Invalid permissionType UNKNOWN");
  }
  if (!acl.principal.contains(':')) {
    return invalid_request(
        fmt::format("Could not parse principal from `{}` (no colon is present separating the "
                    "principal type from the principal name)",
                    acl.principal));
  }
  return check_acl_host(acl.host, metadata_version);
}

template <class Filter>
std::optional<metadata::Refusal> check_acl_filter(const Filter& filter) {
  if (acl_enum<AclResourceType>(filter.resource_type_filter) == AclResourceType::unknown ||
      acl_enum<AclPatternType>(filter.pattern_type_filter) == AclPatternType::unknown) {
    return metadata::invalid_request("Unknown patternFilter.");
  }
  if (acl_enum<AclOperation>(filter.operation) == AclOperation::unknown ||
      acl_enum<AclPermission>(filter.permission_type) == AclPermission::unknown) {
    return metadata::invalid_request("Unknown entryFilter.");
  }
  return std::nullopt;
}

template <class Outcome>
void set_acl_error(Outcome& outcome, const metadata::Refusal& error) {
  // A message may quote the request, and has to fit into a string of the response.
  constexpr std::size_t kMaxMessageBytes = INT16_MAX;
  outcome.error_code = error.code;
  outcome.error_message = error.message;
  if (error.message && error.message->size() > kMaxMessageBytes) outcome.error_message.reset();
}

std::vector<metadata::MetadataRecord> records_for_new_acls(const metadata::Image& image,
                                                           const std::set<metadata::AccessControlEntry, AclOrder>& acls,
                                                           Random& random) {
  std::vector<metadata::MetadataRecord> records;
  std::set<Uuid> new_ids;
  for (const metadata::AccessControlEntry& acl : acls) {
    Uuid id = Uuid::random(random);
    while (image.acls.contains(id) || !new_ids.insert(id).second) id = Uuid::random(random);
    records.push_back(
        {metadata::AccessControlEntryRecord{id, acl.resource_type, acl.resource_name, acl.pattern_type, acl.principal,
                                            acl.host, acl.operation, acl.permission_type}});
  }
  return records;
}

}  // namespace

bool has_unknown_element(const protocol::DescribeAclsRequest& request) {
  return filter_has_unknown_element(request);
}

bool has_unknown_element(const protocol::CreateAclsRequest& request) {
  return std::ranges::any_of(request.creations, [](const auto& acl) {
    return acl.resource_type == 0 || acl.resource_pattern_type == 0 || acl.operation == 0 || acl.permission_type == 0;
  });
}

bool has_unknown_element(const protocol::DeleteAclsRequest& request) {
  return std::ranges::any_of(request.filters, [](const auto& filter) { return filter_has_unknown_element(filter); });
}

std::optional<metadata::Refusal> authorize_acl_request(const Exchange& exchange) {
  const bool is_describe = exchange.api_key() == protocol::DescribeAclsRequest::kApiKey;
  if (exchange.admission().authorizer == nullptr) {
    return metadata::Refusal{protocol::ErrorCode::SECURITY_DISABLED, is_describe
                                                                         ? "No Authorizer is configured on the broker"
                                                                         : "No Authorizer is configured."};
  }
  const Operation operation = is_describe ? Operation::describe : Operation::alter;
  if (authorise(exchange, operation, Resource::cluster, kClusterResource) == Verdict::allowed) return std::nullopt;
  return metadata::Refusal{protocol::ErrorCode::CLUSTER_AUTHORIZATION_FAILED, std::nullopt};
}

protocol::DescribeAclsResponse acl_error_response(const protocol::DescribeAclsRequest& /*request*/,
                                                  const metadata::Refusal& error) {
  protocol::DescribeAclsResponse response;
  set_acl_error(response, error);
  return response;
}

protocol::CreateAclsResponse acl_error_response(const protocol::CreateAclsRequest& request,
                                                const metadata::Refusal& error) {
  protocol::CreateAclsResponse response;
  response.results.resize(request.creations.size());
  for (auto& result : response.results) set_acl_error(result, error);
  return response;
}

protocol::DeleteAclsResponse acl_error_response(const protocol::DeleteAclsRequest& request,
                                                const metadata::Refusal& error) {
  protocol::DeleteAclsResponse response;
  response.filter_results.resize(request.filters.size());
  for (auto& result : response.filter_results) set_acl_error(result, error);
  return response;
}

protocol::DescribeAclsResponse describe_acls(const metadata::Image& image,
                                             const protocol::DescribeAclsRequest& request) {
  protocol::DescribeAclsResponse response;
  response.error_message = "";
  auto& resources = response.resources;
  for (const StoredAcl* stored : acls_matching(stored_acls(image), request)) {
    const metadata::AccessControlEntry& acl = stored->second;
    if (resources.empty() || resources.back().resource_type != acl.resource_type ||
        resources.back().resource_name != acl.resource_name || resources.back().pattern_type != acl.pattern_type) {
      resources.push_back({acl.resource_type, acl.resource_name, acl.pattern_type, {}});
    }
    resources.back().acls.push_back({acl.principal, acl.host, acl.operation, acl.permission_type});
  }
  return response;
}

AclChange<protocol::CreateAclsResponse> decide_acl_change(const metadata::Image& image,
                                                          const metadata::DecisionIndex& index,
                                                          const protocol::CreateAclsRequest& request, Random& random) {
  std::vector<metadata::AccessControlEntry> acls;
  for (const auto& acl : request.creations) {
    acls.push_back({acl.resource_type, acl.resource_name, acl.resource_pattern_type, acl.principal, acl.host,
                    acl.operation, acl.permission_type});
  }
  if (std::ranges::any_of(acls, has_filter_element)) {
    return {{}, acl_error_response(request, {protocol::ErrorCode::UNKNOWN_SERVER_ERROR, std::nullopt})};
  }

  protocol::CreateAclsResponse response = acl_error_response(request, {protocol::ErrorCode::NONE, ""});
  const std::int16_t metadata_version = image.metadata_version();
  std::set<metadata::AccessControlEntry, AclOrder> missing;
  for (std::size_t i = 0; i < acls.size(); ++i) {
    if (const std::optional<metadata::Refusal> error = check_new_acl(acls[i], metadata_version)) {
      set_acl_error(response.results[i], *error);
    } else {
      missing.insert(acls[i]);
    }
  }
  std::erase_if(missing, [&](const metadata::AccessControlEntry& acl) {
    const auto candidates = index.acl_candidates(image, {acl.resource_name, acl.principal, acl.host});
    return std::ranges::count(candidates, acl, &StoredAcl::second) > 0;
  });
  if (missing.size() <= kMaxAclChanges) return {records_for_new_acls(image, missing, random), std::move(response)};

  const metadata::Refusal too_many{protocol::ErrorCode::POLICY_VIOLATION,
                                   "Unable to perform excessively large batch operation."};
  for (std::size_t i = 0; i < acls.size(); ++i) {
    set_acl_error(response.results[i], check_acl_resource(acls[i]).value_or(too_many));
  }
  return {{}, std::move(response)};
}

AclChange<protocol::DeleteAclsResponse> decide_acl_change(const metadata::Image& image,
                                                          const metadata::DecisionIndex& index,
                                                          const protocol::DeleteAclsRequest& request) {
  const auto rejected = [&](std::string message) {
    return AclChange<protocol::DeleteAclsResponse>{
        {}, acl_error_response(request, metadata::invalid_request(std::move(message)))};
  };
  AclChange<protocol::DeleteAclsResponse> change;
  std::set<Uuid> deleted;
  std::size_t response_bytes = 0;  // in memory, which is more than on the wire
  for (const auto& filter : request.filters) {
    auto& result = change.response.filter_results.emplace_back();
    set_acl_error(result, check_acl_filter(filter).value_or(metadata::Refusal{}));
    if (result.error_code != protocol::ErrorCode::NONE) continue;
    for (const StoredAcl* stored : acls_matching(index.acl_candidates(image, fields_required_by(filter)), filter)) {
      const auto& [id, acl] = *stored;
      if (deleted.size() >= kMaxAclChanges) {
        return rejected(fmt::format("Cannot remove more than {} acls in a single delete operation.", kMaxAclChanges));
      }
      result.matching_acls.push_back({protocol::ErrorCode::NONE, std::nullopt, acl.resource_type, acl.resource_name,
                                      acl.pattern_type, acl.principal, acl.host, acl.operation, acl.permission_type});
      response_bytes +=
          sizeof(result.matching_acls[0]) + acl.resource_name.size() + acl.principal.size() + acl.host.size();
      if (std::cmp_greater(response_bytes, kMaxResponseBytes)) {
        return rejected("The filters match too many ACLs for one response. Send fewer filters at a time.");
      }
      if (deleted.insert(id).second) change.records.push_back({metadata::RemoveAccessControlEntryRecord{id}});
    }
  }
  return change;
}

}  // namespace cordwood::broker
