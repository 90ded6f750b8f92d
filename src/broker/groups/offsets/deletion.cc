#include "broker/groups/offsets/deletion.h"

#include <algorithm>
#include <optional>

#include "broker/groups/group_store.h"

namespace cordwood::broker::groups {

using protocol::ErrorCode;

namespace {

ErrorCode check_offset_deletion(const GroupStore& store, const std::string& id) {
  const Group* group = store.find(id);
  if (group == nullptr) return ErrorCode::GROUP_ID_NOT_FOUND;
  // The members of an unserved group and their subscriptions are unknown, so any of its offsets may be in use.
  if (store.preserved().unserved_type(id)) return ErrorCode::NON_EMPTY_GROUP;
  if (group->state() != GroupState::empty && group->protocol_type() != "consumer") return ErrorCode::NON_EMPTY_GROUP;
  return ErrorCode::NONE;
}

// Returns the topics that members subscribe to, or nothing if the group is empty or they cannot be determined.
std::optional<std::set<std::string>> topics_in_use(const Group& group) {
  if (group.state() == GroupState::empty) return std::nullopt;
  return group.subscribed_topics();
}

}  // namespace

OffsetDeletion decide_offset_deletion(const GroupStore& store, const protocol::OffsetDeleteRequest& request,
                                      const metadata::Image& image) {
  const std::string& id = request.group_id;
  OffsetDeletion deletion;
  deletion.response.error_code = check_offset_deletion(store, id);
  if (deletion.response.error_code != ErrorCode::NONE) return deletion;
  const auto subscribed = topics_in_use(*store.find(id));
  for (const auto& topic : request.topics) {
    auto& topic_result = deletion.response.topics.emplace_back();
    topic_result.name = topic.name;
    const auto known = image.topic(topic.name);
    for (const auto& partition : topic.partitions) {
      auto& result = topic_result.partitions.emplace_back();
      result.partition_index = partition.partition_index;
      const TopicPartition name{topic.name, PartitionId{partition.partition_index}};
      if (!known || !known->partitions.contains(name.partition)) {
        result.error_code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
      } else if (subscribed && subscribed->contains(topic.name)) {
        result.error_code = ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC;
      } else if (store.offsets().find(id, name) != nullptr || store.preserved().is_undecided(id, name)) {
        deletion.records.emplace_back(OffsetRecord{id, name, std::nullopt});
      }
    }
  }
  return deletion;
}

GroupDeletion decide_group_deletion(const GroupStore& store, const std::string& id) {
  // Deleting only the offsets of an unserved group would leave Kafka with a group that has lost its position.
  if (store.preserved().unserved_type(id)) return {ErrorCode::NON_EMPTY_GROUP, {}};
  const Group* group = store.find(id);
  if (id.empty() || group == nullptr) return {ErrorCode::GROUP_ID_NOT_FOUND, {}};
  if (group->state() != GroupState::empty) return {ErrorCode::NON_EMPTY_GROUP, {}};
  GroupDeletion deletion;
  for (const TopicPartition& partition : store.partitions_with_offsets(id)) {
    deletion.records.emplace_back(OffsetRecord{id, partition, std::nullopt});
  }
  deletion.records.emplace_back(GroupRecordOf{id, std::nullopt});
  return deletion;
}

std::vector<GroupRecord> decide_topic_deletion(const GroupStore& store, const std::set<std::string>& topics) {
  std::vector<GroupRecord> records;
  for (const auto& [id, group] : store.groups()) {
    for (const TopicPartition& partition : store.partitions_with_offsets(id)) {
      if (topics.contains(partition.topic)) records.emplace_back(OffsetRecord{id, partition, std::nullopt});
    }
  }
  return records;
}

std::vector<GroupRecord> decide_expiry(const GroupStore& store, TimestampMs now, DurationMs retention) {
  std::vector<GroupRecord> records;
  for (const auto& [id, group] : store.groups()) {
    if (!store.preserved().may_expire(id)) continue;
    const bool is_empty = group.state() == GroupState::empty;
    const auto subscribed = topics_in_use(group);
    bool keeps_offsets = false;
    for (const auto& [partition, offset] : store.offsets().of_group(id)) {
      bool expired = false;
      if (offset.expires_at) {
        expired = *offset.expires_at <= now;
      } else if (is_empty && !group.protocol_type().empty()) {
        expired = now - std::max(group.state_since(), offset.committed_at) >= retention;
      } else if (is_empty || (subscribed && !subscribed->contains(partition.topic))) {
        expired = now - offset.committed_at >= retention;
      }
      if (expired) {
        records.emplace_back(OffsetRecord{id, partition, std::nullopt});
      } else {
        keeps_offsets = true;
      }
    }
    if (is_empty && !keeps_offsets && group.pending_members().empty()) {
      records.emplace_back(GroupRecordOf{id, std::nullopt});
    }
  }
  return records;
}

}  // namespace cordwood::broker::groups
