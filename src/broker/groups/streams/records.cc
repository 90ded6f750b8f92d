#include "broker/groups/streams/records.h"

#include <cstddef>

#include "broker/groups/common/record_types.h"

namespace cordwood::broker::groups::streams {
namespace {

using Types = common::RecordTypes<Record>;
using CurrentValue = StreamsGroupCurrentMemberAssignmentValue;
using TargetValue = StreamsGroupTargetAssignmentMemberValue;
using CurrentTaskList = std::vector<CurrentValue::TaskIds>;

// Kafka writes an empty list of epochs, not a null one, for the tasks that have none.
CurrentTaskList to_list_without_epochs(const TaskSet& tasks) {
  CurrentTaskList list = to_task_list<CurrentValue::TaskIds>(tasks);
  for (CurrentValue::TaskIds& entry : list) entry.assignment_epochs.emplace();
  return list;
}

CurrentTaskList to_list_with_epochs(const TaskSet& tasks, const TaskMap<std::int32_t>& epochs) {
  CurrentTaskList list = to_list_without_epochs(tasks);
  for (CurrentValue::TaskIds& entry : list) {
    for (const std::int32_t partition : entry.partitions) {
      entry.assignment_epochs->push_back(*epochs.find({entry.subtopology_id, partition}));
    }
  }
  return list;
}

// Older records have no assignment epochs. The member's epoch stands in for them.
void read_assignment_epochs(const CurrentTaskList& list, CurrentAssignment& current) {
  for (const auto& [subtopology, partitions, epochs] : list) {
    const bool has_epochs = epochs && epochs->size() == partitions.size();
    for (std::size_t i = 0; i < partitions.size(); ++i) {
      current.assignment_epochs.add({subtopology, partitions[i]}) = has_epochs ? (*epochs)[i] : current.epoch;
    }
  }
}

StoredTopology to_value(const Topology& topology) {
  return topology.stored();
}

TargetValue to_value(const Tasks& target) {
  const auto list = to_task_list<TargetValue::TaskIds>;
  return {list(target.active), list(target.standby), list(target.warmup)};
}

CurrentValue to_value(const CurrentAssignment& current) {
  const auto list = to_list_without_epochs;
  return {current.epoch,
          current.previous_epoch,
          static_cast<std::int8_t>(current.state),
          to_list_with_epochs(current.assigned.active, current.assignment_epochs),
          list(current.assigned.standby),
          list(current.assigned.warmup),
          to_list_with_epochs(current.revoking.active, current.assignment_epochs),
          list(current.revoking.standby),
          list(current.revoking.warmup)};
}

Topology from_value(const StoredTopology& value) {
  return Topology(value);
}

Tasks from_value(const TargetValue& value) {
  return {to_task_set(value.active_tasks), to_task_set(value.standby_tasks), to_task_set(value.warmup_tasks)};
}

CurrentAssignment from_value(const CurrentValue& value) {
  const bool is_known = value.state >= static_cast<std::int8_t>(MemberState::stable) &&
                        value.state <= static_cast<std::int8_t>(MemberState::unreleased_tasks);
  CurrentAssignment current;
  current.epoch = value.member_epoch;
  current.previous_epoch = value.previous_member_epoch;
  current.state = is_known ? static_cast<MemberState>(value.state) : MemberState::unknown;
  current.assigned = {to_task_set(value.active_tasks), to_task_set(value.standby_tasks),
                      to_task_set(value.warmup_tasks)};
  current.revoking = {to_task_set(value.active_tasks_pending_revocation),
                      to_task_set(value.standby_tasks_pending_revocation),
                      to_task_set(value.warmup_tasks_pending_revocation)};
  read_assignment_epochs(value.active_tasks_pending_revocation, current);
  read_assignment_epochs(value.active_tasks, current);
  return current;
}

const Types& record_types() {
  static const Types kTypes(
      GroupType::streams,
      {
          Types::entry<GroupEpochChange, StreamsGroupMetadataKey, GroupEpoch>(),
          Types::entry<TopologyChange, StreamsGroupTopologyKey, StoredTopology>(from_value, to_value),
          Types::entry<AssignmentEpochChange, StreamsGroupTargetAssignmentMetadataKey, AssignmentEpoch>(),
          Types::entry<MetadataChange, StreamsGroupMemberMetadataKey, MemberMetadata>(),
          Types::entry<TargetChange, StreamsGroupTargetAssignmentMemberKey, TargetValue>(from_value, to_value),
          Types::entry<CurrentChange, StreamsGroupCurrentMemberAssignmentKey, CurrentValue>(from_value, to_value),
      });
  return kTypes;
}

}  // namespace

bool Record::is_tombstone() const {
  return std::visit([](const auto& typed) { return !typed.value.has_value(); }, change);
}

bool is_streams_key_type(std::int16_t type) {
  return record_types().has_key_type(type);
}

ByteVector encode_key(const Record& record) {
  return record_types().encode_key(record);
}

std::optional<ByteVector> encode_value(const Record& record) {
  return record_types().encode_value(record);
}

Result<Record> decode_record(BytesView key, std::optional<BytesView> value) {
  return record_types().decode(key, value);
}

}  // namespace cordwood::broker::groups::streams
