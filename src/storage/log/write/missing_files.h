// Lets a log continue when another process removes its files. A missing file is not a failed disk.
//
//   .log of a closed segment     A stand-in takes its place, and readers skip the gap.
//   .log of the active segment   If it is still open it is written back, because producers were told that the records
//                                in it are stored. Otherwise the log rolls, and a stand-in takes its place.
//   .txnindex                    It is rebuilt from the batches before the next read_committed fetch.
//   the partition's directory    This log fails, and the others go on.
//
// A log with other replicas reports a lost segment or directory instead, and is repaired from them.
//
// Stand-ins exist only in memory, so a file that is put back is served again after a restart. The metadata log gets
// none: a gap in it would change the state of the cluster.
// Thread safety: see the lock annotations.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "storage/log/state/log_context.h"
#include "storage/log/state/log_epochs.h"
#include "storage/log/state/log_segments.h"
#include "storage/log/write/segment_roller.h"

namespace cordwood::storage {

class MissingFiles {
 public:
  MissingFiles(LogContext& context, LogSegments& segments, const LogEpochs& epochs, SegmentRoller& roller)
      : context_(context),
        segments_(segments),
        epochs_(epochs),
        roller_(roller),
        checked_end_(segments.end().offset),
        checked_place_(place_of(segments.end())),
        fresh_place_(place_of(segments.end())) {}

  // Returns lookup(). A lookup takes no lock, so it can fail with not_found on a file that the log itself is renaming
  // or deleting. It is repeated until it has failed twice on the same list of segments. Then another process has
  // removed the file, and the lookup is repeated without it.
  template <class Lookup>
  auto retry(const Lookup& lookup) EXCLUDES(kAppendLock) {
    for (std::shared_ptr<const SegmentList> failed_on;;) {
      auto result = lookup();
      if (result || result.error().code != Errc::not_found) return result;
      const Result<bool> may_retry = prepare_retry(failed_on);
      if (!may_retry) return decltype(result)(may_retry.error());
      if (!*may_retry) return result;
    }
  }

  // Whether the log can continue after an operation on the list `tried_on` failed with `why`, because a missing file
  // was the cause and has been dealt with.
  bool survives(const Error& why, const std::shared_ptr<const SegmentList>& tried_on) REQUIRES(kAppendLock);
  // Makes sure that the end of the log is on the disk under a name, by restoring the active .log or by a roll.
  Result<void> check_active_file() REQUIRES(kAppendLock);

  const LogEpochs& epochs() const { return epochs_; }

  // Whether this position lies before the batch at LogIntegrity::fresh_from(), in the same segment.
  bool precedes_fresh_batches(Offset segment_base, FilePosition position) const;

  // These implement the methods of PartitionLog with the same names.
  Result<bool> check_files() EXCLUDES(kAppendLock);
  void check_recent_appends() EXCLUDES(kFilesLock, kAppendLock);

 private:
  // A position in the log that fits one atomic word.
  struct alignas(std::uint64_t) Place {
    std::uint32_t segment_base = 0;  // its lower half
    std::uint32_t position = 0;
  };
  static Place place_of(const LogEnd& end) {
    return {static_cast<std::uint32_t>(end.segment_base.value), static_cast<std::uint32_t>(end.position.value)};
  }

  Result<bool> prepare_retry(std::shared_ptr<const SegmentList>& failed_on) EXCLUDES(kAppendLock);
  // Publishes a new list of segments whenever it returns true.
  Result<bool> replace_missing() REQUIRES(kAppendLock);
  // Returns whether it replaced the closed segment list[index].
  Result<bool> replace_if_lost(SegmentList& list, std::size_t index) REQUIRES(kAppendLock);

  LogContext& context_;
  LogSegments& segments_;
  const LogEpochs& epochs_;
  SegmentRoller& roller_;
  std::atomic<Offset> checked_end_;   // the log end at the last check_recent_appends()
  std::atomic<Place> checked_place_;  // of checked_end_
  std::atomic<Place> fresh_place_;    // of LogIntegrity::fresh_from()
};

}  // namespace cordwood::storage
