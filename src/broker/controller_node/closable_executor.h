// Passes functions on to another executor, and turns those that have not run yet into no-ops when it is closed or
// destroyed. They may therefore refer to the object that owns this executor.
//
// Thread safety: safe for all threads. Close or destroy it only while none of its functions runs on another thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <utility>

#include "base/executor.h"

namespace cordwood::broker::controller_node {

class ClosableExecutor final : public Executor {
 public:
  explicit ClosableExecutor(Executor& target) : target_(target) {}
  ~ClosableExecutor() override { close(); }
  ClosableExecutor(const ClosableExecutor&) = delete;
  ClosableExecutor& operator=(const ClosableExecutor&) = delete;

  void post(std::function<void()> function) override {
    if (*is_open_) target_.post(unless_closed(std::move(function)));
  }
  TimerId schedule(MonotonicNs deadline, std::function<void()> function) override {
    return *is_open_ ? target_.schedule(deadline, unless_closed(std::move(function))) : TimerId{0};
  }
  void cancel(TimerId id) override { target_.cancel(id); }

  void close() { *is_open_ = false; }

 private:
  std::function<void()> unless_closed(std::function<void()> function) const {
    return [is_open = is_open_, function = std::move(function)] {
      if (*is_open) function();
    };
  }

  Executor& target_;
  std::shared_ptr<std::atomic<bool>> is_open_ = std::make_shared<std::atomic<bool>>(true);
};

}  // namespace cordwood::broker::controller_node
