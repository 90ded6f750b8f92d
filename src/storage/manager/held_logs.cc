#include "storage/manager/held_logs.h"

#include <fmt/format.h>

#include <algorithm>

#include "storage/directory_files.h"
#include "storage/health/log_integrity.h"
#include "storage/health/lost_files.h"
#include "storage/manager/loading/pending_log_files.h"
#include "storage/manifest/log_manifest.h"
#include "storage/segment/segment.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// A log that was held is always recovered.
PendingLogPtr pending_like(const PendingLog& place, const HeldLog::Checkpoints& checkpoints) {
  auto pending = std::make_shared<PendingLog>();
  pending->partition = place.partition;
  pending->directory = place.directory;
  pending->directory_id = place.directory_id;
  pending->log_dir = place.log_dir;
  pending->name = place.name;
  pending->recovery_point = checkpoints.recovery_point;
  pending->high_watermark = checkpoints.high_watermark;
  if (checkpoints.log_start > Offset{0}) pending->log_start = checkpoints.log_start;
  return pending;
}

// After a kill, the last records may be only in the page cache. A clean shutdown must leave nothing there.
Result<void> sync_segments(io::FileSystem& fs, const io::Path& directory) {
  for (const io::DirectoryEntry& entry : TRY(fs.list(directory))) {
    if (!entry.name.ends_with(kLogSuffix)) continue;
    const std::shared_ptr<io::File> file = TRY(fs.open(io::join(directory, entry.name), io::OpenMode::read_write));
    TRY(file->sync());
  }
  TRY(fs.sync_directory(directory));
  return fs.sync_directory(io::Path(io::parent_of(directory)));
}

// A load drops the leader epochs that have no records, but leaves them in the file until it is next written. They tell
// the log's own continuation from a history that was given up, so a repair needs them.
Result<void> close_for_repair(io::FileSystem& fs, PartitionLog& log) {
  const io::Path path = io::join(log.directory(), kLeaderEpochCheckpoint);
  const Result<std::vector<EpochEntry>> stored = read_epoch_checkpoint(fs, path);
  const std::optional<EpochEntry> latest = log.latest_epoch();
  TRY(log.close_cleanly());
  const bool has_dropped = stored && !stored->empty() && stored->back().start_offset >= log.log_end_offset() &&
                           (!latest || latest->epoch < stored->back().epoch);
  return has_dropped ? write_epoch_checkpoint(fs, path, *stored) : Result<void>();
}

// Ends a recovery when the broker stops or the topic is deleted.
class AbandonWatch final : public LoadWatch {
 public:
  explicit AbandonWatch(const HeldLog& held) : held_(held) {}
  bool stop_requested() const override { return held_.is_abandoned(); }
  void checked(ByteCount /*bytes*/) override {}

 private:
  const HeldLog& held_;
};

}  // namespace

std::shared_ptr<HeldLog> HeldLogs::find(const TopicPartition& partition) const {
  const PendingLogPtr pending = parts_.pending.find(partition);
  return pending ? pending->held : nullptr;
}

Offset HeldLogs::cleaned_below(const PendingLog& pending) const {
  return parts_.cleaner.checkpoint(pending.directory, pending.partition).value_or(Offset{0});
}

void HeldLogs::on_opened(const RegisteredLog& entry) const {
  PartitionLog& log = *entry.log;
  const Offset active_base = log.segment_list()->back()->base_offset();
  // The records that will take the place of the lost ones have not been compacted.
  if (log.integrity().is_short()) parts_.cleaner.truncated(log.partition(), entry.directory, active_base);
  log.integrity().update(
      [&](ReplicaHealth& health) { health.compacted_below = std::min(health.compacted_below, log.log_end_offset()); });
}

std::shared_ptr<HeldLog> HeldLogs::make_held(const PendingLog& pending, ReplicaHealth health, bool is_saved,
                                             std::optional<LeaderEpoch> max_epoch) const {
  const auto or_zero = [](std::optional<Offset> entry) { return std::max(entry.value_or(Offset{0}), Offset{0}); };
  const auto forget_cleaning = [&cleaner = parts_.cleaner, partition = pending.partition,
                                directory = pending.directory](Offset from) {
    cleaner.truncated(partition, directory, from);
  };
  return std::make_shared<HeldLog>(
      *env_.fs, HeldLog::Options{.partition = pending.partition,
                                 .directory = pending.path(),
                                 .health = std::move(health),
                                 .is_health_saved = is_saved,
                                 .checkpoints = {or_zero(pending.log_start), or_zero(pending.high_watermark),
                                                 or_zero(pending.recovery_point), cleaned_below(pending)},
                                 .max_epoch = max_epoch,
                                 .forget_cleaning_from = forget_cleaning,
                                 .save_log_start = [this, partition = pending.partition](Offset start) {
                                   return save_log_start(partition, start);
                                 }});
}

Result<void> HeldLogs::save_log_start(const TopicPartition& partition, Offset start) const {
  const PendingLogPtr old = parts_.pending.find(partition);
  if (!old || start <= old->log_start.value_or(Offset{0})) return {};
  TRY(set_listed_log_start(*env_.fs, old->path(), start));
  const PendingLogPtr replacement =
      pending_like(*old, {start, old->high_watermark.value_or(Offset{0}), old->recovery_point.value_or(Offset{0})});
  replacement->held = old->held;
  parts_.pending.put(replacement);
  Result<void> saved = parts_.checkpoints.checkpoint(old->directory, CheckpointFiles::all);
  if (!saved) parts_.pending.put(old);
  return saved;
}

void HeldLogs::hold_unopened(PendingLog& pending, const LoadGuard& guard) {
  ReplicaHealth health = guard.health();
  const bool is_synced = pending.last_stop == StopKind::clean || sync_segments(*env_.fs, pending.path()).has_value();
  if (!is_synced) health.add({.is_short = true});
  std::shared_ptr<HeldLog> held = make_held(pending, health, guard.is_saved() && is_synced, guard.complete_epoch());
  const PendingLogPtr replacement = pending_like(pending, held->checkpoints());
  replacement->held = std::move(held);
  parts_.pending.put(replacement);
}

std::shared_ptr<HeldLog> HeldLogs::hold(const TopicPartition& partition) {
  parts_.cleaner.abort_and_pause(partition);
  std::shared_ptr<HeldLog> held;
  provisioner_.with_open_log(partition, [&](const RegisteredLog& entry) {
    PartitionLog& log = *entry.log;
    const std::optional<Offset> first_base = log.first_segment_base();
    if (!first_base) return;
    log.integrity().watch({});
    ReplicaHealth health = log.integrity().health();
    const Result<bool> exists = env_.fs->exists(log.directory());
    const bool is_present = !exists || *exists;
    const bool is_closed = is_present && close_for_repair(*env_.fs, log).has_value();

    PendingLog place;
    place.partition = partition;
    place.directory = entry.directory;
    place.directory_id = parts_.directories.id(entry.directory);
    place.log_dir = parts_.directories.path(entry.directory);
    place.name = partition.to_string();
    const bool keeps_start = log.log_start_offset() != *first_base || !is_present;
    const PendingLogPtr pending = pending_like(place, {keeps_start ? log.log_start_offset() : Offset{0},
                                                       log.high_watermark(), log.recovery_point_to_checkpoint()});
    // The recovery point of a log that was not flushed does not show how long it was.
    if (!is_closed) health.add({.is_short = true, .committed_end = log.high_watermark()});
    if (const auto entries = env_.fs->list(log.directory())) {
      health.add(as_faults(
          compare_with_manifest(*env_.fs, log.directory(), offsets_of_files(*entries, SegmentFileKind::log))));
    }
    const std::optional<EpochEntry> latest = log.latest_epoch();
    const bool is_saved = env_.fs->create_directories(pending->path()).has_value() &&
                          write_replica_health(*env_.fs, pending->path(), health).has_value() &&
                          (is_present || env_.fs->sync_directory(pending->log_dir).has_value());
    held = pending->held =
        make_held(*pending, std::move(health), is_saved, latest ? std::optional(latest->epoch) : std::nullopt);
    parts_.pending.put(pending);
    parts_.registry.take(partition);
    log.close_abruptly();
  });
  parts_.cleaner.resume(partition);
  return held;
}

Result<void> HeldLogs::release(HeldLog& held, const LogConfig& config, std::optional<LeaderEpoch> leader_epoch) {
  return held.with_files([&] { return open(held, config, leader_epoch); });
}

Result<void> HeldLogs::open(HeldLog& held, const LogConfig& config, std::optional<LeaderEpoch> leader_epoch) {
  const PendingLogPtr old = parts_.pending.find(held.partition());
  if (!old || old->held.get() != &held || parts_.directories.is_offline(old->directory)) {
    return Error{Errc::closed, fmt::format("{} is offline", held.directory())};
  }
  const PendingLogPtr pending = pending_like(*old, held.checkpoints());
  if (const Offset start = held.checkpoints().log_start; start != old->log_start.value_or(Offset{0})) {
    TRY(set_listed_log_start(*env_.fs, held.directory(), start));
  }
  AbandonWatch watch(held);
  OpenOptions options{.config = config, .producer = producers_.current(), .watch = &watch};
  std::optional<LoadGuard> guard;
  if (leader_epoch) {
    options.guard =
        &guard.emplace(*env_.fs, held.directory(),
                       ReplicaFacts{*leader_epoch, cleaned_below(*pending), true, held.checkpoints().recovery_point},
                       config.cleanup_compact, held.health());
  }
  const Result<RegisteredLog> entry = open_pending_log(env_, *pending, options);
  if (!entry && guard && guard->health().needs_repair()) {
    hold_unopened(*pending, *guard);
    held.retire();
    return {};
  }
  if (!entry) return entry.error();

  ReplicaHealth health = guard ? guard->health() : held.health();
  health.suspect_offsets.clear();
  health.is_stale = false;
  // If this fails, the next start checks the same segments again.
  if (health != held.health() && !guard) write_replica_health(*env_.fs, held.directory(), health).has_value();
  entry->log->integrity().set_health(health);
  // The manifest lists the segments again. If this fails, the next flush does that.
  if (health.is_intact()) entry->log->flush().has_value();
  on_opened(*entry);
  parts_.watcher.watch(*entry);
  bool is_registered = false;
  const bool was_removed = parts_.pending.end_attempt(old, [&] { is_registered = parts_.registry.add(*entry); });
  held.retire();
  if (was_removed || !is_registered) {
    entry->log->close_abruptly();
    return Error{Errc::closed, fmt::format("{} is offline", held.directory())};
  }
  const HeldLog::Checkpoints now = held.checkpoints();
  const bool has_kept_its_place = now.log_start == old->log_start.value_or(Offset{0}) &&
                                  now.high_watermark >= old->high_watermark &&
                                  entry->log->log_end_offset() >= std::max(old->recovery_point, old->high_watermark);
  // The log may be shorter than its old entries say. On a full disk, the next start takes it for short again.
  if (!has_kept_its_place) parts_.checkpoints.checkpoint(entry->directory, CheckpointFiles::all).has_value();
  return {};
}

Result<std::shared_ptr<PartitionLog>> HeldLogs::create(LogProvisioner::NewLog request, const ReplicaHealth& faults) {
  request.producer = producers_.current();
  request.faults = &faults;
  return provisioner_.get_or_create(request);
}

HeldLogs::LoneFaults HeldLogs::lone_faults() const {
  const MutexLock lock(mu_);
  LoneFaults faults = lone_faults_;
  // Its topic may have been deleted.
  std::erase_if(faults.waits, [this](const auto& wait) { return !parts_.pending.find(wait.first); });
  return faults;
}

void HeldLogs::note_lone_wait(const TopicPartition& partition, std::string problem) {
  const MutexLock lock(mu_);
  lone_faults_.waits[partition] = {env_.clock->now(), std::move(problem)};
}

// Any power cut can leave a torn tail, which need not have been acknowledged.
void HeldLogs::note_lone_recovery(const RecoveryReport& report) {
  const auto is_loss = [](const RecoveryVerdict& verdict) {
    return verdict.file.ends_with(kLogSuffix) &&
           (verdict.finding == RecoveryFinding::hole || verdict.finding == RecoveryFinding::missing);
  };
  if (std::ranges::none_of(report.verdicts, is_loss)) return;
  const MutexLock lock(mu_);
  ++lone_faults_.losses;
}

}  // namespace cordwood::storage
