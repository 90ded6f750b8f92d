#include "broker/tiering/followers/local_log_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <string>
#include <utility>

#include "storage/health/log_integrity.h"
#include "storage/log/write/append_batches.h"
#include "storage/manager/maintenance/log_scrubber.h"
#include "storage/segment/segment.h"

namespace cordwood::broker::tiering {
namespace {

// The last offset that is known to be corrupt or missing locally, among those that have been uploaded.
std::optional<Offset> last_corrupt_uploaded(const storage::PartitionLog& log, const storage::ScrubStatus& scrubbed) {
  const std::optional<Offset> highest_remote = log.tiering().highest_remote_offset();
  if (!highest_remote) return std::nullopt;
  std::set<Offset> corrupt;
  if (const auto found = scrubbed.corrupt_offsets.find(log.partition()); found != scrubbed.corrupt_offsets.end()) {
    corrupt = found->second;
  }
  const std::shared_ptr<const storage::SegmentList> segments = log.segment_list();
  for (const auto& segment : *segments) {
    if (segment->is_missing()) corrupt.insert(segment->base_offset());
  }
  const auto after = corrupt.upper_bound(*highest_remote);
  return after == corrupt.begin() ? std::nullopt : std::optional(*std::prev(after));
}

}  // namespace

LocalLogCheck::LocalLogCheck(storage::LogManager& logs, const RemoteTier& tier, OpenRemote open_remote, Logger& logger)
    : logs_(logs), tier_(tier), open_remote_(std::move(open_remote)), logger_(logger) {}

void LocalLogCheck::run() {
  const storage::ScrubStatus scrubbed = logs_.scrubber().status();
  for (const std::shared_ptr<storage::PartitionLog>& log : logs_.all()) {
    const std::optional<Uuid> topic_id = log->tiering().is_tiered() ? log->topic_id() : std::nullopt;
    if (!topic_id) continue;
    const remote_log::TopicIdPartition partition{*topic_id, log->partition()};
    check_head(*log, partition);
    restore_producers(*log, partition);
    if (log->integrity().is_watched()) continue;
    if (const auto corrupt = last_corrupt_uploaded(*log, scrubbed)) drop_corrupt_segment(*log, partition, *corrupt);
  }
}

void LocalLogCheck::check_head(storage::PartitionLog& log, const remote_log::TopicIdPartition& partition) {
  const Offset local_start = log.tiering().local_start_offset();
  const remote_log::LogHistory history(log.epochs(), local_start);
  if (!log.integrity().is_watched() || history.epochs().empty()) return;
  const Result<Offset> missing =
      tier_.copied_end(partition, history, std::max(log.log_start_offset(), history.epochs().front().start_offset));
  if (!missing) return;
  if (*missing >= local_start || *missing < log.log_start_offset()) {
    gaps_.erase(partition);
    return;
  }
  // A follower may learn of a deletion from the catalog before it learns the new log start, so a gap must last.
  const auto [known, is_new] = gaps_.try_emplace(partition, Gap{*missing});
  if (is_new || known->second.offset != *missing) {
    known->second = {*missing};
  } else if (!std::exchange(known->second.is_reported, true)) {
    log.integrity().report_corruption(
        *missing, fmt::format("offset {} is neither in a local segment nor in a remote one", *missing));
  }
}

void LocalLogCheck::restore_producers(storage::PartitionLog& log, const remote_log::TopicIdPartition& partition) {
  storage::LogTiering& tiering = log.tiering();
  const Result<void> known = tiering.require_remote_producers();
  if (known || known.error().code != Errc::locked || tiering.lacks_remote_epochs()) return;
  const Offset local_start = tiering.local_start_offset();
  const LeaderEpoch epoch = tiering.epoch_of(local_start - OffsetDelta{1}).value_or(LeaderEpoch{-1});
  const Result<RemoteStart> start = open_remote_(partition)->start_at(local_start, epoch, log.log_start_offset());
  // If the catalog has no such segment, waiting would only stop the uploads for good.
  const bool is_settled = start || start.error().code == Errc::out_of_range;
  const Result<void> restored =
      is_settled ? tiering.restore_remote_producers(start ? &start->prefix : nullptr) : Result<void>(start.error());
  const std::string name = partition.name.to_string();
  if (restored) {
    failed_restores_.erase(partition);
    logger_.warn("{}: the producer snapshot at offset {} was lost, and {}", name, local_start,
                 start ? "was restored from remote storage" : "no remote segment has it");
  } else if (restored.error().code != Errc::closed && restored.error().code != Errc::locked &&
             failed_restores_.insert(partition).second) {
    logger_.error(
        "{}: the producer snapshot at offset {} is lost. Uploads and read_committed fetches of remote records wait "
        "until "
        "it is restored, or the records before it are deleted: {}",
        name, local_start, restored.error().message());
  }
}

void LocalLogCheck::drop_corrupt_segment(storage::PartitionLog& log, const remote_log::TopicIdPartition& partition,
                                         Offset corrupt) {
  const std::shared_ptr<const storage::SegmentList> segments = log.segment_list();
  const std::size_t index = storage::floor_segment(*segments, corrupt);
  if (index + 1 >= segments->size()) return;
  const Offset from = std::max((*segments)[index]->base_offset(), log.log_start_offset());
  const Offset end = (*segments)[index + 1]->base_offset();
  if (end - OffsetDelta{1} > log.tiering().highest_remote_offset()) return;

  Result<void> dropped = read_remote_copy(partition, remote_log::LogHistory(log.epochs(), end), from);
  if (dropped) dropped = log.tiering().delete_local_before(end);
  if (dropped) {
    failed_drops_.erase(partition);
    logger_.warn(
        "{}: deleted the local segments before offset {}, because offset {} is corrupt or missing there. No "
        "record is lost: remote storage has them",
        partition.name.to_string(), end, corrupt);
  } else if (dropped.error().code != Errc::closed && failed_drops_.insert(partition).second) {
    logger_.error("{}: offset {} is corrupt or missing locally, and its remote copy cannot take its place yet: {}",
                  partition.name.to_string(), corrupt, dropped.error().message());
  }
}

Result<void> LocalLogCheck::read_remote_copy(const remote_log::TopicIdPartition& partition,
                                             const remote_log::LogHistory& history, Offset from) const {
  const std::unique_ptr<RemotePartition> remote = open_remote_(partition);
  while (from < history.log_end()) {
    const ByteVector bytes = TRY(remote->read(history, from));
    const storage::ReplicatedBatches read = storage::split_replicated_batches(bytes);
    if (read.batches.empty()) break;
    from = next(read.batches.back().info.last_offset);
  }
  return {};
}

}  // namespace cordwood::broker::tiering
