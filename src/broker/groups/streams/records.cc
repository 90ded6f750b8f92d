#include "broker/groups/streams/records.h"

#include <fmt/format.h>

#include <cstddef>
#include <utility>

#include "broker/groups/record_framing.h"

namespace cordwood::broker::groups::streams {
namespace {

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

// to_value() and from_value() convert between the type in a change and the type in the schema, where these differ.
template <class Value>
Value to_value(const Value& value) {
  return value;
}

const StoredTopology& to_value(const Topology& topology) {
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

template <class Value>
Value from_value(Value value) {
  return value;
}

Topology from_value(StoredTopology value) {
  return Topology(std::move(value));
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

struct KeyEncoder {
  const std::string& group;

  ByteVector operator()(const GroupEpochChange&) const { return framing::write_key(StreamsGroupMetadataKey{group}); }
  ByteVector operator()(const TopologyChange&) const { return framing::write_key(StreamsGroupTopologyKey{group}); }
  ByteVector operator()(const AssignmentEpochChange&) const {
    return framing::write_key(StreamsGroupTargetAssignmentMetadataKey{group});
  }
  ByteVector operator()(const MetadataChange& change) const {
    return framing::write_key(StreamsGroupMemberMetadataKey{group, change.member_id});
  }
  ByteVector operator()(const TargetChange& change) const {
    return framing::write_key(StreamsGroupTargetAssignmentMemberKey{group, change.member_id});
  }
  ByteVector operator()(const CurrentChange& change) const {
    return framing::write_key(StreamsGroupCurrentMemberAssignmentKey{group, change.member_id});
  }
};

template <class TypedChange, class Key, class Value>
Result<Record> decode_change(BytesView key_bytes, std::optional<BytesView> value_bytes) {
  auto key = TRY(framing::read_fields<Key>(key_bytes));
  auto value = TRY(framing::read_value<Value>(value_bytes));
  TypedChange change;
  if constexpr (requires { key.member_id; }) change.member_id = std::move(key.member_id);
  if (value) change.value = from_value(std::move(*value));
  return Record{std::move(key.group_id), std::move(change)};
}

}  // namespace

bool Record::is_tombstone() const {
  return std::visit([](const auto& typed) { return !typed.value.has_value(); }, change);
}

bool is_streams_key_type(std::int16_t type) {
  return type == StreamsGroupMetadataKey::kRecordId ||
         (type >= StreamsGroupMemberMetadataKey::kRecordId && type <= StreamsGroupTopologyKey::kRecordId);
}

ByteVector encode_key(const Record& record) {
  return std::visit(KeyEncoder{record.group}, record.change);
}

std::optional<ByteVector> encode_value(const Record& record) {
  if (record.is_tombstone()) return std::nullopt;
  return std::visit([](const auto& typed) { return framing::write_value(to_value(*typed.value)); }, record.change);
}

Result<Record> decode_record(BytesView key, std::optional<BytesView> value) {
  const std::int16_t type = TRY(framing::read_key_type(key));
  switch (type) {
    case StreamsGroupMetadataKey::kRecordId:
      return decode_change<GroupEpochChange, StreamsGroupMetadataKey, GroupEpoch>(key, value);
    case StreamsGroupMemberMetadataKey::kRecordId:
      return decode_change<MetadataChange, StreamsGroupMemberMetadataKey, MemberMetadata>(key, value);
    case StreamsGroupTargetAssignmentMetadataKey::kRecordId:
      return decode_change<AssignmentEpochChange, StreamsGroupTargetAssignmentMetadataKey, AssignmentEpoch>(key, value);
    case StreamsGroupTargetAssignmentMemberKey::kRecordId:
      return decode_change<TargetChange, StreamsGroupTargetAssignmentMemberKey, TargetValue>(key, value);
    case StreamsGroupCurrentMemberAssignmentKey::kRecordId:
      return decode_change<CurrentChange, StreamsGroupCurrentMemberAssignmentKey, CurrentValue>(key, value);
    case StreamsGroupTopologyKey::kRecordId:
      return decode_change<TopologyChange, StreamsGroupTopologyKey, StoredTopology>(key, value);
    default:
      return Error{Errc::unsupported, fmt::format("key type {} does not belong to a streams group", type)};
  }
}

}  // namespace cordwood::broker::groups::streams
