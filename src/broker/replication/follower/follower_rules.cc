#include "broker/replication/follower/follower_rules.h"

#include <fmt/format.h>

#include <algorithm>

namespace cordwood::broker {

std::int16_t replica_fetch_version(std::int16_t metadata_version) {
  if (metadata_version >= 27) return 18;  // 4.1-IV1
  if (metadata_version >= 21) return 17;  // 3.9-IV0
  if (metadata_version >= 19) return 16;  // 3.7-IV4
  if (metadata_version >= 10) return 15;  // 3.5-IV1
  if (metadata_version >= 9) return 14;   // 3.5-IV0
  return 13;
}

std::int16_t replica_list_offsets_version(std::int16_t metadata_version) {
  if (metadata_version >= 29) return 11;  // 4.2-IV1
  if (metadata_version >= 25) return 10;  // 4.0-IV3
  if (metadata_version >= 21) return 9;   // 3.9-IV0
  if (metadata_version >= 9) return 8;    // 3.5-IV0
  return 7;
}

Offset truncation_offset(const storage::EpochEndOffset& leader, const storage::EpochEndOffset& local, Offset log_end) {
  // Beyond either end, one log has a later epoch than `leader.epoch` and the other has not, or they have different
  // ones.
  const Offset local_end = local.end_offset < Offset{0} ? log_end : local.end_offset;
  return std::min({leader.end_offset, local_end, log_end});
}

CheckedRecords check_fetched_records(BytesView records, const LogBounds& local, LeaderEpoch fetch_epoch) {
  CheckedRecords checked{.accepted = storage::split_replicated_batches(records)};
  storage::ReplicatedBatches& accepted = checked.accepted;
  const auto too_new = std::ranges::find_if(accepted.batches, [&](const storage::BatchToAppend& batch) {
    return batch.info.leader_epoch > fetch_epoch.value;
  });
  if (too_new != accepted.batches.end()) {
    accepted.keep_first(static_cast<std::size_t>(too_new - accepted.batches.begin()));
  } else if (!accepted.is_valid) {
    checked.corruption = accepted.error ? accepted.error->what : "the offsets of the batches do not ascend";
  }
  if (accepted.batches.empty()) return checked;

  const storage::BatchInfo first = accepted.batches.front().info;
  if (first.base_offset >= local.end) return checked;
  if (local.start == local.end && first.last_offset >= local.end) {
    checked.restart_at = first.base_offset;
  } else {
    checked.corruption = fmt::format("the batch with offsets {} to {} overlaps the local log, which ends at {}",
                                     first.base_offset, first.last_offset, local.end);
    accepted.keep_first(0);
  }
  return checked;
}

OutOfRangeAction resolve_out_of_range(Offset log_end, const LogBounds& leader) {
  if (leader.end < log_end) return OutOfRangeAction::truncate_to_leader_end;
  return leader.start > log_end ? OutOfRangeAction::restart_at_leader_start : OutOfRangeAction::retry;
}

bool is_metadata_race(protocol::ErrorCode error) {
  using enum protocol::ErrorCode;
  return error == UNKNOWN_TOPIC_OR_PARTITION || error == NOT_LEADER_OR_FOLLOWER || error == UNKNOWN_LEADER_EPOCH ||
         error == UNKNOWN_TOPIC_ID || error == INCONSISTENT_TOPIC_ID;
}

DurationMs quick_retry_delay(int failures, DurationMs limit) {
  constexpr std::int64_t kFirstDelayMs = 5;
  return std::min(DurationMs{kFirstDelayMs << std::clamp(failures - 1, 0, 30)}, limit);
}

}  // namespace cordwood::broker
