// Lists, creates and deletes ACLs.
#pragma once

#include <compare>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "protocol/acl_types.h"

namespace cordwood::client {

// The resources that an ACL applies to. In a filter, the pattern type may also be `any` or `match`.
struct ResourcePattern {
  protocol::AclResourceType resource_type = protocol::AclResourceType::topic;
  std::string name;
  protocol::AclPatternType pattern_type = protocol::AclPatternType::literal;
  friend auto operator<=>(const ResourcePattern&, const ResourcePattern&) = default;
};

struct AclEntry {
  std::string principal;
  std::string host;
  protocol::AclOperation operation = protocol::AclOperation::all;
  protocol::AclPermission permission = protocol::AclPermission::allow;
  friend auto operator<=>(const AclEntry&, const AclEntry&) = default;
};

struct AclBinding {
  ResourcePattern pattern;
  AclEntry entry;
};

// Without a filter, it lists all ACLs.
Outcome<std::vector<AclBinding>> describe_acls(Cluster& cluster, const std::optional<ResourcePattern>& filter);

// Returns the first failure. The other entries may have been created.
Outcome<Nothing> create_acls(Cluster& cluster, const ResourcePattern& pattern, const std::vector<AclEntry>& entries);

// Deletes these entries from every pattern that `filter` matches. If `entries` is empty, it deletes all of them.
Outcome<Nothing> delete_acls(Cluster& cluster, const ResourcePattern& filter, const std::vector<AclEntry>& entries);

}  // namespace cordwood::client
