#include "broker/replication/delayed_operation.h"

#include <utility>
#include <vector>

namespace cordwood::broker {

void DelayedOperation::start() {
  check();
  if (!is_complete_) wait();
}

void DelayedOperation::wait() {
  is_registered_ = true;
  registry_.add(shared_from_this());
}

void DelayedOperation::wake() {
  if (is_wake_posted_.exchange(true)) return;
  loop_.post([weak = weak_from_this()] {
    const std::shared_ptr<DelayedOperation> self = weak.lock();
    if (!self) return;
    // Cleared first, so that a change during the check causes another check.
    self->is_wake_posted_.store(false);
    self->check();
  });
}

void DelayedOperation::check() {
  if (!is_complete_ && is_ready()) complete(Completion::ready);
}

void DelayedOperation::set_deadline(MonotonicNs deadline) {
  if (timer_ != 0) loop_.cancel(timer_);
  timer_ = loop_.schedule(deadline, [weak = weak_from_this()] {
    const std::shared_ptr<DelayedOperation> self = weak.lock();
    if (!self || self->is_complete_) return;
    self->timer_ = 0;
    if (self->on_deadline()) return self->complete(Completion::timed_out);
    self->check();
  });
}

// Every caller holds a shared_ptr, so the operation survives its removal from the registry.
void DelayedOperation::complete(Completion completion) {
  if (std::exchange(is_complete_, true)) return;
  if (timer_ != 0) loop_.cancel(timer_);
  if (is_registered_) registry_.remove(*this);
  on_complete(completion);
}

void DelayedOperations::add(const std::shared_ptr<DelayedOperation>& operation) {
  {
    MutexLock lock(mu_);
    by_connection_.emplace(operation->connection_id_, operation);
    if (!is_shut_down_) return;
  }
  post_shutdown(operation);
}

void DelayedOperations::remove(const DelayedOperation& operation) {
  MutexLock lock(mu_);
  for (auto [at, end] = by_connection_.equal_range(operation.connection_id_); at != end; ++at) {
    if (at->second.get() != &operation) continue;
    by_connection_.erase(at);
    return;
  }
}

void DelayedOperations::disconnect(std::uint64_t connection_id) {
  std::vector<std::shared_ptr<DelayedOperation>> operations;
  {
    MutexLock lock(mu_);
    for (auto [at, end] = by_connection_.equal_range(connection_id); at != end; ++at) operations.push_back(at->second);
  }
  for (const auto& operation : operations) operation->complete(DelayedOperation::Completion::disconnected);
}

void DelayedOperations::shut_down() {
  std::vector<std::shared_ptr<DelayedOperation>> operations;
  {
    MutexLock lock(mu_);
    is_shut_down_ = true;
    for (const auto& [connection_id, operation] : by_connection_) operations.push_back(operation);
  }
  for (const auto& operation : operations) post_shutdown(operation);
}

void DelayedOperations::post_shutdown(const std::shared_ptr<DelayedOperation>& operation) {
  operation->loop_.post([weak = std::weak_ptr(operation)] {
    if (const auto alive = weak.lock()) alive->complete(DelayedOperation::Completion::shut_down);
  });
}

std::size_t DelayedOperations::size() const {
  MutexLock lock(mu_);
  return by_connection_.size();
}

}  // namespace cordwood::broker
