// Deletes the files of segments that have left a log, in two steps.
//
//   1. retire() renames them to *.deleted. Readers that still hold the segments continue.
//   2. remove_due() removes them after file.delete.delay.ms. The next load removes any that are left.
//
// Thread safety: any thread.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "storage/log/state/log_context.h"

namespace cordwood::storage {

class SegmentDeleter {
 public:
  explicit SegmentDeleter(const LogContext& context) : context_(context) {}

  // Renames the files of `segments`, in that order, and then the producer snapshots at `snapshots`. It does not sync
  // the directory. It waits for the disk, so only a truncation calls it under the append lock. Errors: io.
  Result<void> retire(const SegmentList& segments, std::span<const Offset> snapshots) REQUIRES(kFilesLock);
  // retire() calls `callback` with the delay after which remove_due() has work. The callback must not call the log.
  void on_retired(std::function<void(DurationMs)> callback);

  // A file that is already gone is not an error. Errors: io.
  Result<void> remove_due();
  std::vector<RetiredFiles> retired() const;

 private:
  Result<void> rename_files(const SegmentList& segments, std::span<const Offset> snapshots,
                            std::vector<std::string>& new_names) const;

  const LogContext& context_;
  mutable Mutex mu_;
  std::vector<RetiredFiles> retired_ GUARDED_BY(mu_);
  std::function<void(DurationMs)> callback_ GUARDED_BY(mu_);
};

}  // namespace cordwood::storage
