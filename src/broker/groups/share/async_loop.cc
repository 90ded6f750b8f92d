#include "broker/groups/share/async_loop.h"

#include <memory>
#include <utility>

#include "base/mutex.h"

namespace cordwood::broker::groups::share {
namespace {

class AsyncLoop : public std::enable_shared_from_this<AsyncLoop> {
 public:
  AsyncLoop(std::size_t count, std::size_t max_running, std::function<void(std::size_t, Continuation)> start,
            Continuation finished)
      : count_(count), max_running_(max_running), start_(std::move(start)), finished_(std::move(finished)) {}

  // Only one thread at a time is in here. It is the one that has set is_driven_.
  void drive() EXCLUDES(mu_) {
    while (true) {
      std::size_t index = 0;
      {
        const MutexLock lock(mu_);
        if (started_ == count_ && running_ == 0) break;
        if (started_ == count_ || running_ == max_running_) {
          is_driven_ = false;
          return;
        }
        index = started_++;
        ++running_;
      }
      start_(index, [self = shared_from_this()] { self->finish_iteration(); });
    }
    finished_();
  }

 private:
  void finish_iteration() EXCLUDES(mu_) {
    {
      const MutexLock lock(mu_);
      --running_;
      if (std::exchange(is_driven_, true)) return;
    }
    drive();
  }

  const std::size_t count_;
  const std::size_t max_running_;
  const std::function<void(std::size_t, Continuation)> start_;
  const Continuation finished_;

  Mutex mu_;
  std::size_t started_ GUARDED_BY(mu_) = 0;
  std::size_t running_ GUARDED_BY(mu_) = 0;
  bool is_driven_ GUARDED_BY(mu_) = true;
};

}  // namespace

void for_each_async(std::size_t count, std::size_t max_running, std::function<void(std::size_t, Continuation)> start,
                    Continuation finished) {
  std::make_shared<AsyncLoop>(count, max_running, std::move(start), std::move(finished))->drive();
}

}  // namespace cordwood::broker::groups::share
