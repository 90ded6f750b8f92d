#include "broker/replication/delayed_operation.h"

#include <utility>
#include <vector>

namespace cordwood::broker {
namespace {

thread_local DeferredWakes* innermost_deferred_wakes = nullptr;

}  // namespace

DeferredWakes::DeferredWakes() : outer_(std::exchange(innermost_deferred_wakes, this)) {}

DeferredWakes::~DeferredWakes() {
  innermost_deferred_wakes = outer_;
  for (const BoundFunction& wake : wakers_) wake();
}

void DelayedOperation::start() {
  check();
  if (!is_complete_) wait();
}

void DelayedOperation::wait() {
  registry_.add(shared_from_this());
}

void DelayedOperation::wake() {
  if (innermost_deferred_wakes != nullptr) return innermost_deferred_wakes->wakers_.push_back(waker());
  if (is_wake_posted_.exchange(true)) return;
  loop_.post_bound(BoundFunction::weak(weak_from_this(), [this] {
    // Cleared first, so that a change during the check causes another check.
    is_wake_posted_.store(false);
    check();
  }));
}

BoundFunction DelayedOperation::waker() {
  return BoundFunction::weak(weak_from_this(), [this] { wake(); });
}

void DelayedOperation::check() {
  if (!is_complete_ && is_ready()) complete(Completion::ready);
}

void DelayedOperation::set_deadline(MonotonicNs deadline) {
  if (timer_ != 0) loop_.cancel(timer_);
  const auto expire = [this] {
    if (is_complete_) return;
    timer_ = 0;
    if (on_deadline()) return complete(Completion::timed_out);
    check();
  };
  timer_ = loop_.schedule_bound(deadline, BoundFunction::weak(weak_from_this(), expire));
}

// Every caller holds a shared_ptr, so the operation survives its removal from the registry.
void DelayedOperation::complete(Completion completion) {
  if (std::exchange(is_complete_, true)) return;
  if (timer_ != 0) loop_.cancel(timer_);
  if (shard_ != nullptr) DelayedOperations::remove(*this);
  on_complete(completion);
}

void DelayedOperations::add(const std::shared_ptr<DelayedOperation>& operation) {
  DelayedOperationShard& shard = shards_.local();
  operation->shard_ = &shard;
  {
    MutexLock lock(shard.mu);
    shard.by_connection.emplace(operation->connection_id_, operation);
    if (!shard.is_shut_down) return;
  }
  post_shutdown(operation);
}

void DelayedOperations::remove(const DelayedOperation& operation) {
  DelayedOperationShard& shard = *operation.shard_;
  MutexLock lock(shard.mu);
  for (auto [at, end] = shard.by_connection.equal_range(operation.connection_id_); at != end; ++at) {
    if (at->second.get() != &operation) continue;
    shard.by_connection.erase(at);
    return;
  }
}

// Threads other than the connection's loop may have registered its operations, so every shard is searched.
void DelayedOperations::disconnect(std::uint64_t connection_id) {
  std::vector<std::shared_ptr<DelayedOperation>> operations;
  shards_.for_each([&](DelayedOperationShard& shard) {
    MutexLock lock(shard.mu);
    for (auto [at, end] = shard.by_connection.equal_range(connection_id); at != end; ++at) {
      operations.push_back(at->second);
    }
  });
  for (const auto& operation : operations) operation->complete(DelayedOperation::Completion::disconnected);
}

void DelayedOperations::shut_down() {
  std::vector<std::shared_ptr<DelayedOperation>> operations;
  shards_.for_each([&](DelayedOperationShard& shard) {
    MutexLock lock(shard.mu);
    shard.is_shut_down = true;
    for (const auto& [connection_id, operation] : shard.by_connection) operations.push_back(operation);
  });
  for (const auto& operation : operations) post_shutdown(operation);
}

void DelayedOperations::post_shutdown(const std::shared_ptr<DelayedOperation>& operation) {
  operation->loop_.post([weak = std::weak_ptr(operation)] {
    if (const auto alive = weak.lock()) alive->complete(DelayedOperation::Completion::shut_down);
  });
}

std::size_t DelayedOperations::size() const {
  std::size_t size = 0;
  shards_.for_each([&](DelayedOperationShard& shard) {
    MutexLock lock(shard.mu);
    size += shard.by_connection.size();
  });
  return size;
}

bool DelayedOperations::has_waiting(std::uint64_t connection_id) const {
  bool found = false;
  shards_.for_each([&](DelayedOperationShard& shard) {
    MutexLock lock(shard.mu);
    found = found || shard.by_connection.contains(connection_id);
  });
  return found;
}

}  // namespace cordwood::broker
