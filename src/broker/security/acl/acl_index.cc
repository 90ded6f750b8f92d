#include "broker/security/acl/acl_index.h"

#include <algorithm>
#include <utility>

namespace cordwood::broker {
namespace {

constexpr std::uint64_t kEmptyNameHash = 0xcbf29ce484222325;

// FNV-1a, which can be continued from the hash of a prefix.
std::uint64_t extend_name_hash(std::uint64_t hash, std::string_view more) {
  constexpr std::uint64_t kPrime = 0x100000001b3;
  for (const char c : more) hash = (hash ^ static_cast<unsigned char>(c)) * kPrime;
  return hash;
}

template <class AnyOperation>
constexpr std::uint32_t operation_bit(AnyOperation operation) {
  return std::uint32_t{1} << static_cast<int>(operation);
}

// The operations that name `operation` in an ACL.
constexpr std::uint32_t operations_naming(Operation operation) {
  return operation_bit(operation) | operation_bit(protocol::AclOperation::all);
}

// The operations whose ALLOW permits `operation`. A DENY implies nothing.
constexpr std::uint32_t operations_implying(Operation operation) {
  std::uint32_t bits = operations_naming(operation);
  if (operation == Operation::describe) {
    bits |= operation_bit(Operation::read) | operation_bit(Operation::write) | operation_bit(Operation::remove) |
            operation_bit(Operation::alter);
  }
  if (operation == Operation::describe_configs) bits |= operation_bit(Operation::alter_configs);
  return bits;
}

}  // namespace

// Evaluates the patterns that it is shown, for one query.
class AclIndex::Lookup {
 public:
  Lookup(const AclIndex& index, const AclQuery& query, std::uint32_t allowing)
      : index_(index), query_(query), allowing_(allowing), denying_(operations_naming(query.operation)) {
    if (const auto own = index.principals_.find(query.principal); own != index.principals_.end()) {
      principals_[0] = own->second.get();
    }
    if (principals_[0] != index.wildcard_principal_) principals_[1] = index.wildcard_principal_;
  }

  // The query's principal and User:*. Each is null if no ACL names it.
  const std::array<const Principal*, 2>& principals() const { return principals_; }

  // Returns the decision of the patterns visited since the last call.
  AclDecision take() {
    if (decision_.denied_by) decision_.is_allowed = false;
    return std::exchange(decision_, {});
  }

  void visit(const Pattern& pattern) {
    decision_.is_covered = true;
    for (const Principal* principal : principals_) {
      if (principal == nullptr) continue;
      const auto grant = index_.grants_.find(std::pair(&pattern, principal));
      if (grant == index_.grants_.end()) continue;
      apply(grant->second.any_host, pattern, *principal, protocol::kAclWildcard);
      if (!grant->second.by_host.empty()) visit_hosts(grant->second.by_host, pattern, *principal);
    }
  }

  void visit_wildcard() {
    if (const Pattern* wildcard = table().wildcard) visit(*wildcard);
  }

  // Visits the prefixed patterns that `name` starts with. Returns the key of the whole name.
  Name visit_prefixes(std::string_view name) {
    std::uint64_t hash = kEmptyNameHash;
    std::size_t hashed = 0;
    for (const auto& [length, patterns] : table().prefix_lengths) {
      if (length > name.size()) break;
      hash = extend_name_hash(hash, name.substr(hashed, length - hashed));
      hashed = length;
      const auto prefix = table().prefixes.find(Name{name.substr(0, length), hash});
      if (prefix != table().prefixes.end()) visit(*prefix->second);
    }
    return {name, extend_name_hash(hash, name.substr(hashed))};
  }

  void visit_literal(const Name& name) {
    if (const auto literal = table().literals.find(name); literal != table().literals.end()) visit(*literal->second);
  }

 private:
  const PatternTable& table() const { return index_.table_of(query_.resource); }

  // One binary search for each size of network.
  void visit_hosts(const std::multimap<IpNetwork, HostRights>& by_host, const Pattern& pattern,
                   const Principal& principal) {
    if (!std::exchange(is_host_parsed_, true)) address_ = IpNetwork::of_address(query_.host);
    if (!address_) return;
    for (auto first = by_host.begin(); first != by_host.end();) {
      const auto [is_ipv6, length] = first->first.size_class();
      if (is_ipv6 == address_->is_ipv6) {
        const auto [begin, end] = by_host.equal_range(address_->widened_to(length));
        for (auto acl = begin; acl != end; ++acl) apply(acl->second.rights, pattern, principal, acl->second.host);
      }
      first = by_host.lower_bound({is_ipv6, static_cast<std::uint8_t>(length + 1)});
    }
  }

  void apply(Rights rights, const Pattern& pattern, const Principal& principal, std::string_view host) {
    if ((rights.allowed & allowing_) != 0) decision_.is_allowed = true;
    if ((rights.denied & denying_) == 0) return;
    const bool is_named = (rights.denied & operation_bit(query_.operation)) != 0;
    decision_.denied_by = DenyingAcl{
        .resource_name = pattern.name,
        .pattern_type = pattern.type,
        .principal = principal.name,
        .host = host,
        .operation = is_named ? static_cast<protocol::AclOperation>(query_.operation) : protocol::AclOperation::all};
  }

  const AclIndex& index_;
  const AclQuery& query_;
  std::uint32_t allowing_;
  std::uint32_t denying_;
  std::array<const Principal*, 2> principals_{};
  bool is_host_parsed_ = false;  // most ACLs hold for any host, so the address is parsed on demand
  std::optional<IpNetwork> address_;
  AclDecision decision_;
};

AclIndex::AclIndex(const std::map<Uuid, metadata::AccessControlEntry>& acls) {
  grants_.reserve(acls.size());
  for (const auto& [id, acl] : acls) add(acl);
}

AclIndex::Rights AclIndex::rights_of(const metadata::AccessControlEntry& acl) {
  const std::uint32_t bit = operation_bit(protocol::acl_enum<protocol::AclOperation>(acl.operation));
  const auto permission = protocol::acl_enum<protocol::AclPermission>(acl.permission_type);
  return permission == protocol::AclPermission::allow ? Rights{.allowed = bit} : Rights{.denied = bit};
}

void AclIndex::add(const metadata::AccessControlEntry& acl) {
  Pattern* const pattern = find_or_add_pattern(acl);
  if (pattern == nullptr) return;
  // The pattern covers its resources even if the ACL can match no client.
  ++pattern->acls;
  Principal& principal = find_or_add_principal(acl.principal);
  principal.patterns.insert(pattern);
  Grant& grant = grants_[{pattern, &principal}];
  ++grant.acls;
  const Rights rights = rights_of(acl);
  if (acl.host == protocol::kAclWildcard) {
    grant.any_host_acls.push_back(rights);
    grant.any_host |= rights;
  } else if (const std::optional<IpNetwork> network = IpNetwork::of_acl_host(acl.host)) {
    grant.by_host.emplace(*network, HostRights{acl.host, rights});
  }
}

void AclIndex::remove(const metadata::AccessControlEntry& acl) {
  Pattern* const pattern = find_or_add_pattern(acl);
  if (pattern == nullptr) return;
  Principal& principal = *principals_.at(acl.principal);
  Grant& grant = grants_.at({pattern, &principal});
  const Rights rights = rights_of(acl);
  if (acl.host == protocol::kAclWildcard) {
    grant.any_host_acls.erase(std::ranges::find(grant.any_host_acls, rights));
    grant.any_host = {};
    for (const Rights other : grant.any_host_acls) grant.any_host |= other;
  } else if (const std::optional<IpNetwork> network = IpNetwork::of_acl_host(acl.host)) {
    const auto [begin, end] = grant.by_host.equal_range(*network);
    const HostRights removed{acl.host, rights};
    grant.by_host.erase(std::find_if(begin, end, [&](const auto& entry) { return entry.second == removed; }));
  }
  if (--grant.acls == 0) remove_grant(*pattern, principal);
  if (--pattern->acls == 0) remove_pattern(*pattern);
}

AclIndex::Pattern* AclIndex::find_or_add_pattern(const metadata::AccessControlEntry& acl) {
  const auto resource = protocol::acl_enum<protocol::AclResourceType>(acl.resource_type);
  const auto type = protocol::acl_enum<protocol::AclPatternType>(acl.pattern_type);
  if (resource < protocol::AclResourceType::topic || type < protocol::AclPatternType::literal) return nullptr;
  PatternTable& table = tables_[static_cast<std::size_t>(resource)];
  const bool is_prefix = type == protocol::AclPatternType::prefixed;
  auto& patterns = is_prefix ? table.prefixes : table.literals;
  const std::uint64_t hash = extend_name_hash(kEmptyNameHash, acl.resource_name);
  if (const auto known = patterns.find(Name{acl.resource_name, hash}); known != patterns.end()) {
    return known->second.get();
  }

  auto owner = std::make_unique<Pattern>(Pattern{acl.resource_name, type, static_cast<Resource>(resource)});
  Pattern* const pattern = owner.get();
  patterns.emplace(Name{pattern->name, hash}, std::move(owner));
  if (is_prefix) {
    const std::size_t length = pattern->name.size();
    auto at = std::ranges::lower_bound(table.prefix_lengths, length, {}, &PrefixLength::length);
    if (at == table.prefix_lengths.end() || at->length != length) at = table.prefix_lengths.insert(at, {length, 0});
    ++at->patterns;
  } else if (pattern->name == protocol::kAclWildcard) {
    table.wildcard = pattern;
  }
  return pattern;
}

void AclIndex::remove_pattern(const Pattern& pattern) {
  PatternTable& table = tables_[static_cast<std::size_t>(pattern.resource)];
  const bool is_prefix = pattern.type == protocol::AclPatternType::prefixed;
  if (is_prefix) {
    const auto at = std::ranges::lower_bound(table.prefix_lengths, pattern.name.size(), {}, &PrefixLength::length);
    if (--at->patterns == 0) table.prefix_lengths.erase(at);
  }
  if (table.wildcard == &pattern) table.wildcard = nullptr;
  auto& patterns = is_prefix ? table.prefixes : table.literals;
  patterns.erase(patterns.find(Name{pattern.name, extend_name_hash(kEmptyNameHash, pattern.name)}));
}

AclIndex::Principal& AclIndex::find_or_add_principal(const std::string& name) {
  if (const auto known = principals_.find(name); known != principals_.end()) return *known->second;
  auto owner = std::make_unique<Principal>(Principal{name, {}});
  Principal& principal = *owner;
  principals_.emplace(std::string_view(principal.name), std::move(owner));
  if (name == protocol::kAclWildcardPrincipal) wildcard_principal_ = &principal;
  return principal;
}

void AclIndex::remove_grant(const Pattern& pattern, Principal& principal) {
  grants_.erase({&pattern, &principal});
  principal.patterns.erase(&pattern);
  if (!principal.patterns.empty()) return;
  if (wildcard_principal_ == &principal) wildcard_principal_ = nullptr;
  principals_.erase(principals_.find(principal.name));
}

AclDecision AclIndex::decide(const AclQuery& query, std::string_view name) const {
  Lookup lookup(*this, query, operations_implying(query.operation));
  lookup.visit_wildcard();
  lookup.visit_literal(lookup.visit_prefixes(name));
  return lookup.take();
}

bool AclIndex::allows_any(const AclQuery& query) const {
  Lookup lookup(*this, query, operations_naming(query.operation));
  lookup.visit_wildcard();
  const AclDecision on_wildcard = lookup.take();
  if (on_wildcard.denied_by || on_wildcard.is_allowed) return on_wildcard.is_allowed;
  for (const Principal* principal : lookup.principals()) {
    if (principal == nullptr) continue;
    for (const Pattern* pattern : principal->patterns) {
      if (pattern->resource != query.resource) continue;
      lookup.visit(*pattern);
      if (!lookup.take().is_allowed) continue;
      lookup.visit_prefixes(pattern->name);
      if (!lookup.take().denied_by) return true;
    }
  }
  return false;
}

}  // namespace cordwood::broker
