#include "storage/manager/loading/pending_log_files.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/full_disk.h"
#include "storage/log/tiering/log_tiering.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// A missing or negative checkpoint entry counts as 0.
Offset checkpointed_or_zero(std::optional<Offset> entry) {
  return std::max(entry.value_or(Offset{0}), Offset{0});
}

std::optional<RegisteredLog::InheritedStart> inherited_start_of(const PendingLog& pending, const PartitionLog& log) {
  if (!pending.log_start || *pending.log_start > log.first_segment_base()) return std::nullopt;
  if (log.tiering().is_tiered() || log.config().is_tiering_switched_off()) return std::nullopt;
  // After a kill, an ordinary log has such an entry too if retention has run since the last checkpoint. Kafka drops
  // that entry, and keeping it over a clean shutdown would make the log look tiered. Only a tiered log gets an entry of
  // 0.
  if (pending.last_stop != StopKind::clean && *pending.log_start != Offset{0}) return std::nullopt;
  return RegisteredLog::InheritedStart{*pending.log_start, log.log_start_offset()};
}

}  // namespace

ByteCount estimate_recovery_bytes(io::FileSystem& fs, const PendingLog& log) {
  ByteCount bytes{0};
  if (log.last_stop == StopKind::clean) return bytes;
  const io::Path path = log.path();
  const Result<std::vector<io::DirectoryEntry>> entries = fs.list(path);
  if (!entries) return bytes;
  std::map<Offset, std::string> segments;
  for (const io::DirectoryEntry& entry : *entries) {
    const SegmentFileName name = parse_segment_file_name(entry.name);
    if (name.kind == SegmentFileKind::log && name.offset) segments.emplace(*name.offset, entry.name);
  }
  auto segment = segments.upper_bound(checkpointed_or_zero(log.recovery_point));
  if (segment != segments.begin()) --segment;
  for (; segment != segments.end(); ++segment) {
    if (const Result<io::FileStatus> status = fs.status(io::join(path, segment->second))) bytes += status->size;
  }
  return bytes;
}

Result<bool> is_stray_log(io::FileSystem& fs, const PendingLog& log, const ClaimCallback& claim) {
  if (!claim) return false;
  const Result<std::optional<Uuid>> topic_id = read_partition_metadata(fs, log.path());
  if (!topic_id && topic_id.error().code != Errc::corrupt) return topic_id.error();
  return claim(log.partition, topic_id ? *topic_id : std::nullopt, log.directory_id) == DirectoryClaim::stray;
}

Result<bool> is_half_created_log(io::FileSystem& fs, const PendingLog& log) {
  const io::Path path = log.path();
  for (const io::DirectoryEntry& entry : TRY(fs.list(path))) {
    if (entry.name == kPartitionMetadata) return false;
    if (entry.name.contains(kLogSuffix) && TRY(fs.status(io::join(path, entry.name))).size > ByteCount{0}) return false;
  }
  return true;
}

Result<void> set_aside_as_stray(const LogEnvironment& env, const PendingLog& log) {
  const io::Path stray = io::join(log.log_dir, stray_directory_name(log.partition, Uuid::random(*env.random)));
  env.logger->warn("{} is not in the cluster metadata; it is renamed to {} and not served", log.path(), stray);
  TRY(env.fs->rename(log.path(), stray));
  return env.fs->sync_directory(log.log_dir);
}

Result<RegisteredLog> open_pending_log(const LogEnvironment& env, const PendingLog& log, OpenOptions options) {
  options.log_start_checkpoint = checkpointed_or_zero(log.log_start);
  options.recovery_point_checkpoint = checkpointed_or_zero(log.recovery_point);
  options.high_watermark_checkpoint = checkpointed_or_zero(log.high_watermark);
  options.last_stop = log.was_postponed.load() || log.needs_recovery.load() ? StopKind::unclean : log.last_stop;
  const std::shared_ptr<PartitionLog> opened = TRY(PartitionLog::open(env, log.path(), log.partition, options));
  if (const RecoveryReport& report = opened->recovery(); report.bytes_checked > ByteCount{0}) {
    env.logger->info("{} recovered: {} segment{} checked, {} byte{} truncated, log end offset {}", log.path(),
                     report.segments_recovered, report.segments_recovered == 1 ? "" : "s", report.bytes_cut,
                     report.bytes_cut == ByteCount{1} ? "" : "s", opened->log_end_offset());
  }
  // A kill may have cut off the flush that flush.messages requires. A retry would be acknowledged without it.
  if (opened->log_end_offset() - opened->recovery_point() >= OffsetDelta{options.config.flush_messages}) {
    TRY(found_room(opened->flush()));
  }
  return RegisteredLog{opened, log.directory, inherited_start_of(log, *opened)};
}

}  // namespace cordwood::storage
