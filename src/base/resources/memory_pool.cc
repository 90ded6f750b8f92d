#include "base/resources/memory_pool.h"

#include <utility>

namespace cordwood {

MemoryReservation::MemoryReservation(std::shared_ptr<MemoryPool> pool, ByteCount bytes)
    : pool_(std::move(pool)), bytes_(bytes) {}

MemoryReservation::MemoryReservation(MemoryReservation&& other) noexcept
    : pool_(std::move(other.pool_)), bytes_(std::exchange(other.bytes_, ByteCount{0})) {}

MemoryReservation& MemoryReservation::operator=(MemoryReservation&& other) noexcept {
  MemoryReservation taken(std::move(other));
  std::swap(pool_, taken.pool_);
  std::swap(bytes_, taken.bytes_);
  return *this;
}

MemoryReservation::~MemoryReservation() {
  if (pool_) pool_->release(bytes_);
}

std::optional<MemoryReservation> MemoryPool::try_reserve(ByteCount bytes) {
  const MutexLock lock(mu_);
  if (bytes > capacity_ - used_) return std::nullopt;
  used_ += bytes;
  return MemoryReservation(shared_from_this(), bytes);
}

MemoryReservation MemoryPool::reserve_anyway(ByteCount bytes) {
  const MutexLock lock(mu_);
  used_ += bytes;
  return {shared_from_this(), bytes};
}

void MemoryPool::wait(ByteCount bytes, const void* owner, std::function<void()> wake) {
  const MutexLock lock(mu_);
  if (bytes <= capacity_ - used_) return wake();
  waiters_.push_back({bytes, owner, std::move(wake)});
}

void MemoryPool::forget_waiters(const void* owner) {
  const MutexLock lock(mu_);
  std::erase_if(waiters_, [&](const Waiter& waiter) { return waiter.owner == owner; });
}

bool MemoryPool::has_waiters() const {
  const MutexLock lock(mu_);
  return !waiters_.empty();
}

ByteCount MemoryPool::used() const {
  const MutexLock lock(mu_);
  return used_;
}

// Every waiter that fits is woken, in order of arrival, because an earlier one may have gone away.
void MemoryPool::release(ByteCount bytes) {
  const MutexLock lock(mu_);
  used_ = used_ - bytes;
  const ByteCount available = capacity_ - used_;
  std::erase_if(waiters_, [available](const Waiter& waiter) {
    if (waiter.bytes > available) return false;
    waiter.wake();
    return true;
  });
}

}  // namespace cordwood
