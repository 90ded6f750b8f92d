// storage/full_disk.h — going on where a disk has no room: docs/contributing/decisions/0009-full-disk.md.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/threads/per_thread.h"
#include "base/result.h"
#include "base/types.h"

namespace cordwood::storage {

// For a write that a log can do without: whether it was made. Errors: those of `written` other than no_space.
inline Result<bool> found_room(const Result<void>& written) {
  if (!written && written.error().code != Errc::no_space) return written.error();
  return written.has_value();
}

// What the logs of a directory may append before its free-space floor is reached, counted down between two looks at the
// disk. Safe for all threads.
class Headroom {
 public:
  // More than can be written until the next look. Then nothing is counted, and appends share no line of the cache.
  static constexpr ByteCount kPlenty{32 * GiB};

  void set(ByteCount bytes) {
    collect_unreported();
    bytes_.store(bytes.value, std::memory_order_relaxed);
  }
  // Whether there is still some after these bytes.
  bool take(ByteCount bytes) {
    const std::int64_t left = bytes_.load(std::memory_order_relaxed);
    if (left >= kPlenty.value) return true;
    std::int64_t taken = bytes.value;
    if (left - taken < kMaxUnreported) {
      taken += collect_unreported();
    } else {
      std::atomic<std::int64_t>& unreported = unreported_.local();
      if (unreported.fetch_add(taken, std::memory_order_relaxed) + taken < kReportBytes) return true;
      taken = unreported.exchange(0, std::memory_order_relaxed);
    }
    return bytes_.fetch_sub(taken, std::memory_order_relaxed) >= taken;
  }

 private:
  // Far from the floor, each thread subtracts its bytes from the shared counter in steps of this size.
  static constexpr std::int64_t kReportBytes = 4 * MiB;
  static constexpr std::int64_t kMaxUnreported = kReportBytes * std::int64_t{ThreadSlot::kCount};

  std::int64_t collect_unreported() {
    std::int64_t sum = 0;
    unreported_.for_each([&sum](std::atomic<std::int64_t>& bytes) {
      if (bytes.load(std::memory_order_relaxed) != 0) sum += bytes.exchange(0, std::memory_order_relaxed);
    });
    return sum;
  }

  PerThread<std::atomic<std::int64_t>> unreported_;
  std::atomic<std::int64_t> bytes_{kPlenty.value};
};

}  // namespace cordwood::storage
