// A background task that runs in rounds, one at a time, with remote.log.manager.task.interval.ms between them.
//
// A round is a chain of callbacks on the control thread, and lasts until the task calls finish(). A failed round is
// logged, and retried with exponential backoff.
// Thread safety: use it on the control thread. last_failure() is safe for all threads.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "broker/tiering/tasks/task_context.h"
#include "broker/tiering/tiering_status.h"

namespace cordwood::broker::tiering {

// The pause after this many failures in a row. `randomness` is uniform in [0, 1).
DurationMs retry_pause(const RemoteLogConfig& settings, std::int32_t failures, double randomness);

class PeriodicTask : public std::enable_shared_from_this<PeriodicTask> {
 public:
  // Its last copy is released when the round that it was given to has ended. It may be null.
  using Ticket = std::shared_ptr<const void>;

  virtual ~PeriodicTask() = default;

  // Starts a round, or another one right after the round that is running.
  void run_now(Ticket ticket = nullptr);
  // Interrupts the calls to the store, and starts no more rounds.
  void cancel();
  // Absent if the last round succeeded.
  std::optional<TaskFailure> last_failure() const;

 protected:
  // `activity` is that of FailureLog.
  PeriodicTask(const TaskContext& context, std::string activity);

  virtual void run() = 0;
  // Each ends the round. A failure of a cancelled task is ignored.
  void finish(const Result<void>& outcome = {});
  // The next round starts after `pause`, or after the interval if that is shorter.
  void finish_and_resume_after(DurationMs pause);
  // The round has made progress, so the next failure starts a new backoff.
  void clear_failure();

  // For work that the round leaves behind, and that the callers of run_now() should still wait for.
  const std::vector<Ticket>& round_tickets() const { return tickets_; }

  const TaskContext& context() const { return context_; }
  std::stop_token stop_token() const { return stop_.get_token(); }
  bool is_cancelled() const { return stop_.stop_requested(); }

  // Returns `step` with a reference that keeps this task alive.
  template <class Step>
  auto keep_alive(Step step) {
    return [self = shared_from_this(), step = std::move(step)]<class... Args>(Args&&... args) {
      return step(std::forward<Args>(args)...);
    };
  }

 private:
  void start_round();
  void end_round(DurationMs pause);

  const TaskContext& context_;
  const std::string activity_;
  std::stop_source stop_;
  const std::stop_callback<std::function<void()>> stops_with_broker_;
  bool is_running_ = false;
  bool is_wanted_again_ = false;
  TimerId timer_ = 0;
  std::int32_t failures_ = 0;
  std::vector<Ticket> tickets_;       // of the running round
  std::vector<Ticket> next_tickets_;  // of the next one

  mutable Mutex mu_;
  std::optional<TaskFailure> last_failure_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker::tiering
