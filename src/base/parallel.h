// Runs a batch of jobs on short-lived threads and waits for all of them.
//
// This is for commands, startup and shutdown. Every function blocks, so an event loop must not call it. A thread count
// below 1 counts as 1. All threads have ended when a function returns, and everything that they wrote is visible to the
// caller. Jobs must not throw.
#pragma once

#include <cstddef>
#include <functional>

#include "base/result.h"
#include "base/types.h"

namespace cordwood {

// Calls `worker` once on each of `threads` threads, one of which is the calling thread. Use it when the workers keep
// state of their own, or take their work from a source whose length is not known.
void run_on_threads(int threads, const std::function<void()>& worker);

// Calls `job` once for each index in [0, count) on up to `threads` threads, one of which is the calling thread. Indexes
// are handed out in ascending order.
void parallel_for(std::size_t count, int threads, const std::function<void(std::size_t index)>& job);

// Like parallel_for(), but starts no further job once one has failed. Returns the error that was reported first.
Result<void> try_parallel_for(std::size_t count, int threads,
                              const std::function<Result<void>(std::size_t index)>& job);

struct OrderedJobs {
  // Runs on a worker thread. It typically stores its result in the element `index` of a vector.
  std::function<void(std::size_t index)> run;
  // Optional. Runs on the calling thread, in ascending order, as soon as run(index) has returned.
  std::function<void(std::size_t index)> consume = nullptr;
  // Optional. Runs on the calling thread after each `wait_interval` of waiting for one job, to show progress.
  std::function<void()> while_waiting = nullptr;
  DurationMs wait_interval{250};
};

// Runs the jobs [0, count) on up to `threads` new threads, while the calling thread consumes the results in order.
// The workers never wait for the consumer. To stop early, let `run` return at once.
void parallel_for_in_order(std::size_t count, int threads, const OrderedJobs& jobs);

}  // namespace cordwood
