#include "storage/manager/checkpoint_writer.h"

#include <algorithm>
#include <utility>

#include "storage/log/state/manifest_keeper.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::storage {
namespace {

void add_checkpoint_entries(const PendingLog& pending, CheckpointContents& contents) {
  const TopicPartition& partition = pending.partition;
  if (pending.recovery_point) contents.recovery_points[partition] = *pending.recovery_point;
  if (pending.log_start) contents.log_starts[partition] = *pending.log_start;
  if (pending.high_watermark) contents.high_watermarks[partition] = *pending.high_watermark;
  if (const Offset point = pending.recovered_to.load(); point > Offset{0}) contents.recovery_points[partition] = point;
}

// A log that starts at the base offset of its first segment needs no entry. As in Kafka, a tiered log always has one.
bool needs_log_start_entry(const PartitionLog& log, Offset start) {
  return log.tiering().is_tiered() || start > log.first_segment_base().value_or(start);
}

void add_checkpoint_entries(const RegisteredLog& entry, CheckpointContents& contents) {
  const TopicPartition& partition = entry.log->partition();
  contents.recovery_points[partition] = entry.log->recovery_point_to_checkpoint();
  contents.high_watermarks[partition] = entry.log->high_watermark();
  const Offset start = entry.log->log_start_offset();
  if (needs_log_start_entry(*entry.log, start)) {
    contents.log_starts[partition] = start;
  } else if (entry.inherited_start && entry.inherited_start->loaded == start) {
    contents.log_starts[partition] = entry.inherited_start->checkpointed;
  } else {
    contents.log_starts.erase(partition);
  }
}

}  // namespace

CheckpointWriter::CheckpointWriter(io::FileSystem& fs, LogDirectories& directories, const LogRegistry& registry,
                                   const PendingLogs& pending)
    : fs_(fs), directories_(directories), registry_(registry), pending_(pending), files_(directories.size()) {}

// A log that moves between the registry and the pending logs enters the one before it leaves the other, and an incoming
// log is in the registry. Reading the pending logs before and after the registry therefore misses no log.
CheckpointContents CheckpointWriter::collect(std::size_t directory) const {
  std::optional<TopicPartition> incoming;
  {
    const MutexLock lock(mu_);
    if (incoming_ && incoming_->directory == directory) incoming = incoming_->partition;
  }
  CheckpointContents contents;
  for (const PendingLogPtr& pending : pending_.all()) {
    if (pending->directory == directory) add_checkpoint_entries(*pending, contents);
  }
  for (const RegisteredLog& entry : registry_.entries()) {
    if (entry.directory == directory || incoming == entry.log->partition()) add_checkpoint_entries(entry, contents);
  }
  for (const PendingLogPtr& pending : pending_.all()) {
    if (pending->directory == directory && pending->held) add_checkpoint_entries(*pending, contents);
  }
  return contents;
}

Result<void> CheckpointWriter::write(std::size_t directory, CheckpointFiles files) {
  if (!is_enabled_.load()) return {};
  DirectoryFiles& state = files_[directory];
  const MutexLock lock(state.mu);
  const CheckpointContents contents = collect(directory);
  // Checked after collecting, because a directory that goes offline meanwhile loses its logs from the registry.
  if (directories_.is_offline(directory)) return {};
  const auto write_file = [&](const char* name, const OffsetsByPartition& offsets) -> Result<void> {
    state.mu.assert_held();
    const io::Path path = io::join(directories_.path(directory), name);
    const auto it = state.written.find(name);
    const bool is_unchanged = it != state.written.end() && it->second == offsets;
    if (is_unchanged && TRY(fs_.exists(path))) return {};
    state.uncertain.insert(name);
    TRY(write_offset_checkpoint(fs_, path, offsets));
    state.uncertain.erase(name);
    state.written[name] = offsets;
    return {};
  };
  // A load ignores a log start that is higher than the manifest's.
  for (const auto& [partition, start] : contents.log_starts) {
    if (const std::shared_ptr<PartitionLog> log = registry_.find(partition)) TRY(log->manifest().prepare_checkpoint());
  }
  // Log start offsets come first, because Kafka cannot derive them from the logs. They also accompany the high
  // watermarks, which are written most often.
  if (files != CheckpointFiles::high_watermarks || !contents.log_starts.empty()) {
    TRY(write_file(kLogStartCheckpoint, contents.log_starts));
  }
  if (files != CheckpointFiles::high_watermarks) {
    TRY(write_file(kRecoveryPointCheckpoint, contents.recovery_points));
  }
  if (files != CheckpointFiles::log_starts_and_recovery_points) {
    TRY(write_file(kReplicationCheckpoint, contents.high_watermarks));
  }
  return {};
}

Result<void> CheckpointWriter::checkpoint(std::size_t directory, CheckpointFiles files) {
  Result<void> written = write(directory, files);
  // On a full disk the old files stay valid. At worst, recovery checks more data after an unclean shutdown.
  if (!written && written.error().code != Errc::no_space) directories_.mark_offline(directory, written.error());
  return written;
}

Result<void> CheckpointWriter::checkpoint_all(CheckpointFiles files) {
  Result<void> outcome;
  for (std::size_t i = 0; i < directories_.size(); ++i) {
    if (Result<void> written = checkpoint(i, files); !written) outcome = std::move(written);
  }
  return outcome;
}

Result<void> CheckpointWriter::checkpoint_on_request() {
  const MutexLock lock(request_mu_);
  if (!accepts_requests_) return Error{Errc::closed, "the logs are closed"};
  return checkpoint_all(CheckpointFiles::all);
}

Result<void> CheckpointWriter::save_log_start(const PartitionLog& log) {
  const MutexLock lock(request_mu_);
  const auto directory_of_log = [&]() -> Result<std::size_t> {
    request_mu_.assert_held();
    const std::optional<RegisteredLog> entry = registry_.find_entry(log.partition());
    if (accepts_requests_ && is_enabled_.load() && entry && entry->log.get() == &log &&
        !directories_.is_offline(entry->directory)) {
      return entry->directory;
    }
    return Error{Errc::closed, log.partition().to_string() + " is closed"};
  };
  std::size_t directory = TRY(directory_of_log());
  while (true) {
    TRY(checkpoint(directory, CheckpointFiles::log_starts_and_recovery_points));
    // The file does not have the log if it was closed or moved meanwhile.
    const std::size_t current = TRY(directory_of_log());
    if (std::exchange(directory, current) == current) return {};
  }
}

void CheckpointWriter::stop_requests() {
  const MutexLock lock(request_mu_);
  accepts_requests_ = false;
}

bool CheckpointWriter::has_unsaved_log_starts(std::size_t directory) const {
  const Result<OffsetsByPartition> saved =
      read_offset_checkpoint(fs_, io::join(directories_.path(directory), kLogStartCheckpoint));
  return std::ranges::any_of(registry_.entries(), [&](const RegisteredLog& entry) {
    const Offset start = entry.log->log_start_offset();
    if (entry.directory != directory || start == Offset{0} || !needs_log_start_entry(*entry.log, start)) return false;
    return !saved || !saved->contains(entry.log->partition()) || saved->at(entry.log->partition()) < start;
  });
}

void CheckpointWriter::set_incoming(std::optional<IncomingLog> incoming) {
  const MutexLock lock(mu_);
  incoming_ = std::move(incoming);
}

void CheckpointWriter::mark_stale(const TopicPartition& partition) {
  const MutexLock lock(mu_);
  stale_.insert(partition);
}

// The directory's mutex makes this wait for a write that has collected its entries before the log was removed.
bool CheckpointWriter::may_be_listed(const TopicPartition& partition) {
  return std::ranges::any_of(files_, [&](DirectoryFiles& state) {
    const MutexLock lock(state.mu);
    for (const char* name : {kLogStartCheckpoint, kRecoveryPointCheckpoint, kReplicationCheckpoint}) {
      const auto file = state.written.find(name);
      if (file == state.written.end() || file->second.contains(partition)) return true;
    }
    return !state.uncertain.empty();
  });
}

Result<void> CheckpointWriter::purge_stale_entries(const TopicPartition& partition) {
  std::set<TopicPartition> purged;
  {
    const MutexLock lock(mu_);
    if (!stale_.contains(partition)) return {};
  }
  // A log that has lived for a few seconds is in no file, and rewriting them costs time for every other log.
  const bool is_listed = may_be_listed(partition);
  {
    const MutexLock lock(mu_);
    purged = is_listed ? stale_ : std::set{partition};
  }
  // A stray log is marked stale while it is still pending, so its entries are written once more.
  std::erase_if(purged, [&](const TopicPartition& name) { return pending_.find(name) != nullptr; });
  if (is_listed) TRY(checkpoint_all(CheckpointFiles::all));
  const MutexLock lock(mu_);
  for (const TopicPartition& name : purged) stale_.erase(name);
  return {};
}

}  // namespace cordwood::storage
