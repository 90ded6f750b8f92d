// Finds out whether parts of a file are in the kernel's page cache, without waiting for the disk. Private to io/.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/types.h"

namespace cordwood::io {

// The page cache checks of one open file. The probe learns from failed system calls which method works:
//
//   file system and kernel          try_read()               is_cached()
//   ext4, XFS, btrfs                preadv2(RWF_NOWAIT)      cachestat
//   the same before Linux 6.5       preadv2(RWF_NOWAIT)      mincore
//   overlayfs, NFS, FUSE            mincore, then pread      mincore
//   tmpfs                           pread                    always true
//
// Bytes that were written through this descriptor a moment ago, and not synced since, count as cached without a system
// call: the kernel cannot evict a page before it has written it back. mincore needs a temporary mapping and so costs
// three system calls. Where it is the only method, the last MiB written counts as cached at any age, unless
// RWF_NOWAIT shows that the first byte of the range is gone.
//
// Thread safety: safe for all threads. Every call must pass the same descriptor.
class PageCacheProbe {
 public:
  // The newest system call that the probe may try.
  enum class Method : std::uint8_t { cachestat, nowait_read, mincore };

  PageCacheProbe() = default;
  explicit PageCacheProbe(Method method) : method_(method) {}
  // For tests. `clock` must outlive the probe.
  explicit PageCacheProbe(const Clock& clock) : clock_(&clock) {}

  // Whether every page of the range is in memory. Returns false if the kernel cannot say.
  bool is_cached(int fd, FilePosition position, ByteCount size);
  // Fills all of `into` from the page cache. Returns false if it cannot, including at the end of the file and after an
  // I/O error, which is left for a blocking read to report.
  bool try_read(int fd, FilePosition position, MutableBytesView into);
  // Records that [from, end) was written through the descriptor. One thread at a time may write.
  void note_write(FilePosition from, FilePosition end);
  // Call it before the file is synced, which lets the kernel evict the written pages, or truncated.
  void forget_fresh_writes() { fresh_since_ms_.store(kNever, std::memory_order_relaxed); }

  // How long after a write its bytes may count as cached.
  static constexpr DurationMs kMaxFreshTime{500};

 private:
  static constexpr std::int64_t kNever = INT64_MIN / 2;

  std::int64_t now_ms() const;
  bool is_fresh(FilePosition position, FilePosition end) const;
  bool was_just_written(FilePosition position, FilePosition end) const;
  bool last_page_is_loaded(int fd, FilePosition position, FilePosition end);
  void note_miss(FilePosition end);

  const Clock* clock_ = nullptr;  // null for the kernel's
  std::atomic<Method> method_{Method::cachestat};
  std::atomic<bool> is_in_memory_{false};  // the file is on tmpfs
  // The latest run of consecutive writes.
  std::atomic<std::int64_t> written_from_{0};
  std::atomic<std::int64_t> written_end_{0};
  // The part of that run from this position on was written at or after this time.
  std::atomic<std::int64_t> fresh_from_{0};
  std::atomic<std::int64_t> fresh_since_ms_{kNever};
  // Below this position, reads from the disk may be in progress.
  std::atomic<std::int64_t> loading_end_{0};
};

// Remembers which pages of a mapping were found in memory, so that each page costs one mincore call.
// Thread safety: safe for all threads.
class ResidentPages {
 public:
  // `mapping` starts at a page boundary and must outlive this object.
  explicit ResidentPages(BytesView mapping);

  // Whether all pages of `part`, which lies inside the mapping, were in memory when they were last checked.
  bool contains(BytesView part);
  // Makes contains() check every page again.
  void forget();

 private:
  const std::byte* start_;
  int page_shift_;
  std::vector<std::atomic<std::uint64_t>> seen_;  // one bit per page
};

}  // namespace cordwood::io
