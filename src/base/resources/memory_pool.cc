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
  if (bytes > capacity_ - used_) {
    if (bytes <= capacity_) ++rejections_;
    return std::nullopt;
  }
  used_ += bytes;
  return MemoryReservation(shared_from_this(), bytes);
}

MemoryReservation MemoryPool::reserve_anyway(ByteCount bytes) {
  const MutexLock lock(mu_);
  used_ += bytes;
  return {shared_from_this(), bytes};
}

ByteCount MemoryPool::used() const {
  const MutexLock lock(mu_);
  return used_;
}

std::uint64_t MemoryPool::rejections() const {
  const MutexLock lock(mu_);
  return rejections_;
}

void MemoryPool::release(ByteCount bytes) {
  const MutexLock lock(mu_);
  used_ -= bytes;
}

}  // namespace cordwood
