// One member of a consumer group (KIP-848): its subscription, the partitions that it holds and those that it should.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "base/uuid.h"
#include "broker/groups/assignors/assignment.h"
#include "broker/groups/consumer_group_records.h"

namespace cordwood::broker::groups::consumer {

// Member epochs with a special meaning in a heartbeat. A static member keeps kStaticLeaveEpoch while it is away.
inline constexpr std::int32_t kJoinEpoch = 0;
inline constexpr std::int32_t kLeaveEpoch = -1;
inline constexpr std::int32_t kStaticLeaveEpoch = -2;

using assignors::Assignment;

// Everything that a member has told the coordinator about itself. The topic names are sorted and unique.
using Subscription = ConsumerGroupMemberMetadataValue;

// The subscription of a member that has not sent anything yet.
Subscription blank_subscription();
// Empty if the member does not subscribe by regular expression.
std::string_view regex_of(const Subscription& subscription);

struct HeldPartition {
  Uuid topic_id;
  std::int32_t partition = 0;
  // The member epoch at which the member received the partition. Older epochs may not commit its offset (KIP-1251).
  std::int32_t assignment_epoch = 0;

  std::pair<Uuid, std::int32_t> key() const { return {topic_id, partition}; }
  bool operator==(const HeldPartition&) const = default;
};
using HeldPartitions = std::vector<HeldPartition>;  // sorted by key(), which is unique

// Sorts the partitions and removes duplicates.
void normalize(HeldPartitions& partitions);
// Returns null if the partition is not in the list.
const HeldPartition* find_partition(const HeldPartitions& partitions, Uuid topic_id, std::int32_t partition);

Assignment to_assignment(const HeldPartitions& partitions);
HeldPartitions to_held_partitions(const Assignment& assignment, std::int32_t assignment_epoch);

// The numbers are those of the record.
enum class MemberState : std::int8_t {
  stable = 0,                 // holds its whole target as of its epoch
  unrevoked_partitions = 1,   // must give up partitions before it moves to the next epoch
  unreleased_partitions = 2,  // waits for partitions that other members still hold
  unknown = 127,              // written by a newer broker; the member has to rejoin
};

struct CurrentAssignment {
  std::int32_t epoch = 0;
  std::int32_t previous_epoch = -1;  // still accepted from a member that missed a response
  MemberState state = MemberState::stable;
  HeldPartitions assigned;
  HeldPartitions revoking;  // taken from the member, which has not yet confirmed that it gave them up

  // The assigned and the revoking partitions together. Nobody else may receive them.
  HeldPartitions held() const;
  bool operator==(const CurrentAssignment&) const = default;
};

// Each part has a record of its own. A part without a record keeps its default value.
struct Member {
  Subscription subscription = blank_subscription();
  CurrentAssignment current;
  Assignment target;
  bool has_subscription_record = false;
  bool has_current_record = false;
  bool has_target_record = false;

  bool uses_classic_protocol() const { return subscription.classic_member_metadata.has_value(); }
  bool is_reconciled_to(std::int32_t assignment_epoch) const {
    return current.state == MemberState::stable && current.epoch == assignment_epoch;
  }
  bool operator==(const Member&) const = default;
};

}  // namespace cordwood::broker::groups::consumer
