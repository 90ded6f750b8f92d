// Threads that share one thing of each kind. analyze.py expects to find exactly the functions whose names begin with
// "share_".
#include <pthread.h>
#include <semaphore.h>

#include <array>
#include <atomic>
#include <memory>
#include <mutex>
#include <shared_mutex>
#include <thread>
#include <vector>

#include "base/threads/per_thread.h"
#include "base/threads/read_mostly_mutex.h"
#include "bench/sharing/trace.h"
#include "bench/sharing/workloads.h"

namespace cordwood::bench::sharing {
namespace {

class CalibrationWorkload final : public Workload {
 public:
  CalibrationWorkload() {
    for (std::size_t index = 0; index < kThreads; ++index) {
      threads_.emplace_back([this, index] { run_thread(index); });
    }
  }
  ~CalibrationWorkload() override {
    is_stopping_ = true;
    for (Signals& signals : signals_) signals.start.release();
  }

  int run_round() override {
    for (Signals& signals : signals_) {
      signals.start.release();
      signals.done.acquire();
    }
    return kThreads;
  }

 private:
  static constexpr std::size_t kThreads = 2;

  // A semaphore of the C library, whose memory accesses are not traced.
  class Semaphore {
   public:
    Semaphore() { ::sem_init(&semaphore_, 0, 0); }
    void release() { ::sem_post(&semaphore_); }
    void acquire() {
      while (::sem_wait(&semaphore_) != 0) continue;
    }

   private:
    sem_t semaphore_{};
  };
  struct Signals {
    Semaphore start;
    Semaphore done;
  };
  struct alignas(kFalseSharingBytes) Padded {
    int value = 0;
  };

  void run_thread(std::size_t index) {
    ::pthread_setname_np(::pthread_self(), "net-calibrate");
    mark_as_loop();
    Signals& signals = signals_.at(index);
    for (signals.start.acquire(); !is_stopping_; signals.start.acquire()) {
      share_mutex();
      share_read_lock();
      share_use_count();
      share_atomic_pointer();
      share_plain_variable();
      share_line_falsely(index);
      keep_apart();
      signals.done.release();
    }
  }

  void share_mutex() { const std::lock_guard lock(mutex_); }
  void share_read_lock() { const std::shared_lock lock(shared_mutex_); }
  std::shared_ptr<Padded> share_use_count() { return pointer_; }
  std::shared_ptr<Padded> share_atomic_pointer() { return atomic_pointer_.load(); }
  void share_plain_variable() { ++plain_.value; }
  void share_line_falsely(std::size_t index) { ++neighbours_.at(index); }
  void keep_apart() {
    const std::shared_lock lock(read_mostly_mutex_);
    per_thread_.local() += constant_.value;
  }

  ReadMostlyMutex read_mostly_mutex_;
  PerThread<std::atomic<int>> per_thread_;
  Padded plain_;
  Padded constant_;
  alignas(kFalseSharingBytes) std::mutex mutex_;
  alignas(kFalseSharingBytes) std::shared_mutex shared_mutex_;
  alignas(kFalseSharingBytes) std::atomic<std::shared_ptr<Padded>> atomic_pointer_;
  alignas(kFalseSharingBytes) std::array<int, kThreads> neighbours_{};
  alignas(kFalseSharingBytes) std::shared_ptr<Padded> pointer_ = std::make_shared<Padded>();
  bool is_stopping_ = false;
  std::array<Signals, kThreads> signals_;
  std::vector<std::jthread> threads_;
};

}  // namespace

std::unique_ptr<Workload> make_calibration_workload() {
  return std::make_unique<CalibrationWorkload>();
}

}  // namespace cordwood::bench::sharing
