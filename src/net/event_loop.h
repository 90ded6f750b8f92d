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
#include <span>
#include <thread>
#include <vector>

#include "base/clock.h"
#include "base/executor.h"
#include "base/mutex.h"
#include "base/result.h"
#include "base/threads/per_thread.h"
#include "net/timer_heap.h"
#include "security/transport/unique_fd.h"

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

  // Makes this loop known to the idle_poster() of the others in `group`. Call it before run().
  void join_group(const void* group) { group_ = group; }
  // A loop is mostly idle if it has slept this long, and a single event has woken it.
  static constexpr DurationNs kIdleSleep{200'000};
  // Inside a posted function: the mostly idle loop of the group that posted it, which may be this one. Otherwise
  // null. It is only a hint, because functions that run in the same iteration all get the value of the last one.
  const EventLoop* idle_poster() const { return idle_poster_; }

  // Calls `handler` when `fd` has one of `epoll_events`. The handler must be unwatched before it or the descriptor goes;
  // once unwatched it is not called again, not even for events of the turn that is under way.
  Result<WatchId> watch(int fd, std::uint32_t epoll_events, Handler& handler);
  Result<void> change(WatchId id, std::uint32_t epoll_events);
  void unwatch(WatchId id);

  // Turns until stop(). The turn that is under way is finished.
  void run();
  // One turn: waits at most `at_most` for something to do, does what is there, and answers how many functions and
  // handlers ran.
  std::size_t step(DurationMs at_most);
  void stop();

  // How long the loop has run without waiting for events. Safe for all threads.
  DurationNs busy_time() const;

  // True inside of run() and step() of this loop.
  bool on_loop_thread() const { return thread_.load(std::memory_order_relaxed) == std::this_thread::get_id(); }

  // For released programs (compat/).
  void cancel_stand_in();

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
  void enter();
  void leave();
  void mark_working(MonotonicNs now);
  void mark_sleeping(MonotonicNs now);
  std::size_t run_due_timers();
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

  // Twice the busy time while the loop sleeps. While it works: twice the busy time minus the clock, plus 1. It is one
  // number, so that a reader needs no lock.
  std::atomic<std::int64_t> busy_mark_{0};
};

}  // namespace cordwood::net
