#include "storage/recovery/remote_epoch_file.h"

#include <fmt/format.h>

#include <algorithm>

namespace cordwood::storage {

bool has_remote_epoch_file(io::FileSystem& fs, const io::Path& partition_directory) {
  const Result<bool> exists = fs.exists(io::join(partition_directory, kRemoteEpochCheckpoint));
  return exists.has_value() && *exists;
}

Result<void> write_remote_epoch_file(io::FileSystem& fs, const io::Path& partition_directory,
                                     const std::vector<EpochEntry>& entries) {
  const io::Path path = io::join(partition_directory, kRemoteEpochCheckpoint);
  const Result<ByteVector> old = io::read_file(fs, path);
  if (old && as_text(*old) == encode_epoch_checkpoint(entries)) return {};
  return write_epoch_checkpoint(fs, path, entries);
}

Result<void> remove_remote_epoch_file(io::FileSystem& fs, const io::Path& partition_directory) {
  Result<void> removed = fs.remove_file(io::join(partition_directory, kRemoteEpochCheckpoint));
  if (removed) return fs.sync_directory(partition_directory);
  return removed.error().code == Errc::not_found ? Result<void>() : removed;
}

std::vector<EpochEntry> epochs_before(std::span<const EpochEntry> entries, Offset end) {
  const auto is_later = [end](const EpochEntry& entry) { return entry.start_offset >= end; };
  return {entries.begin(), std::ranges::find_if(entries, is_later)};
}

Result<std::vector<EpochEntry>> join_epochs(std::span<const EpochEntry> remote, std::span<const EpochEntry> local,
                                            Offset first_base) {
  std::vector<EpochEntry> joined =
      epochs_before(remote, local.empty() ? first_base : std::min(first_base, local.front().start_offset));
  const bool continues_epoch = !joined.empty() && !local.empty() && joined.back().epoch == local.front().epoch;
  joined.insert(joined.end(), local.begin() + (continues_epoch ? 1 : 0), local.end());
  const auto wrong = std::ranges::adjacent_find(joined, [](const EpochEntry& earlier, const EpochEntry& later) {
    return earlier.epoch >= later.epoch || earlier.start_offset >= later.start_offset;
  });
  if (wrong == joined.end()) return joined;
  return Error{Errc::invalid, fmt::format("leader epoch {} at offset {} cannot follow epoch {} at offset {}",
                                          wrong[1].epoch, wrong[1].start_offset, wrong->epoch, wrong->start_offset)};
}

}  // namespace cordwood::storage
