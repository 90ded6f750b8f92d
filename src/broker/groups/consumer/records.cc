#include "broker/groups/consumer/records.h"

#include <algorithm>
#include <utility>

#include "broker/groups/common/record_types.h"

namespace cordwood::broker::groups::consumer {
namespace {

using Types = common::RecordTypes<Record>;
using StoredCurrent = ConsumerGroupCurrentMemberAssignmentValue;
using StoredTarget = ConsumerGroupTargetAssignmentMemberValue;
using StoredPartitions = std::vector<StoredCurrent::TopicPartitions>;

StoredPartitions to_stored(const HeldPartitions& partitions) {
  StoredPartitions topics;
  for (const HeldPartition& held : partitions) {
    if (topics.empty() || topics.back().topic_id != held.topic_id) {
      topics.push_back({held.topic_id, {}, std::vector<std::int32_t>()});
    }
    topics.back().partitions.push_back(held.partition);
    topics.back().assignment_epochs->push_back(held.assignment_epoch);
  }
  return topics;
}

StoredCurrent to_stored(const CurrentAssignment& current) {
  return {current.epoch, current.previous_epoch, static_cast<std::int8_t>(current.state), to_stored(current.assigned),
          to_stored(current.revoking)};
}

StoredTarget to_stored(const Assignment& target) {
  StoredTarget stored;
  for (const auto& [topic_id, partitions] : target) stored.topic_partitions.push_back({topic_id, partitions});
  return stored;
}

struct HasValue {
  bool operator()(const LegacyTopicsChange& change) const { return change.has_value; }
  bool operator()(const auto& change) const { return change.value.has_value(); }
};

// Records of Kafka before KIP-1251 have no assignment epochs. The member's epoch stands in for them.
HeldPartitions from_stored(const StoredPartitions& topics, std::int32_t member_epoch) {
  HeldPartitions partitions;
  for (const auto& [topic_id, indexes, epochs] : topics) {
    const bool has_epochs = epochs && epochs->size() == indexes.size();
    for (std::size_t i = 0; i < indexes.size(); ++i) {
      partitions.push_back({topic_id, indexes[i], has_epochs ? (*epochs)[i] : std::max(member_epoch, 0)});
    }
  }
  normalize(partitions);
  return partitions;
}

CurrentAssignment from_stored(const StoredCurrent& stored) {
  const bool is_known = stored.state >= static_cast<std::int8_t>(MemberState::stable) &&
                        stored.state <= static_cast<std::int8_t>(MemberState::unreleased_partitions);
  return {stored.member_epoch, stored.previous_member_epoch,
          is_known ? static_cast<MemberState>(stored.state) : MemberState::unknown,
          from_stored(stored.assigned_partitions, stored.member_epoch),
          from_stored(stored.partitions_pending_revocation, stored.member_epoch)};
}

Assignment from_stored(const StoredTarget& stored) {
  HeldPartitions partitions;
  for (const auto& [topic_id, indexes] : stored.topic_partitions) {
    for (const std::int32_t index : indexes) partitions.push_back({topic_id, index});
  }
  normalize(partitions);
  return to_assignment(partitions);
}

Subscription from_stored(const Subscription& stored) {
  Subscription sorted = stored;
  normalize(sorted.subscribed_topic_names);
  return sorted;
}

RegexResolution from_stored(const RegexResolution& stored) {
  RegexResolution sorted = stored;
  normalize(sorted.topics);
  return sorted;
}

// The value of this record is never read.
Types::Entry legacy_topics_entry() {
  using Key = ConsumerGroupPartitionMetadataKey;
  return {Key::kRecordId, Change(LegacyTopicsChange{}).index(),
          [](const Record& record) { return framing::write_key(Key{record.group}); },
          [](const Record& /*record*/) { return framing::write_value(ConsumerGroupPartitionMetadataValue{}); },
          [](BytesView key, std::optional<BytesView> value) -> Result<Record> {
            Key fields = TRY(framing::read_fields<Key>(key));
            return Record{std::move(fields.group_id), LegacyTopicsChange{value.has_value()}};
          }};
}

const Types& record_types() {
  static const Types kTypes(
      GroupType::consumer,
      {
          Types::entry<GroupEpochChange, ConsumerGroupMetadataKey, GroupEpoch>(),
          legacy_topics_entry(),
          Types::entry<AssignmentEpochChange, ConsumerGroupTargetAssignmentMetadataKey, AssignmentEpoch>(),
          Types::entry<SubscriptionChange, ConsumerGroupMemberMetadataKey, Subscription>(from_stored),
          Types::entry<TargetChange, ConsumerGroupTargetAssignmentMemberKey, StoredTarget>(from_stored, to_stored),
          Types::entry<CurrentChange, ConsumerGroupCurrentMemberAssignmentKey, StoredCurrent>(from_stored, to_stored),
          Types::entry<RegexChange, ConsumerGroupRegularExpressionKey, RegexResolution>(from_stored),
      });
  return kTypes;
}

}  // namespace

bool Record::is_tombstone() const {
  return !std::visit(HasValue{}, change);
}

bool is_consumer_key_type(std::int16_t type) {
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

void normalize(std::vector<std::string>& names) {
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
}

}  // namespace cordwood::broker::groups::consumer
