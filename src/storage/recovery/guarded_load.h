// The steps that the load of a replica's log has in addition to those of a single node.
//
// `options.guard` must be set. Each function fails with Errc::corrupt if the load must stop, and with io.
#pragma once

#include <memory>
#include <optional>
#include <span>

#include "base/result.h"
#include "storage/health/load_guard.h"
#include "storage/recovery/log_loader.h"

namespace cordwood::storage {

// Returns the log start to use after a clean shutdown, which saves it in the checkpoint and in the epoch file. The
// checkpoint has no checksum, and a number that is too high would delete records on every replica.
Result<Offset> guarded_log_start(const OpenOptions& options, EpochEntry first_epoch, Offset first_segment);

// The snapshot at the first segment of a tiered log stands for all remote records. A recovery without it would forget
// their producers, and leave their aborted transactions out of the indexes.
Result<void> guard_remote_producers(io::FileSystem& fs, const io::Path& directory, const OpenOptions& options,
                                    std::optional<EpochEntry> first_epoch, Offset first_segment);

// Lets only a torn tail be cut. It may have been a committed batch, so the replica is short then.
Result<void> guard_cut(const OpenOptions& options, const LoadedLog& log, const FoundCut& cut,
                       std::span<const std::shared_ptr<Segment>> later);

// Compares the end of the log with what the checkpoints and the epoch file say about it.
Result<void> guard_end(const OpenOptions& options, const LoadedLog& log, const std::optional<Segment::End>& end);

// Epochs that were rebuilt from a corrupt batch may include one that no leader knows, and the replica could then never
// follow. They are rebuilt after the repair.
Result<void> guard_epochs(io::FileSystem& fs, const io::Path& directory, LoadGuard& guard, const LoadedLog& log);

// An append with a lower epoch replaces the higher ones, whereas a recovery ignores it. Followers would never agree
// with such a leader on where that epoch ends.
Result<void> replay_unordered_epochs(LoadedLog& log);

}  // namespace cordwood::storage
