// Finds out whether the transaction of a batch was committed, was aborted or is still open, from the files alone.
//
// The outcome is in the producer's next marker, so this class reads ahead of its caller, as far as that marker and no
// further. A partition is not read at all until one of its transactional batches is looked up. If corruption has
// destroyed a marker, the segment's .txnindex decides, as it does for a read_committed consumer.
//
// Memory grows with the number of producers and with how often their outcomes alternate.
// Thread safety: safe for all threads.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "base/mutex.h"
#include "base/result.h"
#include "base/types.h"
#include "datadir/data_directory.h"
#include "io/file_system.h"
#include "record/batch.h"

namespace cordwood::offline {

enum class TransactionOutcome : std::uint8_t {
  none,  // a marker, or a batch outside any transaction
  committed,
  aborted,
  open,  // no marker for it can be read
};
const char* to_string(TransactionOutcome outcome);  // "none", "committed", "aborted" or "open"

class TransactionOutcomes {
 public:
  // Batches that end below `from` must not be looked up. `fs` and `interrupted` must outlive this object.
  TransactionOutcomes(io::FileSystem& fs, std::optional<Offset> from, const std::atomic<bool>& interrupted)
      : fs_(fs), from_(from), interrupted_(interrupted) {}

  // Promises that no batch older than `time` is looked up. Call it before of().
  void skip_older_than(TimestampMs time) { from_time_ = time; }

  // `partition` must outlive this object. `batch` is null for message formats 0 and 1.
  TransactionOutcome of(const PartitionOnDisk& partition, const record::BatchHeader* batch);

  // Set if a transaction was reported as open because a file that may hold its marker could not be read.
  std::optional<Error> error() const;

 private:
  class MarkerScan;
  std::shared_ptr<MarkerScan> scan_of(const PartitionOnDisk& partition);

  io::FileSystem& fs_;
  std::optional<Offset> from_;
  std::optional<TimestampMs> from_time_;
  const std::atomic<bool>& interrupted_;
  mutable Mutex mu_;
  std::deque<std::shared_ptr<MarkerScan>> scans_ GUARDED_BY(mu_);  // of the latest partitions, newest first
  std::optional<Error> error_ GUARDED_BY(mu_);
};

}  // namespace cordwood::offline
