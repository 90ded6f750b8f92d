// An index of ACLs.
//
// All ACLs of one principal on one pattern are merged into two bit sets, of allowed and of denied operations. A lookup
// finds the patterns that cover the name: the wildcard, the literal, and a prefix of each length that some ACL has. It
// then reads the bit sets of the principal and of User:* for each of them. If some of those ACLs name hosts, it does
// one binary search for each size of network.
//
// Lookups allocate no memory. The cost of decide(), add() and remove() depends on the length of the name, not on the
// number of ACLs. Thread safety: const methods may run concurrently.
#pragma once

#include <array>
#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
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

// The parts of a DENY that the query does not give. The views are valid until the index changes.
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

  void add(const metadata::AccessControlEntry& acl);
  // Undoes one add() of an equal ACL.
  void remove(const metadata::AccessControlEntry& acl);

  AclDecision decide(const AclQuery& query, std::string_view name) const;

  // Whether some ALLOW of the operation is not wholly covered by a DENY. As in Kafka, implied operations do not count.
  // It stops at the first such ACL, and at worst visits all patterns that name the principal or User:*.
  bool allows_any(const AclQuery& query) const;

 private:
  class Lookup;

  // Bit N stands for AclOperation N.
  struct Rights {
    std::uint32_t allowed = 0;
    std::uint32_t denied = 0;
    void operator|=(Rights other) { *this = {allowed | other.allowed, denied | other.denied}; }
    bool operator==(const Rights&) const = default;
  };
  struct HostRights {
    std::string host;
    Rights rights;
    bool operator==(const HostRights&) const = default;
  };
  // All ACLs of one principal on one pattern.
  struct Grant {
    Rights any_host;                    // the union of any_host_acls
    std::vector<Rights> any_host_acls;  // one entry for each ACL, as in by_host
    std::multimap<IpNetwork, HostRights> by_host;
    std::size_t acls = 0;  // including those whose host matches no client
  };
  struct Pattern {
    std::string name;
    protocol::AclPatternType type = protocol::AclPatternType::literal;
    Resource resource = Resource::topic;
    std::size_t acls = 0;
  };
  struct Principal {
    std::string name;
    boost::unordered_flat_set<const Pattern*> patterns;  // those on which it has a Grant
  };
  // The hash is part of the key, so that one pass over a name yields the keys of all its prefixes.
  struct Name {
    std::string_view text;
    std::uint64_t hash = 0;
    bool operator==(const Name& other) const { return text == other.text; }
    friend std::size_t hash_value(const Name& name) { return name.hash; }
  };
  struct PrefixLength {
    std::size_t length = 0;
    std::size_t patterns = 0;
  };
  // The keys of these maps, and those of principals_, point into their values.
  struct PatternTable {
    boost::unordered_flat_map<Name, std::unique_ptr<Pattern>> literals;
    boost::unordered_flat_map<Name, std::unique_ptr<Pattern>> prefixes;
    std::vector<PrefixLength> prefix_lengths;  // ascending
    const Pattern* wildcard = nullptr;
  };

  static Rights rights_of(const metadata::AccessControlEntry& acl);
  // Null for an ACL that is left out. A new pattern has no ACLs yet.
  Pattern* find_or_add_pattern(const metadata::AccessControlEntry& acl);
  void remove_pattern(const Pattern& pattern);
  Principal& find_or_add_principal(const std::string& name);
  void remove_grant(const Pattern& pattern, Principal& principal);

  const PatternTable& table_of(Resource resource) const { return tables_[static_cast<std::size_t>(resource)]; }

  std::array<PatternTable, acl_names(protocol::AclResourceType{}).size()> tables_;
  boost::unordered_flat_map<std::string_view, std::unique_ptr<Principal>, std::hash<std::string_view>> principals_;
  const Principal* wildcard_principal_ = nullptr;
  boost::unordered_flat_map<std::pair<const Pattern*, const Principal*>, Grant> grants_;
};

}  // namespace cordwood::broker
