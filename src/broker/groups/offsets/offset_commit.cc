#include "broker/groups/offsets/offset_commit.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "broker/groups/common/offset_rules.h"
#include "broker/groups/group_store.h"

namespace cordwood::broker::groups {

using protocol::ErrorCode;

namespace {

// Kafka compares offset.metadata.max.bytes with the length of a Java string, which counts UTF-16 code units.
bool is_metadata_too_large(const std::optional<std::string>& metadata, std::int32_t max_size) {
  if (!metadata || std::cmp_less_equal(metadata->size(), max_size)) return false;
  std::int64_t units = 0;
  for (const char c : *metadata) {
    const auto byte = static_cast<unsigned char>(c);
    if ((byte & 0xC0) != 0x80) units += byte >= 0xF0 ? 2 : 1;
  }
  // No code unit takes more than three bytes, unless the text is malformed.
  return std::max(units, std::ssize(*metadata) / 3) > max_size;
}

// Kafka's request handler responds for these partitions itself, without asking the group.
bool is_invalid_partition(ErrorCode error) {
  return error != ErrorCode::NONE && error != ErrorCode::OFFSET_METADATA_TOO_LARGE;
}

// As in Kafka, invalid partitions and their topics come first in the response.
template <class Response>
void move_invalid_partitions_first(Response& response) {
  const auto is_invalid = [](const auto& partition) { return is_invalid_partition(partition.error_code); };
  for (auto& topic : response.topics)
    std::stable_partition(topic.partitions.begin(), topic.partitions.end(), is_invalid);
  std::stable_partition(response.topics.begin(), response.topics.end(),
                        [&](const auto& topic) { return std::ranges::any_of(topic.partitions, is_invalid); });
}

ErrorCode check_committed_topic(const metadata::TopicState* known, bool by_id, const std::string& name,
                                const Caller& caller) {
  if (by_id && known == nullptr) return ErrorCode::UNKNOWN_TOPIC_ID;
  if (!is_allowed(caller.may_use_topic, by_id ? known->name : name)) return ErrorCode::TOPIC_AUTHORIZATION_FAILED;
  return known == nullptr ? ErrorCode::UNKNOWN_TOPIC_OR_PARTITION : ErrorCode::NONE;
}

template <class Response, class Request>
CommitDecision<Response> decide_commit(const Request& request, const Caller& caller, const metadata::Image& image,
                                       std::int32_t max_metadata_size, const OffsetCommitValue& common) {
  constexpr bool kIsTransactional = std::is_same_v<Request, protocol::TxnOffsetCommitRequest>;
  const bool by_id = caller.version >= (kIsTransactional ? 6 : 10);
  CommitDecision<Response> decision;
  std::vector<OffsetRecord> records;
  bool has_valid = false;
  bool has_invalid = false;
  for (const auto& topic : request.topics) {
    auto& topic_result = decision.response.topics.emplace_back();
    topic_result.name = topic.name;
    topic_result.topic_id = topic.topic_id;
    topic_result.partitions.reserve(topic.partitions.size());
    if (records.empty()) records.reserve(topic.partitions.size());
    const auto known = by_id ? image.topic(topic.topic_id) : image.topic(topic.name);
    const ErrorCode topic_error = check_committed_topic(known.get(), by_id, topic.name, caller);
    for (const auto& partition : topic.partitions) {
      auto& result = topic_result.partitions.emplace_back();
      result.partition_index = partition.partition_index;
      const PartitionId id{partition.partition_index};
      if (topic_error != ErrorCode::NONE) {
        result.error_code = topic_error;
      } else if (!known->partitions.contains(id)) {
        result.error_code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
      } else if (is_metadata_too_large(partition.committed_metadata, max_metadata_size)) {
        result.error_code = ErrorCode::OFFSET_METADATA_TOO_LARGE;
      } else {
        OffsetCommitValue value = common;
        value.offset = partition.committed_offset;
        value.leader_epoch = partition.committed_leader_epoch;
        value.metadata = partition.committed_metadata.value_or("");
        value.topic_id = known->id;
        records.push_back({request.group_id, {known->name, id}, std::move(value)});
      }
      (is_invalid_partition(result.error_code) ? has_invalid : has_valid) = true;
    }
  }
  if (has_invalid) move_invalid_partitions_first(decision.response);
  if (!has_valid) return decision;
  decision.commit = OffsetCommit{.group_id = request.group_id,
                                 .member_id = request.member_id,
                                 .instance_id = request.group_instance_id,
                                 .generation = request.generation_id_or_member_epoch,
                                 .version = caller.version,
                                 .is_transactional = kIsTransactional,
                                 .metadata_version = image.metadata_version(),
                                 .records = std::move(records)};
  return decision;
}

// Kafka checks in this order: the member, the generation, the state.
ErrorCode check_classic_committer(const Group& group, const OffsetCommit& commit) {
  // An administrator, or a consumer that assigns its own partitions.
  if (commit.generation < 0 && group.state() == GroupState::empty) return ErrorCode::NONE;
  if (commit.generation < 0 && commit.member_id.empty() && !commit.instance_id) {
    // Before KIP-447, a transactional producer did not know the member that it commits for.
    return commit.is_transactional ? ErrorCode::NONE : ErrorCode::UNKNOWN_MEMBER_ID;
  }
  const ErrorCode error = group.validate_member(commit.member_id, commit.instance_id);
  if (error != ErrorCode::NONE) return error;
  if (commit.generation != group.generation()) return ErrorCode::ILLEGAL_GENERATION;
  const bool awaits_assignment = group.state() == GroupState::completing_rebalance;
  return awaits_assignment && !commit.is_transactional ? ErrorCode::REBALANCE_IN_PROGRESS : ErrorCode::NONE;
}

// `topic_of(record)` is the topic as the type of group knows it, by id or by name.
ErrorCode check_member_commit(const auto& group, const OffsetCommit& commit, const auto& topic_of) {
  const consumer::Committer committer{commit.member_id, commit.generation, commit.instance_id.has_value(),
                                      commit.is_transactional, commit.version};
  ErrorCode error = check_offset_commit(group, committer);
  for (const OffsetRecord& record : commit.records) {
    if (error != ErrorCode::NONE) break;
    error = check_committed_partition(group, committer, topic_of(record), record.partition.partition.value);
  }
  return error;
}

}  // namespace

CommitDecision<protocol::OffsetCommitResponse> decide_committed_partitions(const protocol::OffsetCommitRequest& request,
                                                                           const Caller& caller,
                                                                           const metadata::Image& image,
                                                                           std::int32_t max_metadata_size,
                                                                           TimestampMs now) {
  OffsetCommitValue common{.commit_timestamp = now.value};
  if (request.retention_time_ms >= 0) {
    common.expire_timestamp = now.value + std::min(request.retention_time_ms, INT64_MAX - now.value);
  }
  return decide_commit<protocol::OffsetCommitResponse>(request, caller, image, max_metadata_size, common);
}

CommitDecision<protocol::TxnOffsetCommitResponse> decide_committed_partitions(
    const protocol::TxnOffsetCommitRequest& request, const Caller& caller, const metadata::Image& image,
    std::int32_t max_metadata_size, TimestampMs now) {
  return decide_commit<protocol::TxnOffsetCommitResponse>(request, caller, image, max_metadata_size,
                                                          {.commit_timestamp = now.value});
}

ErrorCode check_committer(const GroupStore& store, const OffsetCommit& commit) {
  if (const Group* group = store.find(commit.group_id)) return check_classic_committer(*group, commit);
  if (const consumer::Group* group = store.consumer_groups().find(commit.group_id)) {
    return check_member_commit(*group, commit, [](const OffsetRecord& record) { return record.value->topic_id; });
  }
  if (const streams::Group* group = store.streams_groups().find(commit.group_id)) {
    return check_member_commit(*group, commit,
                               [](const OffsetRecord& record) -> auto& { return record.partition.topic; });
  }
  // As in Kafka, a share group has no committed offsets.
  if (store.share_groups().find(commit.group_id) != nullptr) return ErrorCode::GROUP_ID_NOT_FOUND;
  if (commit.generation < 0) return ErrorCode::NONE;
  const bool knows_group_id_not_found = commit.version >= (commit.is_transactional ? 6 : 9);
  return knows_group_id_not_found ? ErrorCode::GROUP_ID_NOT_FOUND : ErrorCode::ILLEGAL_GENERATION;
}

}  // namespace cordwood::broker::groups
