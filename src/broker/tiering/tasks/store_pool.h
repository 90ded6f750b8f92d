// Threads that call the store, with a size that can change.
//
// A task holds a slot for a whole job, also between its calls. The size therefore also limits the files and buffers
// that jobs hold. Slots are given out in the order of the requests, and threads start on demand.
// Thread safety: use it on the control thread, and call stop() after that has stopped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/io_pool.h"
#include "broker/tiering/control_thread.h"

namespace cordwood::broker::tiering {

class StorePool {
 public:
  // Its last copy frees the slot, on any thread.
  using Slot = std::shared_ptr<const void>;

  // `runner` takes the place of the threads if it is set.
  StorePool(const ControlThread& control, Executor* runner, std::int32_t size);

  // Jobs beyond a smaller size run to their end.
  void resize(std::int32_t size);
  // Calls `then` when a slot is free, which may be at once.
  void acquire(std::function<void(const Slot&)> then);
  // Runs `work` on the slot's thread, and passes its result to `then` on the control thread.
  template <class Work, class Then>
  void run(const Slot& slot, Work work, Then then) {
    control_.offload(*threads_, slot.get(), [slot, work = std::move(work)] { return work(); }, std::move(then));
  }
  // Waits for the running work.
  void stop() { threads_->stop(); }

 private:
  void serve_waiting();

  const ControlThread& control_;
  std::unique_ptr<IoPool> threads_;
  std::size_t size_;
  std::deque<char> lanes_;  // their addresses identify the slots
  std::vector<const void*> free_lanes_;
  std::deque<std::function<void(const Slot&)>> waiting_;
};

}  // namespace cordwood::broker::tiering
