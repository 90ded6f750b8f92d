#include "record/stream/work_memory.h"

#include <fmt/format.h>
#include <sys/mman.h>

#include <algorithm>
#include <cstdint>
#include <utility>

namespace cordwood::record {
namespace {

std::int64_t mib_rounded_up(std::size_t bytes) {
  return (static_cast<std::int64_t>(bytes) + MiB - 1) / MiB;
}

}  // namespace

WorkMemory::WorkMemory(const DecompressionLimits& limits)
    : pool_(limits.memory),
      when_short_(limits.when_memory_is_short),
      free_bytes_(static_cast<std::size_t>(std::max<std::int64_t>(limits.max_whole_batch.value, 0))) {}

bool WorkMemory::charge(std::size_t bytes) {
  const std::size_t total = used_ + bytes;
  if (pool_ != nullptr && total > free_bytes_ + reserved_) {
    const std::size_t needed = total - free_bytes_;
    const ByteCount missing{static_cast<std::int64_t>(needed - reserved_)};
    std::optional<MemoryReservation> reservation =
        when_short_ == WhenMemoryIsShort::fail ? pool_->try_reserve(missing) : pool_->reserve_anyway(missing);
    if (!reservation) {
      never_fits_ = std::cmp_greater(needed, pool_->capacity().value);
      shortage_ = Error{
          Errc::locked,
          never_fits_ ? fmt::format("the batch needs at least {} MiB of memory, but cordwood.max.memory.bytes leaves "
                                    "only {} MiB for large batches",
                                    mib_rounded_up(needed), pool_->capacity().value / MiB)
                      : fmt::format("the batch needs at least {} MiB of memory, and other work is using that memory",
                                    mib_rounded_up(needed))};
      return false;
    }
    reservations_.push_back(std::move(*reservation));
    reserved_ = needed;
  }
  used_ = total;
  return true;
}

void WorkMemory::note_failed_allocation(std::size_t bytes) {
  shortage_ = Error{Errc::locked, fmt::format("the batch needs at least {} MiB of memory, which the system cannot give",
                                              mib_rounded_up(used_ + bytes))};
}

WorkBuffer::~WorkBuffer() {
  if (data_ != nullptr) ::munmap(data_, size_);
  memory_.refund(size_);
}

bool WorkBuffer::grow_to(std::size_t min_size) {
  if (min_size <= size_) return true;
  constexpr std::size_t kMaxPageSize = 64 * KiB;
  const std::size_t size = (std::max(min_size, size_ + size_ / 8) + kMaxPageSize - 1) / kMaxPageSize * kMaxPageSize;
  if (!memory_.charge(size - size_)) return false;
  void* const data = data_ == nullptr
                         ? ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)
                         : ::mremap(data_, size_, size, MREMAP_MAYMOVE);
  if (data == MAP_FAILED) {
    memory_.refund(size - size_);
    memory_.note_failed_allocation(size - size_);
    return false;
  }
  data_ = static_cast<std::byte*>(data);
  size_ = size;
  return true;
}

}  // namespace cordwood::record
