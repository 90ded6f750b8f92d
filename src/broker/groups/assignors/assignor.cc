#include "broker/groups/assignors/assignor.h"

#include <numeric>

#include "base/text/java_order.h"
#include "broker/groups/assignors/ownership.h"
#include "broker/groups/assignors/strategies.h"

namespace cordwood::broker::groups::assignors {
namespace {

std::vector<MemberIndex> members_in_hash_order(const GroupSpec& group) {
  std::vector<std::int32_t> hashes;
  hashes.reserve(group.members.size());
  for (const MemberSpec& member : group.members) hashes.push_back(java_hash_code(member.member_id));
  std::vector<MemberIndex> order(group.members.size());
  std::iota(order.begin(), order.end(), MemberIndex{0});
  order_as_java(order, [&](MemberIndex member) { return hashes[member]; });
  return order;
}

}  // namespace

std::optional<Assignor> find_assignor(std::string_view name) {
  for (const Assignor assignor : {Assignor::uniform, Assignor::range}) {
    if (name == name_of(assignor)) return assignor;
  }
  return std::nullopt;
}

std::string_view name_of(Assignor assignor) {
  return assignor == Assignor::uniform ? "uniform" : "range";
}

std::vector<Assignment> assign(Assignor assignor, const GroupSpec& group) {
  if (group.members.empty()) return {};
  Ownership ownership(group);
  if (assignor == Assignor::range) {
    assign_ranges(group, ownership);
  } else if (group.subscription_type == SubscriptionType::homogeneous) {
    assign_uniform_homogeneous(group, members_in_hash_order(group), ownership);
  } else {
    assign_uniform_heterogeneous(group, members_in_hash_order(group), ownership);
  }
  return ownership.to_assignments();
}

}  // namespace cordwood::broker::groups::assignors
