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

  // `timers` runs the deadlines, and must outlive this object.
  explicit HighWatermarkWaits(Executor& timers);
  // Drops the waits that are left without calling them.
  ~HighWatermarkWaits();
  HighWatermarkWaits(const HighWatermarkWaits&) = delete;
  HighWatermarkWaits& operator=(const HighWatermarkWaits&) = delete;

  // Calls `done` once, with no lock held: with NONE when the high watermark has reached `end_offset`, with
  // REQUEST_TIMED_OUT at the deadline, or with the error of Partition::check_leader() when this broker stops leading.
  // If the outcome is known at once, `done` runs before this returns.
  void wait(const std::shared_ptr<Partition>& partition, Offset end_offset, MonotonicNs deadline, Done done);

  // Ends all waits, including later ones that cannot succeed at once, with NOT_LEADER_OR_FOLLOWER.
  void stop();

 private:
  class Table;
  // Callbacks in partitions and timers may outlive this object, so they refer to the table weakly.
  std::shared_ptr<Table> table_;
};

}  // namespace cordwood::broker
