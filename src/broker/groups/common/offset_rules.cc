#include "broker/groups/common/offset_rules.h"

namespace cordwood::broker::groups {

using consumer::Committer;
using protocol::ErrorCode;

namespace {

bool is_classic_member(const consumer::Member& member) {
  return member.uses_classic_protocol();
}

bool is_classic_member(const streams::Member& /*member*/) {
  return false;
}

bool knows_member_epochs(const Committer& committer) {
  constexpr std::int16_t kFirstOffsetCommitVersion = 9;
  constexpr std::int16_t kFirstTxnOffsetCommitVersion = 6;
  return committer.version >= (committer.is_transactional ? kFirstTxnOffsetCommitVersion : kFirstOffsetCommitVersion);
}

ErrorCode wrong_epoch_error(const auto& member, bool is_old_client) {
  return is_old_client || is_classic_member(member) ? ErrorCode::ILLEGAL_GENERATION : ErrorCode::STALE_MEMBER_EPOCH;
}

// An administrator may commit for an empty group. A producer without group metadata (before KIP-447) always may.
bool commits_without_membership(const auto& group, const Committer& committer) {
  if (committer.member_epoch < 0 && group.is_empty()) return true;
  return committer.is_transactional && committer.member_epoch == -1 && committer.member_id.empty() &&
         !committer.has_instance_id;
}

ErrorCode check_committing_member(const auto& group, const Committer& committer) {
  if (commits_without_membership(group, committer)) return ErrorCode::NONE;
  const auto* member = group.find_member(committer.member_id);
  if (member == nullptr) return ErrorCode::UNKNOWN_MEMBER_ID;
  const bool is_old = !knows_member_epochs(committer);
  if (is_old && !committer.is_transactional && !is_classic_member(*member)) return ErrorCode::UNSUPPORTED_VERSION;
  return committer.member_epoch > member->current.epoch ? wrong_epoch_error(*member, is_old) : ErrorCode::NONE;
}

// `held_since(current assignment)` points to the epoch at which the member received the partition, or is null.
ErrorCode check_partition_holder(const auto& group, const Committer& committer, const auto& held_since) {
  if (commits_without_membership(group, committer)) return ErrorCode::NONE;
  const auto* member = group.find_member(committer.member_id);
  if (member == nullptr) return ErrorCode::UNKNOWN_MEMBER_ID;
  if (committer.member_epoch == member->current.epoch) return ErrorCode::NONE;
  const std::int32_t* epoch = held_since(member->current);
  if (epoch != nullptr && committer.member_epoch >= *epoch) return ErrorCode::NONE;
  return wrong_epoch_error(*member, committer.is_transactional && !knows_member_epochs(committer));
}

ErrorCode check_fetching_member(const auto& group, const std::optional<std::string>& member_id, std::int32_t epoch) {
  if (!member_id && epoch < 0) return ErrorCode::NONE;
  const auto* member = member_id ? group.find_member(*member_id) : nullptr;
  if (member == nullptr) return ErrorCode::UNKNOWN_MEMBER_ID;
  return epoch == member->current.epoch ? ErrorCode::NONE : wrong_epoch_error(*member, /*is_old_client=*/false);
}

}  // namespace

ErrorCode consumer::check_offset_commit(const Group& group, const Committer& committer) {
  return check_committing_member(group, committer);
}

ErrorCode streams::check_offset_commit(const Group& group, const Committer& committer) {
  return check_committing_member(group, committer);
}

ErrorCode consumer::check_committed_partition(const Group& group, const Committer& committer, Uuid topic_id,
                                              std::int32_t partition) {
  return check_partition_holder(group, committer, [&](const CurrentAssignment& current) {
    const HeldPartition* held = find_partition(current.assigned, topic_id, partition);
    if (held == nullptr) held = find_partition(current.revoking, topic_id, partition);
    return held != nullptr ? &held->assignment_epoch : nullptr;
  });
}

ErrorCode streams::check_committed_partition(const Group& group, const Committer& committer, std::string_view topic,
                                             std::int32_t partition) {
  return check_partition_holder(group, committer, [&](const CurrentAssignment& current) {
    const Subtopology* reader = group.topology() != nullptr ? group.topology()->reader_of(topic) : nullptr;
    return reader != nullptr ? current.assignment_epochs.find({reader->subtopology_id, partition}) : nullptr;
  });
}

ErrorCode consumer::check_offset_fetch(const Group& group, const std::optional<std::string>& member_id,
                                       std::int32_t member_epoch) {
  return check_fetching_member(group, member_id, member_epoch);
}

ErrorCode streams::check_offset_fetch(const Group& group, const std::optional<std::string>& member_id,
                                      std::int32_t member_epoch) {
  return check_fetching_member(group, member_id, member_epoch);
}

}  // namespace cordwood::broker::groups
