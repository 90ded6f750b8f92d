#include "broker/security/acl/denial_log.h"

#include <algorithm>
#include <array>
#include <boost/container_hash/hash.hpp>
#include <string>
#include <tuple>
#include <utility>

#include "base/text/log_escape.h"
#include "broker/api/served_apis.h"

namespace cordwood::broker {
namespace {

std::string denial_text(std::string_view text) {
  const bool is_cut = text.size() > DenialLog::kMaxTextBytes;
  return escape_for_log(text.substr(0, DenialLog::kMaxTextBytes)) + (is_cut ? "..." : "");
}

std::string_view denied_resource_type(Resource resource) {
  constexpr auto kNames =
      std::to_array<std::string_view>({"Topic", "Group", "Cluster", "TransactionalId", "DelegationToken", "User"});
  return kNames.at(static_cast<std::size_t>(resource) - static_cast<std::size_t>(Resource::topic));
}

std::string denying_rule(const Denial& denial) {
  if (!denial.are_acls_loaded) return "AclsNotLoaded";
  if (!denial.acl) return "DefaultDeny";
  const DenyingAcl& acl = *denial.acl;
  return fmt::format(
      "MatchingAcl(acl=StandardAcl[resourceType={}, resourceName={}, patternType={}, principal={}, host={}, "
      "operation={}, permissionType=DENY])",
      acl_name(static_cast<protocol::AclResourceType>(denial.query.resource)), denial_text(acl.resource_name),
      acl_name(acl.pattern_type), denial_text(acl.principal), denial_text(acl.host), acl_name(acl.operation));
}

}  // namespace

void DenialLog::add(const Denial& denial) {
  const AclQuery& query = denial.query;
  const Admission admission =
      admit({.client = boost::hash_value(std::tie(query.principal, query.host)),
             .action = boost::hash_value(std::tie(query.operation, query.resource, denial.resource_name))});
  if (admission.omitted_earlier > 0) {
    logger_.info("{} earlier denials were not logged, because they were repeated or too many",
                 admission.omitted_earlier);
  }
  if (!admission.is_logged) return;
  const std::optional<IpNetwork> address = IpNetwork::of_address(query.host);
  const ApiEntry* api = find_api(denial.api_key);
  logger_.info(
      "Principal = {} is Denied operation = {} from host = {} on resource = {}:LITERAL:{} for request = {} with "
      "resourceRefCount = 1 based on rule {}",
      denial_text(query.principal), acl_name(static_cast<protocol::AclOperation>(query.operation)),
      address ? address->java_address() : denial_text(query.host), denied_resource_type(query.resource),
      denial_text(denial.resource_name), api != nullptr ? api->name : std::to_string(denial.api_key),
      denying_rule(denial));
}

DenialLog::Admission DenialLog::admit(Logged denial) {
  const MonotonicNs now = clock_.monotonic();
  Admission admission;
  const MutexLock lock(mu_);
  if (logged_.empty() || now >= window_start_ + to_ns(kWindow)) {
    window_start_ = now;
    logged_.clear();
    admission.omitted_earlier = std::exchange(omitted_, 0);
  }
  admission.is_logged = logged_.size() < kMaxLines && std::ranges::find(logged_, denial) == logged_.end() &&
                        std::cmp_less(std::ranges::count(logged_, denial.client, &Logged::client), kMaxLinesPerClient);
  if (admission.is_logged) {
    logged_.push_back(denial);
  } else {
    ++omitted_;
  }
  return admission;
}

}  // namespace cordwood::broker
