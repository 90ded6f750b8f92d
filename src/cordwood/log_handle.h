// A partition of an Engine. Every operation that touches a file holds a lease, so it cannot overlap with closing the
// store.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "broker/replication/partition.h"
#include "cordwood/cordwood.h"
#include "cordwood/engine.h"

namespace cordwood::embedding {

// Thread safety: safe for all threads. Errors are those that Log and Reader describe.
class LogHandle {
 public:
  // Consecutive batches below the last stable offset.
  struct Chunk {
    ByteVector batches;
    std::vector<storage::AbortedTransaction> aborted;  // Those that may overlap the batches, ascending by first offset.
    Offset log_end_offset;
  };

  static Result<std::shared_ptr<const LogHandle>> open(std::shared_ptr<Engine> engine, const TopicPartition& name);
  LogHandle(std::shared_ptr<Engine> engine, std::shared_ptr<broker::Partition> partition);

  Result<Offset> append(std::span<const NewRecord> records, Compression compression) const;
  Result<void> flush() const;

  // Replaces `chunk` with about a megabyte of batches, starting with the one that holds `from`. There are none at the
  // end.
  Result<void> read(Offset from, Chunk& chunk) const;
  // The offset of the first record at or after `time`, or the stable offset if there is none.
  Result<Offset> offset_for_time(TimestampMs time) const;

  const TopicPartition& name() const { return partition_->name(); }
  Offset start_offset() const { return log().log_start_offset(); }
  Offset end_offset() const { return log().log_end_offset(); }
  Offset stable_offset() const { return log().last_stable_offset(); }

 private:
  storage::PartitionLog& log() const { return *partition_->log(); }
  // Runs `work(broker)` under a lease, and takes the directory offline if its error calls for that.
  template <class Work>
  auto with_broker(Work work) const -> decltype(work(std::declval<broker::Broker&>()));

  // Declared first, because the partition's log borrows the engine's file system until it is destroyed.
  const std::shared_ptr<Engine> engine_;
  const std::shared_ptr<broker::Partition> partition_;
};

}  // namespace cordwood::embedding
