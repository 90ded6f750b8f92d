#include "broker/groups/offsets/deletion.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

namespace cordwood::broker::groups {

using protocol::ErrorCode;

namespace {

ErrorCode check_offset_deletion(const GroupStore& store, const std::string& id) {
  if (id.empty()) return ErrorCode::INVALID_GROUP_ID;
  if (!store.has_group(id) && !store.set_aside().contains(id)) return ErrorCode::GROUP_ID_NOT_FOUND;
  if (store.type_of(id) == GroupType::share) return ErrorCode::GROUP_ID_NOT_FOUND;
  // The members of an unserved group and their subscriptions are unknown, so any of its offsets may be in use.
  if (store.preserved().contains(id)) return ErrorCode::NON_EMPTY_GROUP;
  const Group* classic = store.find(id);
  if (classic != nullptr && classic->state() != GroupState::empty && classic->protocol_type() != "consumer") {
    return ErrorCode::NON_EMPTY_GROUP;
  }
  return ErrorCode::NONE;
}

bool is_group_subscribed_to(const GroupStore& store, const std::string& id, const std::string& topic) {
  if (const Group* classic = store.find(id)) return classic->uses_topic(topic);
  if (const streams::Group* group = store.streams_groups().find(id)) return group->is_subscribed_to(topic);
  return store.consumer_groups().find_or_blank(id).is_subscribed_to(topic);
}

// Whether a member has joined since the state was deleted, and has left state in the share coordinator again.
bool has_share_state(const GroupStore& store, const std::string& id) {
  const share::StatePartitions& partitions = store.share_groups().find_or_blank(id).state_partitions();
  return !partitions.initializing.empty() || !partitions.initialized.empty();
}

void add_group_tombstones(const GroupStore& store, const std::string& id, std::vector<StoreRecord>& records) {
  std::ranges::move(store.tombstones_of(id), std::back_inserter(records));
}

// Adds the tombstones for the offsets for which `is_expired(topic, offset)` holds. Returns whether none is left.
template <class IsExpired>
bool expire_group_offsets(const GroupStore& store, const std::string& id, IsExpired is_expired,
                          std::vector<StoreRecord>& records) {
  if (store.preserved().contains(id)) return false;
  bool keeps_offsets = !store.offsets().pending_of_group(id).empty();
  for (const auto& [partition, offset] : store.offsets().of_group(id)) {
    if (is_expired(partition.topic, offset) && !store.offsets().is_pending(id, partition)) {
      records.emplace_back(OffsetRecord{id, partition, std::nullopt});
    } else {
      keeps_offsets = true;
    }
  }
  return !keeps_offsets;
}

// The keys of offsets. A partition may have a committed offset and several pending ones, but takes one tombstone.
using OffsetKeys = std::set<std::pair<std::string, TopicPartition>>;

std::vector<StoreRecord> tombstones_of_offsets(const OffsetKeys& keys) {
  std::vector<StoreRecord> records;
  for (const auto& [id, partition] : keys) records.emplace_back(OffsetRecord{id, partition, std::nullopt});
  return records;
}

}  // namespace

OffsetDeletion decide_offset_deletion(const GroupStore& store, const protocol::OffsetDeleteRequest& request,
                                      const TopicFilter& may_use_topic, const metadata::Image& image) {
  const std::string& id = request.group_id;
  OffsetDeletion deletion;
  deletion.response.error_code = check_offset_deletion(store, id);
  if (deletion.response.error_code != ErrorCode::NONE) return deletion;
  for (const auto& topic : request.topics) {
    auto& topic_result = deletion.response.topics.emplace_back();
    topic_result.name = topic.name;
    const auto known = image.topic(topic.name);
    const bool is_authorized = is_allowed(may_use_topic, topic.name);
    const bool is_subscribed = is_group_subscribed_to(store, id, topic.name);
    for (const auto& partition : topic.partitions) {
      auto& result = topic_result.partitions.emplace_back();
      result.partition_index = partition.partition_index;
      const TopicPartition name{topic.name, PartitionId{partition.partition_index}};
      if (!is_authorized) {
        result.error_code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
      } else if (!known || !known->partitions.contains(name.partition)) {
        result.error_code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
      } else if (is_subscribed) {
        result.error_code = ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC;
      } else if (store.offsets().find(id, name) != nullptr || store.offsets().is_pending(id, name)) {
        deletion.records.emplace_back(OffsetRecord{id, name, std::nullopt});
      }
    }
  }
  return deletion;
}

GroupDeletion decide_group_deletion(const GroupStore& store, const std::string& id) {
  // Deleting only the offsets of an unserved group would leave Kafka with a group that has lost its position.
  if (store.preserved().contains(id)) return {ErrorCode::NON_EMPTY_GROUP, {}};
  if (!store.has_group(id)) return {ErrorCode::GROUP_ID_NOT_FOUND, {}};
  if (store.has_members(id) || has_share_state(store, id)) return {ErrorCode::NON_EMPTY_GROUP, {}};
  GroupDeletion deletion;
  for (const TopicPartition& partition : store.partitions_with_offsets(id)) {
    deletion.records.emplace_back(OffsetRecord{id, partition, std::nullopt});
  }
  add_group_tombstones(store, id, deletion.records);
  return deletion;
}

bool is_outdated(const CommittedOffset& offset, const metadata::TopicState* current) {
  return offset.topic_id != Uuid() && (current == nullptr || current->id != offset.topic_id);
}

std::vector<StoreRecord> decide_topic_deletion(const GroupStore& store, const std::set<std::string>& topics,
                                               const metadata::Image& image) {
  OffsetKeys keys;
  for (const std::string& topic : topics) {
    const auto successor = image.topic(topic);
    store.offsets().visit_topic(topic, [&](const auto& group, const auto& partition, const CommittedOffset& offset) {
      if (!successor || successor->id != offset.topic_id) keys.emplace(group, partition);
    });
  }
  return tombstones_of_offsets(keys);
}

std::vector<StoreRecord> decide_missed_topic_deletions(const GroupStore& store, const DeletedTopics& deleted,
                                                       const metadata::Image& image) {
  OffsetKeys keys;
  for (const auto& [topic, groups] : store.offsets().groups_by_topic().all()) {
    const auto current = image.topic(topic);
    const std::optional<Uuid> deleted_id = deleted.find(topic);
    store.offsets().visit_topic(topic, [&](const auto& group, const auto& partition, const CommittedOffset& offset) {
      const bool was_seen_deleted = deleted_id && (offset.topic_id == Uuid() || *deleted_id == offset.topic_id);
      if (current ? is_outdated(offset, current.get()) : was_seen_deleted) keys.emplace(group, partition);
    });
  }
  return tombstones_of_offsets(keys);
}

std::vector<StoreRecord> decide_expiry(const GroupStore& store, TimestampMs now, DurationMs retention) {
  // Stored times come from a file and may be anything, so nothing is calculated with them.
  const TimestampMs cutoff = now - retention;
  std::vector<StoreRecord> records;
  for (const auto& entry : store.groups()) {
    const Group& group = entry.second;
    const bool is_empty = group.state() == GroupState::empty;
    const bool has_stable_consumers = group.state() == GroupState::stable && group.protocol_type() == "consumer";
    if (!is_empty && !has_stable_consumers) continue;
    const auto is_expired = [&](const std::string& topic, const CommittedOffset& offset) {
      if (group.uses_topic(topic)) return false;
      if (offset.expires_at) return *offset.expires_at <= now;
      if (is_empty && !group.protocol_type().empty()) {
        return std::max(group.state_since(), offset.committed_at) <= cutoff;
      }
      return offset.committed_at <= cutoff;
    };
    if (expire_group_offsets(store, group.id(), is_expired, records) && is_empty && group.pending_members().empty()) {
      add_group_tombstones(store, group.id(), records);
    }
  }
  const auto expire_in = [&](const auto& table) {
    for (const auto& entry : table.groups()) {
      const auto is_expired = [&](const std::string& topic, const CommittedOffset& offset) {
        if (entry.second.is_subscribed_to(topic)) return false;
        return offset.expires_at ? *offset.expires_at <= now : offset.committed_at <= cutoff;
      };
      if (expire_group_offsets(store, entry.first, is_expired, records) && entry.second.is_empty()) {
        add_group_tombstones(store, entry.first, records);
      }
    }
  };
  expire_in(store.consumer_groups());
  expire_in(store.streams_groups());
  return records;
}

}  // namespace cordwood::broker::groups
