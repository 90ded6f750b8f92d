// storage/full_disk.h — going on where a disk has no room: docs/decisions/0009-full-disk.md.
#pragma once

#include <atomic>
#include <cstdint>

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

  void set(ByteCount bytes) { bytes_.store(bytes.value, std::memory_order_relaxed); }
  // Whether there is still some after these bytes.
  bool take(ByteCount bytes) {
    return bytes_.load(std::memory_order_relaxed) >= kPlenty.value ||
           bytes_.fetch_sub(bytes.value, std::memory_order_relaxed) >= bytes.value;
  }

 private:
  std::atomic<std::int64_t> bytes_{kPlenty.value};
};

}  // namespace cordwood::storage
