#include "storage/log/state/log_epochs.h"

#include <utility>

#include "io/staged_file.h"
#include "storage/directory_files.h"

namespace cordwood::storage {

LogEpochs::LogEpochs(LeaderEpochCache cache) : cache_(std::move(cache)) {
  cache_.defer_writes();
}

std::optional<EpochEntry> LogEpochs::latest() const {
  MutexLock lock(mu_);
  return cache_.latest();
}

std::optional<EpochEntry> LogEpochs::earliest() const {
  MutexLock lock(mu_);
  return cache_.earliest();
}

std::vector<EpochEntry> LogEpochs::entries() const {
  MutexLock lock(mu_);
  return cache_.entries();
}

std::optional<LeaderEpoch> LogEpochs::epoch_of(Offset offset) const {
  MutexLock lock(mu_);
  return cache_.epoch_of(offset);
}

std::optional<EpochEntry> LogEpochs::unused(Offset end) const {
  MutexLock lock(mu_);
  const std::optional<EpochEntry> latest = cache_.latest();
  return latest && latest->start_offset >= end ? latest : cache_.unwritten_removal();
}

EpochEndOffset LogEpochs::end_offset_for(std::int32_t epoch, const LogSegments& segments) const {
  // The end is loaded under the lock, so that it cannot include records of an epoch that this call does not see.
  MutexLock lock(mu_);
  return cache_.end_offset_for(epoch, segments.end().offset);
}

Result<void> LogEpochs::assign(LeaderEpoch epoch, Offset start_offset) {
  if (last_assigned_ && last_assigned_->epoch == epoch && last_assigned_->start_offset <= start_offset) return {};
  MutexLock lock(mu_);
  TRY(cache_.assign(epoch, start_offset));
  last_assigned_ = EpochEntry{epoch, start_offset};
  return {};
}

Result<void> LogEpochs::truncate_from_start(Offset start) {
  last_assigned_.reset();
  MutexLock lock(mu_);
  return cache_.truncate_from_start(start);
}

Result<void> LogEpochs::truncate_from_end(Offset end) {
  last_assigned_.reset();
  MutexLock lock(mu_);
  return cache_.truncate_from_end(end);
}

Result<void> LogEpochs::clear() {
  last_assigned_.reset();
  MutexLock lock(mu_);
  return cache_.clear();
}

Result<void> LogEpochs::replace(const std::vector<EpochEntry>& entries, Offset log_start) {
  last_assigned_.reset();
  MutexLock lock(mu_);
  TRY(cache_.replace(entries));
  return cache_.truncate_from_start(log_start);
}

bool LogEpochs::is_saved() const {
  MutexLock lock(mu_);
  return !cache_.is_unwritten();
}

std::optional<LogEpochs::Unsaved> LogEpochs::unsaved() const {
  MutexLock lock(mu_);
  if (!cache_.is_unwritten()) return std::nullopt;
  return Unsaved{encode_epoch_checkpoint(cache_.entries()), cache_.version()};
}

Result<void> LogEpochs::stage(io::FileSystem& fs, const io::Path& directory) {
  staged_version_.reset();
  const std::optional<Unsaved> epochs = unsaved();
  if (!epochs) return {};
  TRY(io::stage_file(fs, io::join(directory, kLeaderEpochCheckpoint), as_bytes(epochs->text), io::Fsync::no));
  staged_version_ = epochs->version;
  return {};
}

Result<void> LogEpochs::save(io::FileSystem& fs, const io::Path& directory) {
  const std::optional<Unsaved> epochs = unsaved();
  if (!epochs) return {};
  const io::Path path = io::join(directory, kLeaderEpochCheckpoint);
  const bool is_staged = std::exchange(staged_version_, std::nullopt) == epochs->version;
  TRY(is_staged ? io::commit_staged_file(fs, path) : io::write_file_atomically(fs, path, as_bytes(epochs->text)));
  MutexLock lock(mu_);
  cache_.mark_written(epochs->version);
  return {};
}

}  // namespace cordwood::storage
