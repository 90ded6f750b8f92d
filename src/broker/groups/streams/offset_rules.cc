#include "broker/groups/streams/offset_rules.h"

namespace cordwood::broker::groups::streams {

using protocol::ErrorCode;

namespace {

bool knows_member_epochs(const Committer& committer) {
  constexpr std::int16_t kFirstOffsetCommitVersion = 9;
  constexpr std::int16_t kFirstTxnOffsetCommitVersion = 6;
  return committer.version >= (committer.is_transactional ? kFirstTxnOffsetCommitVersion : kFirstOffsetCommitVersion);
}

ErrorCode stale_epoch_error(const Committer& committer) {
  return knows_member_epochs(committer) ? ErrorCode::STALE_MEMBER_EPOCH : ErrorCode::ILLEGAL_GENERATION;
}

// An administrator may commit for an empty group. A producer without group metadata (before KIP-447) always may.
bool needs_no_membership(const Group& group, const Committer& committer) {
  if (committer.member_epoch < 0 && group.is_empty()) return true;
  return committer.is_transactional && committer.member_epoch == -1 && committer.member_id.empty() &&
         !committer.has_instance_id;
}

}  // namespace

ErrorCode check_offset_commit(const Group& group, const Committer& committer) {
  if (needs_no_membership(group, committer)) return ErrorCode::NONE;
  const Member* member = group.find_member(committer.member_id);
  if (member == nullptr) return ErrorCode::UNKNOWN_MEMBER_ID;
  if (!committer.is_transactional && !knows_member_epochs(committer)) return ErrorCode::UNSUPPORTED_VERSION;
  return committer.member_epoch > member->current.epoch ? stale_epoch_error(committer) : ErrorCode::NONE;
}

ErrorCode check_committed_partition(const Group& group, const Committer& committer, std::string_view topic,
                                    std::int32_t partition) {
  if (needs_no_membership(group, committer)) return ErrorCode::NONE;
  const Member* member = group.find_member(committer.member_id);
  if (member == nullptr) return ErrorCode::UNKNOWN_MEMBER_ID;
  if (committer.member_epoch == member->current.epoch) return ErrorCode::NONE;
  const Subtopology* reader = group.topology() != nullptr ? group.topology()->reader_of(topic) : nullptr;
  if (reader == nullptr) return stale_epoch_error(committer);
  const std::int32_t* held_since = member->current.assignment_epochs.find({reader->subtopology_id, partition});
  return held_since != nullptr && committer.member_epoch >= *held_since ? ErrorCode::NONE
                                                                        : stale_epoch_error(committer);
}

ErrorCode check_offset_fetch(const Group& group, const std::optional<std::string>& member_id,
                             std::int32_t member_epoch) {
  if (!member_id && member_epoch < 0) return ErrorCode::NONE;
  const Member* member = member_id ? group.find_member(*member_id) : nullptr;
  if (member == nullptr) return ErrorCode::UNKNOWN_MEMBER_ID;
  return member_epoch == member->current.epoch ? ErrorCode::NONE : ErrorCode::STALE_MEMBER_EPOCH;
}

}  // namespace cordwood::broker::groups::streams
