// The "simple" assignor, which is the only one for share groups.
//
// Every partition gets a member and every member gets a partition. With more members than partitions, all partitions
// are shared by the same number of members, as far as members' present targets allow. Members keep as many of their
// partitions as that balance permits. If subscriptions differ, each topic is balanced by itself.
//
// Members and partitions are visited in the order of Java's hash tables, so the result is Kafka 4.4.0's, with these
// exceptions:
//   - If two member ids, or partitions of two topics, share a hash bucket, Kafka's order depends on the group's
//     history. Cordwood uses the order of the ids and topic names. The balance is the same.
//   - Kafka stops filling places at a partition that all waiting members hold already. Cordwood continues with the
//     next.
//   - Kafka computes quotas in floating point, and sometimes rounds one up too far. Cordwood uses integers.
// Thread safety: pure function.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "broker/groups/assignors/assignment.h"
#include "broker/groups/assignors/assignor.h"

namespace cordwood::broker::groups::share {

inline constexpr std::string_view kAssignorName = "simple";

// `topics` has the partitions that may be assigned, and MemberSpec::topics has indexes into it. Returns the new target
// of each member, in the order of `members`. Like Kafka's, a target may keep topics without partitions, and topics
// that the member does not subscribe to.
std::vector<assignors::Assignment> assign_simple(assignors::SubscriptionType type,
                                                 std::span<const assignors::TopicPartitions> topics,
                                                 std::span<const assignors::MemberSpec> members);

}  // namespace cordwood::broker::groups::share
