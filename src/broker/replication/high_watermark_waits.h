// Waits until the high watermark of a partition has passed a write, for callers that have no event loop.
//
// Thread safety: safe for all threads.
#pragma once

#include <functional>
#include <memory>

#include "base/executor.h"
#include "base/types.h"
#include "broker/replication/partition.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

class HighWatermarkWaits {
 public:
  using Done = std::function<void(protocol::ErrorCode)>;

  // `timers` runs the deadlines and the callbacks, and must outlive this object.
  explicit HighWatermarkWaits(Executor& timers);
  // Drops the waits that are left without calling them.
  ~HighWatermarkWaits();
  HighWatermarkWaits(const HighWatermarkWaits&) = delete;
  HighWatermarkWaits& operator=(const HighWatermarkWaits&) = delete;

  // Waits for a write that ends before `end_offset`, and whose Partition::Appended names the epoch `appended_in`.
  // `done` gets the result of Partition::replication_outcome(), or REQUEST_TIMED_OUT at the deadline. It runs once, on
  // the executor or in stop(), and never inside wait() or a method of the partition. So a caller may hold a lock while
  // it appends or waits, and take that lock in `done`. It must not block.
  void wait(const std::shared_ptr<Partition>& partition, LeaderEpoch appended_in, Offset end_offset,
            MonotonicNs deadline, Done done);

  // The same for a write of the current leader epoch, with one difference: `done` runs on the thread that finds the
  // outcome, which may be inside this call or inside an append. It must take no lock that such a thread may hold.
  void wait(const std::shared_ptr<Partition>& partition, Offset end_offset, MonotonicNs deadline, Done done);

  // Ends all waits, including later ones that cannot succeed at once, with NOT_LEADER_OR_FOLLOWER.
  void stop();

 private:
  class Table;
  // Callbacks in partitions and timers may outlive this object, so they refer to the table weakly.
  std::shared_ptr<Table> table_;
};

}  // namespace cordwood::broker
