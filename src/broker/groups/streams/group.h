// The state of one streams group (KIP-1071). Only apply() changes its durable part.
//
// common/detail/group_core.h explains its epochs. The group epoch also rises when the assignment settings change.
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
#include "broker/groups/common/detail/group_core.h"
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
  bool has_records() const { return core_.has_records() || topology_; }

  std::int32_t epoch() const { return core_.epoch(); }
  const GroupEpoch& epoch_record() const;  // the initial one if there is none
  std::int32_t assignment_epoch() const { return core_.assignment_epoch(); }
  // When the targets were last computed. Absent for a group that is new or was empty since then.
  std::optional<TimestampMs> assigned_at() const { return core_.assigned_at(); }
  const Topology* topology() const { return topology_ ? &*topology_ : nullptr; }

  State state() const;  // visits every member
  const char* state_name() const { return to_string(state()); }
  bool is_empty() const { return members().empty(); }
  // Whether the group has members and its topology reads the topic.
  bool is_subscribed_to(std::string_view topic) const;

  const ByName<Member>& members() const { return core_.members(); }
  const Member* find_member(std::string_view member_id) const { return core_.find_member(member_id); }  // or null
  // Returns the id of the member that owns the instance id, or null if there is none or `instance_id` is absent.
  const std::string* static_member_id(const std::optional<std::string>& instance_id) const {
    return core_.static_member_id(instance_id);
  }
  // Whether the task is active on some member, or some member is still revoking it.
  bool is_running(TaskId task) const { return active_holders_.contains(task); }

  SoftState& soft() { return soft_; }
  const SoftState& soft() const { return soft_; }

  // Compares everything except the soft state.
  bool operator==(const Group& other) const;

 private:
  template <class MemberChange, class Part>
  MemberChange set_part(const MemberChange& change, Part Member::* part, bool Member::* has_record);

  common::GroupCore<GroupEpoch, AssignmentEpoch, Member> core_;
  std::optional<Topology> topology_;
  // An index of the members. A task has two holders only in the middle of replaying a compacted log.
  TaskMap<std::int32_t> active_holders_;

  SoftState soft_;
};

}  // namespace cordwood::broker::groups::streams
