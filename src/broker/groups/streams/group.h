// The state of one streams group (KIP-1071). Only apply() changes its durable part.
//
// Three epochs drive a rebalance, as in a consumer group:
//  1. The group epoch rises when the members, the topology's topics or the assignment settings change.
//  2. The assignment epoch is the group epoch for which the members' targets were computed.
//  3. A member's epoch reaches the assignment epoch once the member has revoked the tasks outside its target.
// The state depends only on the last record of each key, not on their order, so a compacted log replays to the same.
// Thread safety: none; the shard's lock guards it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"
#include "broker/groups/streams/member.h"
#include "broker/groups/streams/records.h"

namespace cordwood::broker::groups::streams {

struct ConfiguredTopology;

enum class State : std::uint8_t {
  empty,
  not_ready,    // topics of the topology are missing or have the wrong number of partitions
  assigning,    // the targets are older than the group epoch
  reconciling,  // some member has not reached its target
  stable,
};
// "NotReady", as ListGroups and StreamsGroupDescribe spell it. The states filter of ListGroups spells it "not_ready".
const char* to_string(State state);

// How far the state stores of a member's tasks are, as sums of changelog offsets.
struct TaskOffsets {
  TaskMap<std::int64_t> offsets;
  TaskMap<std::int64_t> end_offsets;
};

// The part of a group that has no records. As in Kafka, a new coordinator starts without it.
struct SoftState {
  // Null until a heartbeat has checked the topology. It is current while Image::next_offset equals `configured_at`.
  std::shared_ptr<const ConfiguredTopology> configured;
  Offset configured_at;
  std::map<std::string, TaskOffsets, std::less<>> task_offsets;  // by member id
  std::optional<std::string> shutdown_requested_by;              // a member id; cleared when the group is empty
  std::int32_t endpoint_epoch = 0;                               // rises when the tasks at some user endpoint change
};

class Group {
 public:
  template <class Value>
  using ByName = std::map<std::string, Value, std::less<>>;

  // Returns the change that undoes `change`. It never visits the other members.
  Change apply(const Change& change);
  // A group exists as long as one of its keys has a value.
  bool has_records() const { return epoch_ || topology_ || assignment_ || !members_.empty(); }

  std::int32_t epoch() const { return epoch_record().epoch; }
  const GroupEpoch& epoch_record() const;  // the initial one if there is none
  std::int32_t assignment_epoch() const { return assignment_ ? assignment_->assignment_epoch : kInitialEpoch; }
  // When the targets were last computed. Absent for a group that is new or was empty since then.
  std::optional<TimestampMs> assigned_at() const;
  const Topology* topology() const { return topology_ ? &*topology_ : nullptr; }

  State state() const;  // visits every member
  const char* state_name() const { return to_string(state()); }
  bool is_empty() const { return members_.empty(); }
  // Whether the group has members and its topology reads the topic.
  bool is_subscribed_to(std::string_view topic) const;

  const ByName<Member>& members() const { return members_; }
  const Member* find_member(std::string_view member_id) const;  // or null
  // Returns the id of the member that owns the instance id, or null if there is none or `instance_id` is absent.
  const std::string* static_member_id(const std::optional<std::string>& instance_id) const;
  // Whether the task is active on some member, or some member is still revoking it.
  bool is_running(TaskId task) const { return active_holders_.contains(task); }

  SoftState& soft() { return soft_; }
  const SoftState& soft() const { return soft_; }

  // Compares everything except the soft state.
  bool operator==(const Group& other) const;

 private:
  // As in Kafka, so that the first assignment of a new group has epoch 2.
  static constexpr std::int32_t kInitialEpoch = 1;

  Change apply_change(const GroupEpochChange& change);
  Change apply_change(const TopologyChange& change);
  Change apply_change(const AssignmentEpochChange& change);
  Change apply_change(const MetadataChange& change);
  Change apply_change(const TargetChange& change);
  Change apply_change(const CurrentChange& change);

  void erase_if_without_records(ByName<Member>::iterator member);

  std::optional<GroupEpoch> epoch_;
  std::optional<Topology> topology_;
  std::optional<AssignmentEpoch> assignment_;
  ByName<Member> members_;

  // Indexes of members_. A task has two holders only in the middle of replaying a compacted log.
  ByName<std::string> static_member_ids_;
  TaskMap<std::int32_t> active_holders_;

  SoftState soft_;
};

}  // namespace cordwood::broker::groups::streams
