// Reads all segments in the background, to find corruption while another copy of the records still exists.
//
// A pass takes the logs in the order of their names, and compares each segment's batches with their checksums and with
// its indexes. It reads past the page cache. The position is saved in the first log directory, so a
// pass goes on after a restart. Between two passes the scrubber rests ten times as long as the last one took.
//
// A wrong index is rebuilt. Corrupt records are reported to a watched log, which has them repaired; for any other log
// they are only logged and counted.
//
// Thread safety: status() is safe for all threads. Everything else runs in BackgroundTasks.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "storage/manager/log_directories.h"
#include "storage/manager/log_registry.h"
#include "storage/manager/maintenance/background_tasks.h"
#include "storage/repair/segment_scrub.h"

namespace cordwood::storage {

inline constexpr const char* kScrubCheckpoint = "scrub-offset-checkpoint";

struct ScrubStatus {
  std::uint64_t bytes = 0;   // verified since the start
  std::uint64_t faults = 0;  // corrupt segments found since the start
  std::uint64_t passes = 0;
  TimestampMs last_pass_ended = kNoTimestamp;
  // The logs without another replica in which the latest check found corruption, with the first finding.
  std::map<TopicPartition, std::string> corrupt_logs;
  // For those of them that are tiered, an offset of each corrupt or missing local segment.
  std::map<TopicPartition, std::set<Offset>> corrupt_offsets;
};

class LogScrubber {
 public:
  // A rate of 0 turns it off. The references must outlive the scrubber.
  LogScrubber(LogEnvironment environment, ByteCount bytes_per_second, LogDirectories& directories,
              const LogRegistry& registry, BackgroundTasks& tasks);

  // Call it once, after BackgroundTasks::start().
  void start(DurationMs delay);
  ScrubStatus status() const;

 private:
  void step();
  // Returns false at the end of a pass.
  bool advance(ByteCount& budget);
  void note_gaps(const PartitionLog& log, const SegmentScrub& segment);
  void report(PartitionLog& log, Offset suspect, const std::string& cause);
  void end_log(PartitionLog& log);
  void end_pass();
  void begin_pass();
  void save_position();

  const LogEnvironment env_;
  const ByteCount bytes_per_second_;
  LogDirectories& directories_;
  const LogRegistry& registry_;
  BackgroundTasks& tasks_;

  std::vector<TopicPartition> remaining_;  // of this pass, in descending order; the last is being checked
  Offset next_segment_{0};                 // no segment of that log below this base offset is left
  std::unique_ptr<SegmentScrub> segment_;
  std::optional<std::string> finding_;  // the first in that log
  // Without other replicas, a gap between segments is a loss only if nothing shows that compaction or `repair` was
  // there.
  std::optional<BatchFault> first_gap_;
  bool may_have_gaps_ = false;
  bool is_in_pass_ = false;
  bool has_saved_position_ = false;
  MonotonicNs pass_began_;
  MonotonicNs saved_at_;

  mutable Mutex mu_;
  ScrubStatus status_ GUARDED_BY(mu_);
};

}  // namespace cordwood::storage
