#include "broker/groups/consumer/offset_rules.h"

namespace cordwood::broker::groups::consumer {

using protocol::ErrorCode;

namespace {

// The first versions that know about member epochs.
constexpr std::int16_t kOffsetCommitWithEpochs = 9;
constexpr std::int16_t kTxnOffsetCommitWithEpochs = 6;

ErrorCode wrong_epoch_error(const Member& member) {
  return member.uses_classic_protocol() ? ErrorCode::ILLEGAL_GENERATION : ErrorCode::STALE_MEMBER_EPOCH;
}

ErrorCode wrong_epoch_error(const Member& member, const Committer& committer) {
  const bool is_old_client = committer.is_transactional && committer.version < kTxnOffsetCommitWithEpochs;
  return is_old_client ? ErrorCode::ILLEGAL_GENERATION : wrong_epoch_error(member);
}

// An administrator may commit for an empty group. A producer without group metadata (before KIP-447) always may.
bool commits_without_membership(const Group& group, const Committer& committer) {
  if (committer.member_epoch < 0 && group.is_empty()) return true;
  return committer.is_transactional && committer.member_epoch == -1 && committer.member_id.empty() &&
         !committer.has_instance_id;
}

}  // namespace

ErrorCode check_offset_commit(const Group& group, const Committer& committer) {
  if (commits_without_membership(group, committer)) return ErrorCode::NONE;
  const Member* member = group.find_member(committer.member_id);
  if (member == nullptr) return ErrorCode::UNKNOWN_MEMBER_ID;
  if (!committer.is_transactional && !member->uses_classic_protocol() && committer.version < kOffsetCommitWithEpochs) {
    return ErrorCode::UNSUPPORTED_VERSION;
  }
  return committer.member_epoch > member->current.epoch ? wrong_epoch_error(*member, committer) : ErrorCode::NONE;
}

ErrorCode check_committed_partition(const Group& group, const Committer& committer, Uuid topic_id,
                                    std::int32_t partition) {
  if (commits_without_membership(group, committer)) return ErrorCode::NONE;
  const Member* member = group.find_member(committer.member_id);
  if (member == nullptr) return ErrorCode::UNKNOWN_MEMBER_ID;
  if (committer.member_epoch == member->current.epoch) return ErrorCode::NONE;
  const HeldPartition* held = find_partition(member->current.assigned, topic_id, partition);
  if (held == nullptr) held = find_partition(member->current.revoking, topic_id, partition);
  if (held != nullptr && committer.member_epoch >= held->assignment_epoch) return ErrorCode::NONE;
  return wrong_epoch_error(*member, committer);
}

ErrorCode check_offset_fetch(const Group& group, const std::optional<std::string>& member_id,
                             std::int32_t member_epoch) {
  if (!member_id && member_epoch < 0) return ErrorCode::NONE;
  const Member* member = member_id ? group.find_member(*member_id) : nullptr;
  if (member == nullptr) return ErrorCode::UNKNOWN_MEMBER_ID;
  return member_epoch == member->current.epoch ? ErrorCode::NONE : wrong_epoch_error(*member);
}

}  // namespace cordwood::broker::groups::consumer
