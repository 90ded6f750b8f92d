#include "broker/security/acl/acl_index.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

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

constexpr std::uint64_t grant_key(std::uint32_t pattern, std::uint32_t principal) {
  return std::uint64_t{pattern} << 32 | principal;
}

}  // namespace

// Evaluates the patterns that it is shown, for one query.
class AclIndex::Lookup {
 public:
  Lookup(const AclIndex& index, const AclQuery& query, std::uint32_t allowing)
      : index_(index), query_(query), allowing_(allowing), denying_(operations_naming(query.operation)) {
    if (const auto own = index.principal_ids_.find(query.principal); own != index.principal_ids_.end()) {
      principals_[0] = own->second;
    }
    if (principals_[0] != index.wildcard_principal_) principals_[1] = index.wildcard_principal_;
  }

  // The query's principal and User:*, if ACLs name them.
  const std::array<std::optional<PrincipalId>, 2>& principals() const { return principals_; }

  // Returns the decision of the patterns visited since the last call.
  AclDecision take() {
    if (decision_.denied_by) decision_.is_allowed = false;
    return std::exchange(decision_, {});
  }

  void visit(PatternId pattern) {
    decision_.is_covered = true;
    for (const std::optional<PrincipalId>& principal : principals_) {
      if (!principal) continue;
      const auto grant = index_.grants_.find(grant_key(pattern, *principal));
      if (grant == index_.grants_.end()) continue;
      apply(grant->second.any_host, pattern, *principal, protocol::kAclWildcard);
      if (!grant->second.by_host.empty()) visit_hosts(grant->second.by_host, pattern, *principal);
    }
  }

  void visit_wildcard() {
    if (const std::optional<PatternId> wildcard = table().wildcard) visit(*wildcard);
  }

  // Visits the prefixed patterns that `name` starts with. Returns the key of the whole name.
  Name visit_prefixes(std::string_view name) {
    std::uint64_t hash = kEmptyNameHash;
    std::size_t hashed = 0;
    for (const std::size_t length : table().prefix_lengths) {
      if (length > name.size()) break;
      hash = extend_name_hash(hash, name.substr(hashed, length - hashed));
      hashed = length;
      const auto prefix = table().prefixes.find(Name{name.substr(0, length), hash});
      if (prefix != table().prefixes.end()) visit(prefix->second);
    }
    return {name, extend_name_hash(hash, name.substr(hashed))};
  }

  void visit_literal(const Name& name) {
    if (const auto literal = table().literals.find(name); literal != table().literals.end()) visit(literal->second);
  }

 private:
  const PatternTable& table() const { return index_.table_of(query_.resource); }

  // One binary search for each size of network.
  void visit_hosts(const std::vector<HostRights>& by_host, PatternId pattern, PrincipalId principal) {
    if (!std::exchange(is_host_parsed_, true)) address_ = IpNetwork::of_address(query_.host);
    if (!address_) return;
    const auto size_of = [](const HostRights& entry) { return entry.network.size_class(); };
    for (auto first = by_host.begin(); first != by_host.end();) {
      const auto end = std::ranges::upper_bound(first, by_host.end(), size_of(*first), {}, size_of);
      if (first->network.is_ipv6 == address_->is_ipv6) {
        const IpNetwork wanted = address_->widened_to(first->network.prefix_length);
        const auto found = std::ranges::lower_bound(first, end, wanted, {}, &HostRights::network);
        if (found != end && found->network == wanted) apply(found->rights, pattern, principal, found->host);
      }
      first = end;
    }
  }

  void apply(Rights rights, PatternId pattern, PrincipalId principal, std::string_view host) {
    if ((rights.allowed & allowing_) != 0) decision_.is_allowed = true;
    if ((rights.denied & denying_) == 0) return;
    const bool is_named = (rights.denied & operation_bit(query_.operation)) != 0;
    decision_.denied_by = DenyingAcl{
        .resource_name = index_.patterns_[pattern].name,
        .pattern_type = index_.patterns_[pattern].type,
        .principal = index_.principals_[principal].name,
        .host = host,
        .operation = is_named ? static_cast<protocol::AclOperation>(query_.operation) : protocol::AclOperation::all};
  }

  const AclIndex& index_;
  const AclQuery& query_;
  std::uint32_t allowing_;
  std::uint32_t denying_;
  std::array<std::optional<PrincipalId>, 2> principals_;
  bool is_host_parsed_ = false;  // most ACLs hold for any host, so the address is parsed on demand
  std::optional<IpNetwork> address_;
  AclDecision decision_;
};

AclIndex::AclIndex(const std::map<Uuid, metadata::AccessControlEntry>& acls) {
  std::size_t text_size = 0;
  for (const auto& [id, acl] : acls) text_size += acl.resource_name.size() + acl.principal.size() + acl.host.size();
  text_.reserve(text_size);
  grants_.reserve(acls.size());
  for (const auto& [id, acl] : acls) add(acl);
  for (auto& [key, grant] : grants_) merge_networks(grant.by_host);
}

void AclIndex::add(const metadata::AccessControlEntry& acl) {
  using protocol::acl_enum;
  using protocol::AclPatternType;
  const auto resource = acl_enum<protocol::AclResourceType>(acl.resource_type);
  const auto pattern_type = acl_enum<AclPatternType>(acl.pattern_type);
  if (resource < protocol::AclResourceType::topic || pattern_type < AclPatternType::literal) return;
  // The pattern covers its resources even if the ACL can match no client.
  const PatternId pattern = add_pattern({acl.resource_name, pattern_type, static_cast<Resource>(resource)});
  const bool is_for_any_host = acl.host == protocol::kAclWildcard;
  const std::optional<IpNetwork> network = is_for_any_host ? std::nullopt : IpNetwork::of_acl_host(acl.host);
  if (!is_for_any_host && !network) return;

  const PrincipalId principal = add_principal(acl.principal);
  const auto [entry, is_new] = grants_.try_emplace(grant_key(pattern, principal));
  if (is_new) principals_[principal].patterns.push_back(pattern);
  Grant& grant = entry->second;
  if (network) grant.by_host.push_back({*network, store(acl.host), {}});
  Rights& rights = network ? grant.by_host.back().rights : grant.any_host;
  const bool is_allow = acl_enum<protocol::AclPermission>(acl.permission_type) == protocol::AclPermission::allow;
  (is_allow ? rights.allowed : rights.denied) |= operation_bit(acl_enum<protocol::AclOperation>(acl.operation));
}

AclIndex::PatternId AclIndex::add_pattern(Pattern pattern) {
  PatternTable& table = tables_[static_cast<std::size_t>(pattern.resource)];
  const bool is_prefix = pattern.type == protocol::AclPatternType::prefixed;
  auto& ids = is_prefix ? table.prefixes : table.literals;
  const std::uint64_t hash = extend_name_hash(kEmptyNameHash, pattern.name);
  if (const auto known = ids.find(Name{pattern.name, hash}); known != ids.end()) return known->second;

  const auto id = static_cast<PatternId>(patterns_.size());
  pattern.name = store(pattern.name);
  patterns_.push_back(pattern);
  ids.emplace(Name{pattern.name, hash}, id);
  if (is_prefix) {
    const auto at = std::ranges::lower_bound(table.prefix_lengths, pattern.name.size());
    if (at == table.prefix_lengths.end() || *at != pattern.name.size()) {
      table.prefix_lengths.insert(at, pattern.name.size());
    }
  } else if (pattern.name == protocol::kAclWildcard) {
    table.wildcard = id;
  }
  return id;
}

AclIndex::PrincipalId AclIndex::add_principal(std::string_view name) {
  if (const auto known = principal_ids_.find(name); known != principal_ids_.end()) return known->second;
  const auto id = static_cast<PrincipalId>(principals_.size());
  principals_.push_back({store(name), {}});
  principal_ids_.emplace(principals_.back().name, id);
  if (name == protocol::kAclWildcardPrincipal) wildcard_principal_ = id;
  return id;
}

std::string_view AclIndex::store(std::string_view text) {
  CHECK(text_.size() + text.size() <= text_.capacity(), "the text of the ACL index must not move");
  text_ += text;
  return std::string_view(text_).substr(text_.size() - text.size());
}

void AclIndex::merge_networks(std::vector<HostRights>& by_host) {
  std::ranges::sort(by_host, {}, &HostRights::network);
  std::size_t kept = 0;
  for (const HostRights& entry : by_host) {
    if (kept == 0 || by_host[kept - 1].network != entry.network) {
      by_host[kept++] = entry;
      continue;
    }
    HostRights& merged = by_host[kept - 1];
    merged.rights.allowed |= entry.rights.allowed;
    merged.rights.denied |= entry.rights.denied;
    // A network has several spellings, and the log of denials should quote that of a DENY.
    if (entry.rights.denied != 0) merged.host = entry.host;
  }
  by_host.resize(kept);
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
  for (const std::optional<PrincipalId>& principal : lookup.principals()) {
    if (!principal) continue;
    for (const PatternId pattern : principals_[*principal].patterns) {
      if (patterns_[pattern].resource != query.resource) continue;
      lookup.visit(pattern);
      if (!lookup.take().is_allowed) continue;
      lookup.visit_prefixes(patterns_[pattern].name);
      if (!lookup.take().denied_by) return true;
    }
  }
  return false;
}

}  // namespace cordwood::broker
