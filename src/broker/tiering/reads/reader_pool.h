// Runs the tasks that read from the store, oldest first.
//
// One partition gets at most a third of the threads, so that objects that hang do not stop the other partitions.
// Thread safety: safe for all threads.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <map>
#include <memory>

#include "base/executor.h"
#include "base/io_pool.h"
#include "base/metrics/registry.h"
#include "base/mutex.h"
#include "base/types.h"

namespace cordwood::broker::tiering {

class ReaderPool {
 public:
  // If `runner` is not null, it runs the tasks. `waiting` shows how many have no thread yet.
  ReaderPool(Executor& timers, Executor* runner, metrics::Gauge& waiting);
  ~ReaderPool() { stop(); }

  // Applies to the tasks that have not begun.
  void set_threads(std::size_t threads);
  // Returns false, and drops the task, if `max_waiting` tasks are waiting or the pool has stopped.
  bool post(const TopicPartition& partition, std::size_t max_waiting, std::function<void()> task);
  // Returns when all tasks have run.
  void stop();

 private:
  struct Task {
    TopicPartition partition;
    std::function<void()> function;
  };

  void start_tasks() REQUIRES(mu_);
  void run(Task& task);

  metrics::Gauge& waiting_gauge_;
  const std::unique_ptr<IoPool> threads_;
  Mutex mu_;
  std::size_t max_running_ GUARDED_BY(mu_) = 1;
  std::size_t running_ GUARDED_BY(mu_) = 0;
  std::map<TopicPartition, std::size_t> running_by_partition_ GUARDED_BY(mu_);
  std::list<Task> waiting_ GUARDED_BY(mu_);
  bool is_stopped_ GUARDED_BY(mu_) = false;
};

}  // namespace cordwood::broker::tiering
