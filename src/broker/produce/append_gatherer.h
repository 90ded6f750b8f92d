// Gathers the batches that an event loop receives in one iteration, and appends those of each partition with one write.
// Why: docs/contributing/decisions/0011-gathered-appends.md
//
// Once a batch has been added, no batch that this loop adds later overtakes it in its partition. If an append may wait
// for the disk, it is queued in its partition for the I/O pool. Only the requests that it belongs to wait for that.
//
// A failed write acknowledges none of its batches. On a full disk the later batches are not tried either, so that none
// is accepted after an earlier one of the same client was rejected.
//
// Thread safety: safe for all threads. Each call must be made on the loop that it names.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <unordered_map>

#include "base/executor.h"
#include "base/io_pool.h"
#include "base/threads/bound_function.h"
#include "base/threads/read_mostly_mutex.h"
#include "broker/produce/valid_batch.h"
#include "broker/request_meter.h"

namespace cordwood::broker {

class AppendGatherer {
 public:
  // Requests that hold this much together do not wait for the end of the iteration.
  static constexpr std::size_t kMaxHeldBytes = 1 * MiB;

  struct Request {
    std::span<ValidBatch> batches;  // not empty
    std::size_t held_bytes = 0;     // the memory that it keeps until they are appended
    RequestMeter* meter = nullptr;  // gets its share of the time; may be null
    // Runs on the loop once each batch has its `appended`, possibly inside add(). It must keep the batches alive, and
    // is destroyed without running if the loop or the broker ends first.
    BoundFunction on_appended;
  };

  explicit AppendGatherer(IoPool& io_pool) : io_pool_(io_pool) {}
  AppendGatherer(const AppendGatherer&) = delete;
  AppendGatherer& operator=(const AppendGatherer&) = delete;
  // The loops must have ended, or be stepped by this thread, and the pool must have stopped.
  ~AppendGatherer();

  // The batches are appended at the end of the iteration, or sooner by append_now().
  void add(Executor& loop, Request request);
  // Appends or queues what `loop` has gathered. No later append of any thread overtakes it.
  void append_now(Executor& loop);

 private:
  class OfLoop;
  OfLoop& of_loop(Executor& loop);

  IoPool& io_pool_;
  ReadMostlyMutex mu_;  // written once for each loop
  std::unordered_map<const Executor*, std::shared_ptr<OfLoop>> loops_;
};

}  // namespace cordwood::broker
