#include "broker/security/acl/acl_index.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"

namespace cordwood::broker {
namespace {

// The reference: Kafka's rules, applied to one ACL after the other.
class NaiveAcls {
 public:
  using Acl = metadata::AccessControlEntry;
  static constexpr std::int8_t kLiteral = 3, kPrefixed = 4, kAll = 2, kDeny = 2, kAllow = 3;

  // The hosts of ACLs, each with the clients that it matches.
  static const std::map<std::string, std::set<std::string>>& hosts() {
    static const std::map<std::string, std::set<std::string>> all{{"10.0.0.1", {"10.0.0.1"}},
                                                                  {"10.0.0.1/32", {"10.0.0.1"}},
                                                                  {"10.0.1.1", {"10.0.1.1"}},
                                                                  {"10.0.0.0/24", {"10.0.0.1"}},
                                                                  {"10.0.1.0/24", {"10.0.1.1"}},
                                                                  {"10.9.9.9/8", {"10.0.0.1", "10.0.1.1"}},
                                                                  {"0.0.0.0/0", {"10.0.0.1", "10.0.1.1", "192.0.2.1"}},
                                                                  {"0:0:0:0:0:0:0:1", {"::1"}},
                                                                  {"::/0", {"::1"}},
                                                                  {"::1", {}},
                                                                  {"localhost", {}}};
    return all;
  }

  bool is_covered(const AclQuery& query, const std::string& name) const {
    return any([&](const Acl& acl) { return covers(acl, query, name); });
  }
  bool is_denied(const AclQuery& query, const std::string& name) const {
    return any([&](const Acl& acl) { return covers(acl, query, name) && states(acl, query, kDeny); });
  }
  bool is_allowed(const AclQuery& query, const std::string& name) const {
    std::vector<Operation> sufficient{query.operation};
    if (query.operation == Operation::describe) {
      sufficient.insert(sufficient.end(), {Operation::read, Operation::write, Operation::remove, Operation::alter});
    }
    if (query.operation == Operation::describe_configs) sufficient.push_back(Operation::alter_configs);
    return !is_denied(query, name) && std::ranges::any_of(sufficient, [&](Operation operation) {
      const AclQuery stronger{query.principal, query.host, operation, query.resource};
      return any([&](const Acl& acl) { return covers(acl, query, name) && states(acl, stronger, kAllow); });
    });
  }
  // No ACL has a '~', so a name that ends in one is covered by prefixes and the wildcard alone.
  bool allows_any(const AclQuery& query) const {
    return any([&](const Acl& acl) {
      const std::string name = is_wildcard(acl) ? "~" : acl.resource_name + (acl.pattern_type == kPrefixed ? "~" : "");
      return covers(acl, query, name) && states(acl, query, kAllow) && !is_denied(query, name);
    });
  }

  std::map<Uuid, Acl> acls;

 private:
  bool any(const auto& predicate) const {
    return std::ranges::any_of(acls, [&](const auto& entry) { return predicate(entry.second); });
  }
  static bool is_wildcard(const Acl& acl) { return acl.pattern_type == kLiteral && acl.resource_name == "*"; }
  static bool covers(const Acl& acl, const AclQuery& query, const std::string& name) {
    if (acl.resource_type != static_cast<std::int8_t>(query.resource)) return false;
    return acl.pattern_type == kPrefixed ? name.starts_with(acl.resource_name)
                                         : name == acl.resource_name || is_wildcard(acl);
  }
  static bool states(const Acl& acl, const AclQuery& query, std::int8_t permission) {
    return acl.permission_type == permission && (acl.principal == query.principal || acl.principal == "User:*") &&
           (acl.operation == kAll || acl.operation == static_cast<std::int8_t>(query.operation)) &&
           (acl.host == "*" || hosts().at(acl.host).contains(std::string(query.host)));
  }
};

TEST(AclIndex, AgreesWithANaiveImplementationOnRandomAcls) {
  constexpr std::array kPrincipals{"User:a", "User:A", "User:*", "Group:*"};
  constexpr std::array kClients{"10.0.0.1", "10.0.1.1", "192.0.2.1", "::1", "no address"};
  std::array<int, 4> outcomes{};  // uncovered, not allowed, denied, allowed
  std::array<int, 2> outcomes_of_any{};
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    SeededRandom random(seed);
    const auto pick = [&](const auto& items) { return *std::next(items.begin(), random.below(items.size())); };
    const auto between = [&](int min, int max) { return static_cast<std::int8_t>(min + random.below(max - min + 1)); };
    const auto name_of_length = [&](int length) {
      std::string name;
      while (std::ssize(name) < length) name += pick(std::string_view("aab*"));
      return name;
    };
    NaiveAcls naive;
    for (std::uint64_t i = random.below(120); i > 0; --i) {
      naive.acls[Uuid{1, i}] = {between(2, 3),
                                name_of_length(between(1, 3)),
                                between(3, 4),
                                pick(kPrincipals),
                                random.below(2) == 0 ? "*" : pick(NaiveAcls::hosts()).first,
                                random.below(4) == 0 ? NaiveAcls::kAll : between(3, 11),
                                random.below(3) == 0 ? NaiveAcls::kDeny : NaiveAcls::kAllow};
    }
    AclIndex index(naive.acls);
    // Every other index then loses ACLs, and gains copies of those that it has.
    for (std::uint64_t i = 0; seed % 2 == 0 && i < 60 && !naive.acls.empty(); ++i) {
      const auto [id, acl] = pick(naive.acls);
      if (random.below(3) == 0) {
        index.add(naive.acls[Uuid{2, i}] = acl);
      } else {
        index.remove(acl);
        naive.acls.erase(id);
      }
    }
    for (int i = 0; i < 60; ++i) {
      const AclQuery query{pick(kPrincipals), pick(kClients), static_cast<Operation>(between(3, 11)),
                           static_cast<Resource>(between(2, 3))};
      const std::string name = name_of_length(between(0, 4));
      const AclDecision decision = index.decide(query, name);
      ASSERT_EQ(decision.is_covered, naive.is_covered(query, name)) << i;
      ASSERT_EQ(decision.denied_by.has_value(), naive.is_denied(query, name)) << i;
      ASSERT_EQ(decision.is_allowed, naive.is_allowed(query, name)) << i;
      ASSERT_EQ(index.allows_any(query), naive.allows_any(query)) << i;
      ++outcomes[decision.is_allowed ? 3 : decision.denied_by ? 2 : decision.is_covered ? 1 : 0];
      ++outcomes_of_any[index.allows_any(query) ? 1 : 0];
    }
  }
  EXPECT_GT(std::ranges::min(outcomes), 500);
  EXPECT_GT(std::ranges::min(outcomes_of_any), 500);
}

TEST(AclIndex, GrantsNothingForValuesFromALaterKafka) {
  const AclIndex index({{Uuid{1, 1}, {99, "t", 3, "User:a", "*", 2, 3}},
                        {Uuid{1, 2}, {2, "t", -1, "User:a", "*", 2, 3}},
                        {Uuid{1, 3}, {2, "t", 3, "User:a", "*", 99, 3}},
                        {Uuid{1, 4}, {2, "t", 3, "User:a", "*", 3, 99}}});
  EXPECT_FALSE(index.decide({"User:a", "10.0.0.1", Operation::read, Resource::topic}, "t").is_allowed);
}

}  // namespace
}  // namespace cordwood::broker
