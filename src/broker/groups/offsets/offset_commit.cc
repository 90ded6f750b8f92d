#include "broker/groups/offsets/offset_commit.h"

#include <utility>

#include "broker/groups/group_store.h"

namespace cordwood::broker::groups {

using protocol::ErrorCode;

CommitDecision decide_committed_partitions(const protocol::OffsetCommitRequest& request, std::int16_t version,
                                           const metadata::Image& image, std::int32_t max_metadata_bytes,
                                           TimestampMs now) {
  const bool by_id = version >= 10;
  CommitDecision decision;
  for (const auto& topic : request.topics) {
    auto& topic_result = decision.response.topics.emplace_back();
    topic_result.name = topic.name;
    topic_result.topic_id = topic.topic_id;
    const auto known = by_id ? image.topic(topic.topic_id) : image.topic(topic.name);
    for (const auto& partition : topic.partitions) {
      auto& result = topic_result.partitions.emplace_back();
      result.partition_index = partition.partition_index;
      const PartitionId id{partition.partition_index};
      if (!known) {
        result.error_code = by_id ? ErrorCode::UNKNOWN_TOPIC_ID : ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
      } else if (!known->partitions.contains(id)) {
        result.error_code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
      } else if (partition.committed_metadata &&
                 std::cmp_greater(partition.committed_metadata->size(), max_metadata_bytes)) {
        result.error_code = ErrorCode::OFFSET_METADATA_TOO_LARGE;
      } else {
        OffsetCommitValue value;
        value.offset = partition.committed_offset;
        value.leader_epoch = partition.committed_leader_epoch;
        value.metadata = partition.committed_metadata.value_or("");
        value.commit_timestamp = now.value;
        if (request.retention_time_ms >= 0) value.expire_timestamp = now.value + request.retention_time_ms;
        value.topic_id = known->id;
        decision.records.emplace_back(OffsetRecord{request.group_id, {known->name, id}, std::move(value)});
      }
    }
  }
  return decision;
}

// Kafka checks in this order: the group, the member, the generation, the state.
ErrorCode check_committer(const GroupStore& store, const protocol::OffsetCommitRequest& request, std::int16_t version) {
  // As in Kafka, a share group has no committed offsets.
  if (store.preserved().unserved_type(request.group_id) == UnservedType::share) return ErrorCode::GROUP_ID_NOT_FOUND;
  const std::int32_t generation = request.generation_id_or_member_epoch;
  const Group* group = store.find(request.group_id);
  if (group == nullptr) {
    if (generation < 0) return ErrorCode::NONE;
    return version >= 9 ? ErrorCode::GROUP_ID_NOT_FOUND : ErrorCode::ILLEGAL_GENERATION;
  }
  // An administrator, or a consumer that assigns its own partitions.
  if (generation < 0 && group->state() == GroupState::empty) return ErrorCode::NONE;
  if (generation < 0 && request.member_id.empty() && !request.group_instance_id) return ErrorCode::UNKNOWN_MEMBER_ID;
  const ErrorCode error = group->validate_member(request.member_id, request.group_instance_id);
  if (error != ErrorCode::NONE) return error;
  if (generation != group->generation()) return ErrorCode::ILLEGAL_GENERATION;
  return group->state() == GroupState::completing_rebalance ? ErrorCode::REBALANCE_IN_PROGRESS : ErrorCode::NONE;
}

void fail_all_partitions(protocol::OffsetCommitResponse& response, ErrorCode error) {
  for (auto& topic : response.topics) {
    for (auto& partition : topic.partitions) partition.error_code = error;
  }
}

void fail_accepted_partitions(protocol::OffsetCommitResponse& response, ErrorCode error) {
  for (auto& topic : response.topics) {
    for (auto& partition : topic.partitions) {
      if (partition.error_code == ErrorCode::NONE) partition.error_code = error;
    }
  }
}

}  // namespace cordwood::broker::groups
