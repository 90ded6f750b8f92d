#include "broker/tiering/tasks/store_pool.h"

#include "broker/tiering/on_demand_pool.h"

namespace cordwood::broker::tiering {
namespace {

constexpr std::size_t kMaxStoreThreads = 1024;

}  // namespace

StorePool::StorePool(const ControlThread& control, Executor* runner, std::int32_t size)
    : control_(control),
      threads_(make_on_demand_pool(control.executor(), runner, kMaxStoreThreads)),
      size_(static_cast<std::size_t>(size)) {}

void StorePool::resize(std::int32_t size) {
  size_ = static_cast<std::size_t>(size);
  serve_waiting();
}

void StorePool::acquire(std::function<void(const Slot&)> then) {
  waiting_.push_back(std::move(then));
  serve_waiting();
}

void StorePool::serve_waiting() {
  while (!waiting_.empty() && lanes_.size() - free_lanes_.size() < size_) {
    if (free_lanes_.empty()) free_lanes_.push_back(&lanes_.emplace_back());
    const Slot slot(free_lanes_.back(), control_.callback<const void*>([this](const void* lane) {
      free_lanes_.push_back(lane);
      serve_waiting();
    }));
    free_lanes_.pop_back();
    const std::function<void(const Slot&)> then = std::move(waiting_.front());
    waiting_.pop_front();
    then(slot);
  }
}

}  // namespace cordwood::broker::tiering
