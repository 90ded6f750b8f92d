// The leader epochs of the records that are only in remote storage, and their local copy, remote-epoch-checkpoint.
//
// The local batches cannot bring these epochs back, and without them no remote segment counts as valid. The file exists
// while a log starts before its local segments, so it also tells such a log from one whose checkpoint is out of date.
// It has the format of leader-epoch-checkpoint, and no entries while the epochs are lost. Apache Kafka ignores it.
#pragma once

#include <span>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "storage/checkpoint_file.h"

namespace cordwood::storage {

inline constexpr const char* kRemoteEpochCheckpoint = "remote-epoch-checkpoint";

// False if the directory cannot be read.
bool has_remote_epoch_file(io::FileSystem& fs, const io::Path& partition_directory);

// Durably replaces the file, unless it has these entries already. Errors: io, no_space.
Result<void> write_remote_epoch_file(io::FileSystem& fs, const io::Path& partition_directory,
                                     const std::vector<EpochEntry>& entries);
// Durably deletes the file, if there is one. Errors: io.
Result<void> remove_remote_epoch_file(io::FileSystem& fs, const io::Path& partition_directory);

// The entries that start below `end`.
std::vector<EpochEntry> epochs_before(std::span<const EpochEntry> entries, Offset end);

// The history of a log whose local segments start at `first_base` and have the epochs `local`.
// Errors: invalid if the result would not ascend.
Result<std::vector<EpochEntry>> join_epochs(std::span<const EpochEntry> remote, std::span<const EpochEntry> local,
                                            Offset first_base);

}  // namespace cordwood::storage
