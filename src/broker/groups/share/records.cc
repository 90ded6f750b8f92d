#include "broker/groups/share/records.h"

#include <fmt/format.h>

#include <map>
#include <set>
#include <utility>

#include "broker/groups/consumer/records.h"
#include "broker/groups/record_framing.h"

namespace cordwood::broker::groups::share {
namespace {

using framing::write_key;
using StoredCurrent = ShareGroupCurrentMemberAssignmentValue;
using StoredTarget = ShareGroupTargetAssignmentMemberValue;
using StoredStatePartitions = ShareGroupStatePartitionMetadataValue;
using StoredTopics = std::vector<StoredStatePartitions::TopicPartitionsInfo>;

struct KeyWriter {
  const std::string& group;

  ByteVector operator()(const GroupEpochChange&) const { return write_key(ShareGroupMetadataKey{group}); }
  ByteVector operator()(const AssignmentEpochChange&) const {
    return write_key(ShareGroupTargetAssignmentMetadataKey{group});
  }
  ByteVector operator()(const SubscriptionChange& change) const {
    return write_key(ShareGroupMemberMetadataKey{group, change.member_id});
  }
  ByteVector operator()(const TargetChange& change) const {
    return write_key(ShareGroupTargetAssignmentMemberKey{group, change.member_id});
  }
  ByteVector operator()(const CurrentChange& change) const {
    return write_key(ShareGroupCurrentMemberAssignmentKey{group, change.member_id});
  }
  ByteVector operator()(const StatePartitionsChange&) const {
    return write_key(ShareGroupStatePartitionMetadataKey{group});
  }
};

// The epochs and subscriptions are stored as they are.
template <class Value>
Value to_stored(const Value& value) {
  return value;
}

StoredTarget to_stored(const Assignment& target) {
  StoredTarget stored;
  for (const auto& [topic_id, partitions] : target) stored.topic_partitions.push_back({topic_id, partitions});
  return stored;
}

// The member's state is always 0, "stable": a member of a share group has nothing to revoke or to wait for.
StoredCurrent to_stored(const CurrentAssignment& current) {
  StoredCurrent stored;
  stored.member_epoch = current.epoch;
  stored.previous_member_epoch = current.previous_epoch;
  for (const auto& [topic_id, partitions] : current.assigned) {
    stored.assigned_partitions.push_back({topic_id, partitions});
  }
  return stored;
}

StoredTopics to_stored(const PartitionsByTopic& topics) {
  StoredTopics stored;
  for (const auto& [topic_id, topic] : topics) {
    stored.push_back({topic_id, topic.topic_name, {topic.partitions.begin(), topic.partitions.end()}});
  }
  return stored;
}

StoredStatePartitions to_stored(const StatePartitions& state) {
  StoredStatePartitions stored{to_stored(state.initializing), to_stored(state.initialized), {}};
  for (const auto& [topic_id, name] : state.deleting) stored.deleting_topics.push_back({topic_id, name});
  return stored;
}

template <class Topics>
Assignment read_assignment(const Topics& topics) {
  std::map<Uuid, std::set<std::int32_t>> sorted;
  for (const auto& [topic_id, indexes] : topics) sorted[topic_id].insert(indexes.begin(), indexes.end());
  Assignment assignment;
  for (const auto& [topic_id, indexes] : sorted) assignment.push_back({topic_id, {indexes.begin(), indexes.end()}});
  return assignment;
}

GroupEpoch from_stored(GroupEpoch stored) {
  return stored;
}

AssignmentEpoch from_stored(AssignmentEpoch stored) {
  return stored;
}

Subscription from_stored(Subscription stored) {
  consumer::normalize(stored.subscribed_topic_names);
  return stored;
}

Assignment from_stored(const StoredTarget& stored) {
  return read_assignment(stored.topic_partitions);
}

CurrentAssignment from_stored(const StoredCurrent& stored) {
  return {stored.member_epoch, stored.previous_member_epoch, read_assignment(stored.assigned_partitions)};
}

PartitionsByTopic from_stored(const StoredTopics& stored) {
  PartitionsByTopic topics;
  for (const auto& [topic_id, name, partitions] : stored) {
    topics[topic_id] = {name, {partitions.begin(), partitions.end()}};
  }
  return topics;
}

StatePartitions from_stored(const StoredStatePartitions& stored) {
  StatePartitions state{from_stored(stored.initializing_topics), from_stored(stored.initialized_topics), {}};
  for (const auto& [topic_id, name] : stored.deleting_topics) state.deleting[topic_id] = name;
  return state;
}

template <class KeyChange, class Key, class Stored>
Result<Record> read_record(BytesView key_bytes, std::optional<BytesView> value_bytes) {
  auto key = TRY(framing::read_fields<Key>(key_bytes));
  KeyChange change;
  if constexpr (requires { key.member_id; }) change.member_id = std::move(key.member_id);
  auto stored = TRY(framing::read_value<Stored>(value_bytes));
  if (stored) change.value = from_stored(std::move(*stored));
  return Record{std::move(key.group_id), std::move(change)};
}

}  // namespace

bool Record::is_tombstone() const {
  return std::visit([](const auto& key_change) { return !key_change.value; }, change);
}

bool is_share_key_type(std::int16_t type) {
  return type >= ShareGroupMemberMetadataKey::kRecordId && type <= ShareGroupStatePartitionMetadataKey::kRecordId;
}

ByteVector encode_key(const Record& record) {
  return std::visit(KeyWriter{record.group}, record.change);
}

std::optional<ByteVector> encode_value(const Record& record) {
  if (record.is_tombstone()) return std::nullopt;
  return std::visit([](const auto& change) { return framing::write_value(to_stored(*change.value)); }, record.change);
}

Result<Record> decode_record(BytesView key, std::optional<BytesView> value) {
  const std::int16_t type = TRY(framing::read_key_type(key));
  switch (type) {
    case ShareGroupMemberMetadataKey::kRecordId:
      return read_record<SubscriptionChange, ShareGroupMemberMetadataKey, Subscription>(key, value);
    case ShareGroupMetadataKey::kRecordId:
      return read_record<GroupEpochChange, ShareGroupMetadataKey, GroupEpoch>(key, value);
    case ShareGroupTargetAssignmentMetadataKey::kRecordId:
      return read_record<AssignmentEpochChange, ShareGroupTargetAssignmentMetadataKey, AssignmentEpoch>(key, value);
    case ShareGroupTargetAssignmentMemberKey::kRecordId:
      return read_record<TargetChange, ShareGroupTargetAssignmentMemberKey, StoredTarget>(key, value);
    case ShareGroupCurrentMemberAssignmentKey::kRecordId:
      return read_record<CurrentChange, ShareGroupCurrentMemberAssignmentKey, StoredCurrent>(key, value);
    case ShareGroupStatePartitionMetadataKey::kRecordId:
      return read_record<StatePartitionsChange, ShareGroupStatePartitionMetadataKey, StoredStatePartitions>(key, value);
    default:
      return Error{Errc::unsupported, fmt::format("key type {} does not belong to a share group", type)};
  }
}

}  // namespace cordwood::broker::groups::share
