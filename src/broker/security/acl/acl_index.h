// An immutable index of ACLs.
//
// All ACLs of one principal on one pattern are merged into two bit sets, of allowed and of denied operations. A lookup
// finds the patterns that cover the name: the wildcard, the literal, and a prefix of each length that some ACL has. It
// then reads the bit sets of the principal and of User:* for each of them. If some of those ACLs name hosts, it does
// one binary search for each size of network.
//
// Lookups take no lock and allocate no memory. The cost of decide() depends on the length of the name, not on the
// number of ACLs. Thread safety: safe for all threads.
#pragma once

#include <array>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/authorizer.h"
#include "broker/metadata/image.h"
#include "broker/security/acl/acl_host.h"
#include "protocol/acl_types.h"

namespace cordwood::broker {

// Who wants to do what.
struct AclQuery {
  std::string_view principal;  // "User:alice"
  std::string_view host;       // an IPv4 or IPv6 address, in any spelling
  Operation operation = Operation::read;
  Resource resource = Resource::topic;
};

// The parts of a DENY that the query does not give. The views live as long as the index.
struct DenyingAcl {
  std::string_view resource_name;
  protocol::AclPatternType pattern_type = protocol::AclPatternType::literal;
  std::string_view principal;
  std::string_view host;
  protocol::AclOperation operation = protocol::AclOperation::all;
};

struct AclDecision {
  bool is_covered = false;  // some ACL applies to the resource, for whichever principal
  bool is_allowed = false;  // an ALLOW matches and no DENY does
  std::optional<DenyingAcl> denied_by;
};

class AclIndex {
 public:
  // Copies what it needs. An ACL with an unknown resource type or pattern type is left out.
  explicit AclIndex(const std::map<Uuid, metadata::AccessControlEntry>& acls);
  AclIndex(const AclIndex&) = delete;
  AclIndex& operator=(const AclIndex&) = delete;

  AclDecision decide(const AclQuery& query, std::string_view name) const;

  // Whether some ALLOW of the operation is not wholly covered by a DENY. As in Kafka, implied operations do not count.
  // It stops at the first such ACL, and at worst visits all patterns that name the principal or User:*.
  bool allows_any(const AclQuery& query) const;

 private:
  using PatternId = std::uint32_t;
  using PrincipalId = std::uint32_t;
  class Lookup;

  // Bit N stands for AclOperation N.
  struct Rights {
    std::uint32_t allowed = 0;
    std::uint32_t denied = 0;
  };
  struct HostRights {
    IpNetwork network;
    std::string_view host;
    Rights rights;
  };
  // All ACLs of one principal on one pattern.
  struct Grant {
    Rights any_host;
    std::vector<HostRights> by_host;  // sorted by network, each network once
  };
  struct Pattern {
    std::string_view name;
    protocol::AclPatternType type = protocol::AclPatternType::literal;
    Resource resource = Resource::topic;
  };
  struct Principal {
    std::string_view name;
    std::vector<PatternId> patterns;  // those on which it has a Grant
  };
  // The hash is part of the key, so that one pass over a name yields the keys of all its prefixes.
  struct Name {
    std::string_view text;
    std::uint64_t hash = 0;
    bool operator==(const Name& other) const { return text == other.text; }
    friend std::size_t hash_value(const Name& name) { return name.hash; }
  };
  struct PatternTable {
    boost::unordered_flat_map<Name, PatternId> literals;
    boost::unordered_flat_map<Name, PatternId> prefixes;
    std::vector<std::size_t> prefix_lengths;  // ascending, each once
    std::optional<PatternId> wildcard;
  };

  void add(const metadata::AccessControlEntry& acl);
  PatternId add_pattern(Pattern pattern);
  PrincipalId add_principal(std::string_view name);
  std::string_view store(std::string_view text);
  static void merge_networks(std::vector<HostRights>& by_host);

  const PatternTable& table_of(Resource resource) const { return tables_[static_cast<std::size_t>(resource)]; }

  std::string text_;  // every view points into it, so it never grows beyond its reserved capacity
  std::array<PatternTable, acl_names(protocol::AclResourceType{}).size()> tables_;
  std::vector<Pattern> patterns_;
  std::vector<Principal> principals_;
  boost::unordered_flat_map<std::string_view, PrincipalId, std::hash<std::string_view>> principal_ids_;
  std::optional<PrincipalId> wildcard_principal_;
  boost::unordered_flat_map<std::uint64_t, Grant> grants_;  // by pattern and principal
};

}  // namespace cordwood::broker
