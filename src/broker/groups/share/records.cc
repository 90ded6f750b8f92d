#include "broker/groups/share/records.h"

#include <map>
#include <set>
#include <utility>

#include "broker/groups/common/record_types.h"
#include "broker/groups/consumer/records.h"

namespace cordwood::broker::groups::share {
namespace {

using Types = common::RecordTypes<Record>;
using StoredCurrent = ShareGroupCurrentMemberAssignmentValue;
using StoredTarget = ShareGroupTargetAssignmentMemberValue;
using StoredStatePartitions = ShareGroupStatePartitionMetadataValue;
using StoredTopics = std::vector<StoredStatePartitions::TopicPartitionsInfo>;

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

Subscription from_stored(const Subscription& stored) {
  Subscription sorted = stored;
  consumer::normalize(sorted.subscribed_topic_names);
  return sorted;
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

const Types& record_types() {
  static const Types kTypes(
      GroupType::share,
      {
          Types::entry<GroupEpochChange, ShareGroupMetadataKey, GroupEpoch>(),
          Types::entry<AssignmentEpochChange, ShareGroupTargetAssignmentMetadataKey, AssignmentEpoch>(),
          Types::entry<SubscriptionChange, ShareGroupMemberMetadataKey, Subscription>(from_stored),
          Types::entry<TargetChange, ShareGroupTargetAssignmentMemberKey, StoredTarget>(from_stored, to_stored),
          Types::entry<CurrentChange, ShareGroupCurrentMemberAssignmentKey, StoredCurrent>(from_stored, to_stored),
          Types::entry<StatePartitionsChange, ShareGroupStatePartitionMetadataKey, StoredStatePartitions>(from_stored,
                                                                                                          to_stored),
      });
  return kTypes;
}

}  // namespace

bool Record::is_tombstone() const {
  return std::visit([](const auto& key_change) { return !key_change.value; }, change);
}

bool is_share_key_type(std::int16_t type) {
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

}  // namespace cordwood::broker::groups::share
