// The enumerations of the ACL APIs (KIP-140) and their names in Kafka's messages.
//
// The values are those on the wire and in the metadata log. `any` and `match` occur only in filters.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace cordwood::protocol {

enum class AclResourceType : std::int8_t {
  unknown,
  any,
  topic,
  group,
  cluster,
  transactional_id,
  delegation_token,
  user,
};

enum class AclPatternType : std::int8_t { unknown, any, match, literal, prefixed };

enum class AclOperation : std::int8_t {
  unknown,
  any,
  all,
  read,
  write,
  create,
  remove,
  alter,
  describe,
  cluster_action,
  describe_configs,
  alter_configs,
  idempotent_write,
  create_tokens,
  describe_tokens,
  two_phase_commit,
};

enum class AclPermission : std::int8_t { unknown, any, deny, allow };

// As a literal resource name or as a host, this matches every resource or host.
inline constexpr std::string_view kAclWildcard = "*";
// This principal matches every principal.
inline constexpr std::string_view kAclWildcardPrincipal = "User:*";

// The names of an enumeration's values, indexed by value.
constexpr auto acl_names(AclResourceType /*tag*/) {
  return std::to_array<std::string_view>(
      {"UNKNOWN", "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"});
}
constexpr auto acl_names(AclPatternType /*tag*/) {
  return std::to_array<std::string_view>({"UNKNOWN", "ANY", "MATCH", "LITERAL", "PREFIXED"});
}
constexpr auto acl_names(AclOperation /*tag*/) {
  return std::to_array<std::string_view>({"UNKNOWN", "ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER",
                                          "DESCRIBE", "CLUSTER_ACTION", "DESCRIBE_CONFIGS", "ALTER_CONFIGS",
                                          "IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS", "TWO_PHASE_COMMIT"});
}
constexpr auto acl_names(AclPermission /*tag*/) {
  return std::to_array<std::string_view>({"UNKNOWN", "ANY", "DENY", "ALLOW"});
}

// Returns `unknown` for a number that the enumeration lacks.
template <class Enum>
constexpr Enum acl_enum(std::int8_t code) {
  const bool is_known = code >= 0 && static_cast<std::size_t>(code) < acl_names(Enum{}).size();
  return is_known ? static_cast<Enum>(code) : Enum::unknown;
}

// "DESCRIBE_CONFIGS"
template <class Enum>
constexpr std::string_view acl_name(Enum value) {
  return acl_names(value)[static_cast<std::size_t>(acl_enum<Enum>(static_cast<std::int8_t>(value)))];
}

}  // namespace cordwood::protocol
