// The leader epochs of a log.
//
// Changes stay in memory until save(). After a crash the missing entries are found again in the batches after the
// recovery point, so save() must succeed before the recovery point moves.
// Thread safety: the queries may be called from any thread, and never wait for the disk or for an append.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/leader_epoch_cache.h"
#include "storage/log/state/log_locks.h"
#include "storage/log/state/log_segments.h"

namespace cordwood::storage {

class LogEpochs {
 public:
  explicit LogEpochs(LeaderEpochCache cache);

  // These follow the rules of the LeaderEpochCache methods of the same names.
  std::optional<EpochEntry> latest() const;
  std::optional<EpochEntry> earliest() const;
  std::vector<EpochEntry> entries() const;
  std::optional<LeaderEpoch> epoch_of(Offset offset) const;
  // The latest entry, in memory or possibly in the file, that has no records in a log that ends at `end`.
  std::optional<EpochEntry> unused(Offset end) const;
  // The latest epoch ends at the end of `segments`.
  EpochEndOffset end_offset_for(std::int32_t epoch, const LogSegments& segments) const;

  Result<void> assign(LeaderEpoch epoch, Offset start_offset) REQUIRES(kAppendLock);
  Result<void> truncate_from_start(Offset start) REQUIRES(kAppendLock);
  Result<void> truncate_from_end(Offset end) REQUIRES(kAppendLock);
  Result<void> clear() REQUIRES(kAppendLock);
  // Takes `entries`, which must ascend, from `log_start` on. No reader sees a state in between.
  Result<void> replace(const std::vector<EpochEntry>& entries, Offset log_start) REQUIRES(kAppendLock);

  // Whether leader-epoch-checkpoint is up to date.
  bool is_saved() const;
  // Writes that file in `directory` if it is out of date, and then syncs the file and the directory.
  // Errors: io, no_space.
  Result<void> save(io::FileSystem& fs, const io::Path& directory) REQUIRES(kFilesLock) EXCLUDES(kAppendLock);
  // Does the writing of the next save() in advance, without any sync. Errors: io, no_space.
  Result<void> stage(io::FileSystem& fs, const io::Path& directory) REQUIRES(kFilesLock);

 private:
  struct Unsaved {
    std::string text;
    std::uint64_t version = 0;
  };
  std::optional<Unsaved> unsaved() const;

  mutable Mutex mu_;
  LeaderEpochCache cache_ GUARDED_BY(mu_);
  // The arguments of the last assign(), if nothing was removed since. Appends in the same epoch then skip `mu_`.
  std::optional<EpochEntry> last_assigned_ GUARDED_BY(kAppendLock);
  std::optional<std::uint64_t> staged_version_ GUARDED_BY(kFilesLock);
};

}  // namespace cordwood::storage
