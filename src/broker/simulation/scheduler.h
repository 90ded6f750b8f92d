// Virtual time, and executors that share one real thread.
//
// Each executor stands for a thread and runs its functions in order. The seed chooses which executor runs next, so a
// seed determines the whole history. A function takes one microsecond, and time jumps to the next timer when no
// executor has work. See tests/simulation/README.md.
//
// Thread safety: none. Everything in this folder runs on the thread that steps the scheduler.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/executor.h"
#include "base/random.h"
#include "base/types.h"

namespace cordwood::broker::simulation {

class SimulatedExecutor;

class Scheduler final : public Clock {
 public:
  explicit Scheduler(std::uint64_t seed) : random_(seed) {}
  Scheduler(const Scheduler&) = delete;
  Scheduler& operator=(const Scheduler&) = delete;

  TimestampMs now() const override;
  MonotonicNs monotonic() const override { return now_; }
  DurationMs elapsed() const;
  Random& random() { return random_; }

  // These two must not be called from a function that the scheduler runs.
  void run_for(DurationMs duration);
  // Tests `condition` at first and after every function. Returns false if `timeout` passes before it holds.
  bool run_until(const std::function<bool()>& condition, DurationMs timeout);

  // A hash of the time and executor of every function so far, and of the values given to record().
  std::uint64_t digest() const { return digest_; }
  void record(std::uint64_t value);
  // The number of functions that have run.
  std::uint64_t steps() const { return steps_; }

 private:
  friend class SimulatedExecutor;

  struct Timer {
    SimulatedExecutor* executor = nullptr;
    std::function<void()> function;
  };

  // Runs one function. Returns false, with the clock at `limit` or later, if none is due before then.
  bool step(MonotonicNs limit);
  void release_due_timers();

  SeededRandom random_;
  MonotonicNs now_;
  std::map<std::pair<MonotonicNs, TimerId>, Timer> timers_;
  std::vector<SimulatedExecutor*> runnable_;
  const SimulatedExecutor* running_ = nullptr;
  std::uint64_t last_id_ = 0;  // of timers and executors
  std::uint64_t digest_ = 0;
  std::uint64_t steps_ = 0;
  std::uint64_t steps_since_idle_ = 0;
};

// Random pauses of single threads, as a slow disk or a busy machine causes them.
struct Stalls {
  std::uint64_t one_in = 0;  // the chance of a pause before each function; 0 means never
  DurationMs max_duration;
};

// A group of executors that freeze and die together. It must outlive them.
class Process {
 public:
  Process(Scheduler& scheduler, std::string name) : scheduler_(scheduler), name_(std::move(name)) {}
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  Scheduler& scheduler() const { return scheduler_; }
  void set_stalls(Stalls stalls) { stalls_ = stalls; }
  // Like SIGSTOP and SIGCONT: functions and due timers queue up meanwhile.
  void set_frozen(bool is_frozen);
  bool is_frozen() const { return is_frozen_; }
  // No further function runs. One of the process's own functions may call this, and then runs to its end.
  void kill();
  bool is_killed() const { return is_killed_; }
  // Destroys the waiting functions of all executors without running them.
  void discard_functions();

 private:
  friend class SimulatedExecutor;

  Scheduler& scheduler_;
  std::string name_;
  std::vector<SimulatedExecutor*> executors_;
  Stalls stalls_;
  bool is_frozen_ = false;
  bool is_killed_ = false;
};

class SimulatedExecutor final : public Executor {
 public:
  SimulatedExecutor(Process& process, std::string name);
  ~SimulatedExecutor() override;
  SimulatedExecutor(const SimulatedExecutor&) = delete;
  SimulatedExecutor& operator=(const SimulatedExecutor&) = delete;

  void post(std::function<void()> function) override;
  TimerId schedule(MonotonicNs deadline, std::function<void()> function) override;
  void cancel(TimerId id) override;
  TimerId schedule_after(DurationMs delay, std::function<void()> function);

  // Runs nothing for this long.
  void stall(DurationMs duration);
  // Runs nothing more. The waiting functions are destroyed with the executor.
  void stop();
  bool is_stopped() const { return is_stopped_ || process_.is_killed_; }
  // Whether the caller is a function of this executor.
  bool is_current() const { return scheduler_.running_ == this; }
  Scheduler& scheduler() const { return scheduler_; }

 private:
  friend class Process;
  friend class Scheduler;

  struct Task {
    TimerId timer = 0;
    std::function<void()> function;
  };

  void timer_is_due(TimerId id, std::function<void()> function);
  // Returns false if a random stall begins instead.
  bool run_next();
  void update_runnable();
  void discard_functions();

  Process& process_;
  Scheduler& scheduler_;
  std::string name_;
  std::uint64_t id_;
  std::list<Task> ready_;
  std::map<TimerId, MonotonicNs> deadlines_;  // of the timers that are not due yet
  TimerId stall_timer_ = 0;
  bool is_stopped_ = false;
  bool is_runnable_ = false;
};

}  // namespace cordwood::broker::simulation
