// net/event_loop.h — one thread's event loop: descriptors that became ready, functions posted, timers due.
//
// Raw epoll, edge-triggered for those who ask for it; why not a library: docs/contributing/decisions/0001-own-epoll-loop.md.
// A loop is run by a thread (run()) or, in tests, stepped by hand (step()). Time comes from the Clock alone, so that a
// stepped loop with a ManualClock is deterministic.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <thread>
#include <vector>

#include "base/clock.h"
#include "base/executor.h"
#include "base/mutex.h"
#include "base/result.h"
#include "base/threads/per_thread.h"
#include "base/threads/spare_store.h"
#include "net/scheduling/loop_load.h"
#include "net/timer_heap.h"
#include "net/unique_fd.h"

struct epoll_event;

namespace cordwood::net {

// Threads: post(), schedule(), cancel(), stop() and on_loop_thread() are safe for all. watch(), change() and unwatch()
// belong to the loop's thread, or to any one thread while nobody runs the loop.
class alignas(kFalseSharingBytes) EventLoop final : public Executor {
 public:
  class Handler {
   public:
    virtual ~Handler() = default;
    virtual void on_events(std::uint32_t epoll_events) = 0;
  };
  using WatchId = std::uint64_t;  // 0 is no watch

  // `clock` must outlive the loop. Errors: io (no descriptors left).
  static Result<std::unique_ptr<EventLoop>> open(const Clock& clock);
  // What is still posted or scheduled is destroyed without being run. Nobody may be running the loop.
  ~EventLoop() override;

  // Runs on the loop's thread in a later turn, in the order of posting. After stop() has taken effect functions are
  // destroyed at once instead.
  void post(std::function<void()> function) override;
  TimerId schedule(MonotonicNs deadline, std::function<void()> function) override;
  void cancel(TimerId id) override;
  void post_bound(BoundFunction function) override;
  TimerId schedule_bound(MonotonicNs deadline, BoundFunction function) override;

  // Runs `function` at the end of this iteration, after the posted functions. It must be called on the loop's thread. If
  // a deferred function calls it, `function` runs in the next iteration.
  void defer(std::function<void()> function);

  // Lets loops with the same `group` stand in for each other. If a mostly idle loop calls post_bound() of a sleeping one,
  // it runs that function before its own deferred ones, which is faster than waking a thread. Meanwhile it counts as
  // the other loop's thread. A single function that it passes to its own post_bound() runs at the same point.
  // Call this before run(), and destroy no loop of the group while another is running.
  void join_group(const void* group) { group_ = group; }
  // A loop is mostly idle if it has slept this long, and a single event has woken it.
  static constexpr DurationNs kIdleSleep{200'000};
  // Wakes the loop that this one was going to stand in for, if any. Call it on this loop before work that may take long.
  void cancel_stand_in();
  // Inside a posted function: the mostly idle loop of the group that called post_bound(), which may be this one. Otherwise
  // null. It is only a hint, because functions that run in the same iteration all get the value of the last one.
  const EventLoop* idle_poster() const { return idle_poster_; }

  // Calls `handler` when `fd` has one of `epoll_events`. The handler must be unwatched before it or the descriptor goes;
  // once unwatched it is not called again, not even for events of the turn that is under way.
  Result<WatchId> watch(int fd, std::uint32_t epoll_events, Handler& handler);
  Result<void> change(WatchId id, std::uint32_t epoll_events);
  void unwatch(WatchId id);

  // Turns until stop(). The turn that is under way is finished. Under heavy traffic, this changes the scheduling policy of
  // the calling thread (net/scheduling/loop_load.h).
  void run();
  // One turn: waits at most `at_most` for something to do, does what is there, and answers how many functions and
  // handlers ran.
  std::size_t step(DurationMs at_most);
  void stop();

  // How long run() has not been waiting for events, in a loop that has joined a group. Safe for all threads.
  DurationNs busy_time() const;

  // True inside of run() and step() of this loop, and while standing in for it.
  bool on_loop_thread() const { return thread_.load(std::memory_order_relaxed) == std::this_thread::get_id(); }

 private:
  struct Watch {
    int fd = -1;
    std::uint32_t generation = 0;
    Handler* handler = nullptr;
  };

  EventLoop(const Clock& clock, UniqueFd epoll, UniqueFd wake);
  std::size_t turn(std::int64_t wait_at_most_ms);
  Watch* find(WatchId id);
  int wait_ms(std::int64_t at_most_ms);
  // Returns the number of events.
  int wait_for_events(std::span<epoll_event> events, int timeout_ms);
  void mark_working(MonotonicNs now);
  void mark_sleeping(MonotonicNs now);
  enum class StandIn { allowed, forbidden };
  void enqueue(BoundFunction function, StandIn stand_in);
  // Runs the posted function on the calling thread, if this loop sleeps. Returns whether this loop must be woken.
  bool run_as_stand_in();
  // Runs a single function that this idle loop has posted to itself, and moves what it defers to the front of deferred_.
  std::size_t run_follow_up();
  std::size_t run_due_timers();
  // Moves posted_ to running_.
  void take_posted() REQUIRES(mu_);
  // Runs and empties running_.
  std::size_t run_all();
  void refuse_and_drop();
  void wake();

  const Clock& clock_;
  UniqueFd epoll_;
  UniqueFd wake_;
  std::atomic<std::thread::id> thread_{};
  std::atomic<bool> stopping_{false};

  const void* group_ = nullptr;
  // Held by the thread that does this loop's work. run() releases it only to sleep.
  std::mutex work_mu_;  // not a Mutex, because the analysis cannot follow a conditional release
  SpareStore* spares_ = nullptr;  // of the thread in run(), and null outside of it
  MonotonicNs iteration_end_;
  EventLoop* stands_in_for_ = nullptr;  // in this iteration
  const EventLoop* idle_poster_ = nullptr;  // of running_

  std::vector<Watch> watches_;
  std::vector<std::uint32_t> free_watches_;
  std::vector<BoundFunction> running_;
  std::vector<BoundFunction> deferred_;

  Mutex mu_;
  std::vector<BoundFunction> posted_ GUARDED_BY(mu_);
  const EventLoop* last_idle_poster_ GUARDED_BY(mu_) = nullptr;  // of posted_.back()
  TimerHeap timers_ GUARDED_BY(mu_);
  bool wake_written_ GUARDED_BY(mu_) = false;
  bool closed_ GUARDED_BY(mu_) = false;

  LoopLoad load_;
  // Twice the busy time while the loop sleeps. While it works: twice the busy time minus the clock, plus 1. It is one
  // number, so that a reader needs no lock.
  std::atomic<std::int64_t> busy_mark_{0};
};

}  // namespace cordwood::net
