#include "broker/groups/consumer/records.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/groups/record_framing.h"

namespace cordwood::broker::groups::consumer {
namespace {

using framing::read_fields;
using framing::read_value;
using framing::write_key;
using framing::write_value;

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

ByteVector write_value(const CurrentAssignment& current) {
  return write_value(StoredCurrent{current.epoch, current.previous_epoch, static_cast<std::int8_t>(current.state),
                                   to_stored(current.assigned), to_stored(current.revoking)});
}

ByteVector write_value(const Assignment& target) {
  StoredTarget stored;
  for (const auto& [topic_id, partitions] : target) stored.topic_partitions.push_back({topic_id, partitions});
  return write_value(stored);
}

struct KeyWriter {
  const std::string& group;

  ByteVector operator()(const GroupEpochChange&) const { return write_key(ConsumerGroupMetadataKey{group}); }
  ByteVector operator()(const LegacyTopicsChange&) const { return write_key(ConsumerGroupPartitionMetadataKey{group}); }
  ByteVector operator()(const AssignmentEpochChange&) const {
    return write_key(ConsumerGroupTargetAssignmentMetadataKey{group});
  }
  ByteVector operator()(const SubscriptionChange& change) const {
    return write_key(ConsumerGroupMemberMetadataKey{group, change.member_id});
  }
  ByteVector operator()(const TargetChange& change) const {
    return write_key(ConsumerGroupTargetAssignmentMemberKey{group, change.member_id});
  }
  ByteVector operator()(const CurrentChange& change) const {
    return write_key(ConsumerGroupCurrentMemberAssignmentKey{group, change.member_id});
  }
  ByteVector operator()(const RegexChange& change) const {
    return write_key(ConsumerGroupRegularExpressionKey{group, change.regex});
  }
};

struct ValueWriter {
  ByteVector operator()(const LegacyTopicsChange&) const { return write_value(ConsumerGroupPartitionMetadataValue{}); }
  ByteVector operator()(const auto& change) const { return write_value(*change.value); }
};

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

Result<Record> read_subscription_record(BytesView key_bytes, std::optional<BytesView> value_bytes) {
  auto key = TRY(read_fields<ConsumerGroupMemberMetadataKey>(key_bytes));
  auto value = TRY(read_value<Subscription>(value_bytes));
  if (value) normalize(value->subscribed_topic_names);
  return Record{std::move(key.group_id), SubscriptionChange{std::move(key.member_id), std::move(value)}};
}

template <class MemberChange, class Key, class Stored>
Result<Record> read_assignment_record(BytesView key_bytes, std::optional<BytesView> value_bytes) {
  auto key = TRY(read_fields<Key>(key_bytes));
  const auto stored = TRY(read_value<Stored>(value_bytes));
  MemberChange change{std::move(key.member_id), std::nullopt};
  if (stored) change.value = from_stored(*stored);
  return Record{std::move(key.group_id), std::move(change)};
}

template <class EpochChange, class Key, class Value>
Result<Record> read_epoch_record(BytesView key_bytes, std::optional<BytesView> value_bytes) {
  auto key = TRY(read_fields<Key>(key_bytes));
  const auto value = TRY(read_value<Value>(value_bytes));
  return Record{std::move(key.group_id), EpochChange{value}};
}

Result<Record> read_regex_record(BytesView key_bytes, std::optional<BytesView> value_bytes) {
  auto key = TRY(read_fields<ConsumerGroupRegularExpressionKey>(key_bytes));
  auto value = TRY(read_value<RegexResolution>(value_bytes));
  if (value) normalize(value->topics);
  return Record{std::move(key.group_id), RegexChange{std::move(key.regular_expression), std::move(value)}};
}

}  // namespace

bool Record::is_tombstone() const {
  return !std::visit(HasValue{}, change);
}

bool is_consumer_key_type(std::int16_t type) {
  return (type >= ConsumerGroupMetadataKey::kRecordId && type <= ConsumerGroupCurrentMemberAssignmentKey::kRecordId) ||
         type == ConsumerGroupRegularExpressionKey::kRecordId;
}

ByteVector encode_key(const Record& record) {
  return std::visit(KeyWriter{record.group}, record.change);
}

std::optional<ByteVector> encode_value(const Record& record) {
  if (record.is_tombstone()) return std::nullopt;
  return std::visit(ValueWriter{}, record.change);
}

Result<Record> decode_record(BytesView key, std::optional<BytesView> value) {
  const std::int16_t type = TRY(framing::read_key_type(key));
  switch (type) {
    case ConsumerGroupMetadataKey::kRecordId:
      return read_epoch_record<GroupEpochChange, ConsumerGroupMetadataKey, GroupEpoch>(key, value);
    case ConsumerGroupPartitionMetadataKey::kRecordId: {
      auto fields = TRY(read_fields<ConsumerGroupPartitionMetadataKey>(key));
      return Record{std::move(fields.group_id), LegacyTopicsChange{value.has_value()}};
    }
    case ConsumerGroupMemberMetadataKey::kRecordId:
      return read_subscription_record(key, value);
    case ConsumerGroupTargetAssignmentMetadataKey::kRecordId:
      return read_epoch_record<AssignmentEpochChange, ConsumerGroupTargetAssignmentMetadataKey, AssignmentEpoch>(key,
                                                                                                                 value);
    case ConsumerGroupTargetAssignmentMemberKey::kRecordId:
      return read_assignment_record<TargetChange, ConsumerGroupTargetAssignmentMemberKey, StoredTarget>(key, value);
    case ConsumerGroupCurrentMemberAssignmentKey::kRecordId:
      return read_assignment_record<CurrentChange, ConsumerGroupCurrentMemberAssignmentKey, StoredCurrent>(key, value);
    case ConsumerGroupRegularExpressionKey::kRecordId:
      return read_regex_record(key, value);
    default:
      return Error{Errc::unsupported, fmt::format("key type {} does not belong to a consumer group", type)};
  }
}

void normalize(std::vector<std::string>& names) {
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
}

}  // namespace cordwood::broker::groups::consumer
