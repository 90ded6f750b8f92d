#include "io/page_cache.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <ctime>
#include <optional>

#include "io/mapping_guard.h"

namespace cordwood::io {
namespace {

constexpr std::int64_t kJustWrittenBytes = 1 * MiB;
// In a small memory limit, the kernel may write back and evict pages at once to make room for the next ones.
constexpr std::int64_t kMaxFreshBytes = 4 * MiB;
// How far beyond a cache miss the kernel is assumed to read ahead.
constexpr std::int64_t kMaxReadaheadBytes = 32 * MiB;
constexpr std::size_t kPagesPerWord = 64;

// Whether the page cache has an entry for every page of [position, end). Returns nullopt if cachestat is unavailable.
// The call is declared here because the headers of Debian 12 predate it.
std::optional<bool> has_cache_entries(int fd, FilePosition position, FilePosition end) {
  constexpr long kCachestatCall = 451;
  struct {
    std::uint64_t offset, length;
  } range{static_cast<std::uint64_t>(position.value), static_cast<std::uint64_t>((end - position).value)};
  struct {
    std::uint64_t cached, dirty, writeback, evicted, recently_evicted;
  } pages{};
  if (::syscall(kCachestatCall, fd, &range, &pages, 0) != 0) return std::nullopt;
  const std::uint64_t page = page_size();
  return pages.cached > (range.offset + range.length - 1) / page - range.offset / page;
}

// Whether every page of a page-aligned part of a mapping is in memory and completely read.
bool mapped_pages_are_loaded(const std::byte* start, std::size_t size) {
  std::array<unsigned char, 1024> states;
  const std::size_t page = page_size();
  const std::size_t step = states.size() * page;
  for (std::size_t done = 0; done < size; done += step) {
    const std::size_t length = std::min(step, size - done);
    if (::mincore(const_cast<std::byte*>(start + done), length, states.data()) != 0) return false;
    const auto is_loaded = [](unsigned char state) { return (state & 1) != 0; };
    if (!std::all_of(states.begin(), states.begin() + (length + page - 1) / page, is_loaded)) return false;
  }
  return true;
}

// The same for [position, end) of a file. The mapping is never touched, so it reads nothing.
bool file_pages_are_loaded(int fd, FilePosition position, FilePosition end) {
  const std::int64_t from = position.value - position.value % static_cast<std::int64_t>(page_size());
  const auto size = static_cast<std::size_t>(end.value - from);
  void* start = ::mmap(nullptr, size, PROT_READ, MAP_SHARED, fd, from);
  if (start == MAP_FAILED) return false;
  const bool loaded = mapped_pages_are_loaded(static_cast<const std::byte*>(start), size);
  ::munmap(start, size);
  return loaded;
}

// Only files in memory support seals. Unlike fstatfs, this call never waits for a file server.
bool is_on_tmpfs(int fd) {
  return ::fcntl(fd, F_GET_SEALS) >= 0;
}

}  // namespace

bool PageCacheProbe::is_cached(int fd, FilePosition position, ByteCount size) {
  if (size <= ByteCount{0} || is_in_memory_.load(std::memory_order_relaxed)) return true;
  const FilePosition end = position + size;
  if (method_.load(std::memory_order_relaxed) == Method::cachestat) {
    if (is_fresh(position, end)) return true;
    const std::optional<bool> has_entries = has_cache_entries(fd, position, end);
    if (!has_entries) method_.store(Method::nowait_read, std::memory_order_relaxed);
    // mincore below confirms a miss, because cachestat does not see the pages of a file on overlayfs.
    if (has_entries.value_or(false) && last_page_is_loaded(fd, position, end)) return true;
  } else if (was_just_written(position, end)) {
    // A read at the tail has read no header, which would have shown that older writes were evicted.
    std::byte first{};
    if (method_.load(std::memory_order_relaxed) == Method::mincore || is_fresh(position, end)) return true;
    if (try_read(fd, position, MutableBytesView(&first, 1))) return true;
  }
  if (file_pages_are_loaded(fd, position, end)) return true;
  note_miss(end);
  return false;
}

bool PageCacheProbe::try_read(int fd, FilePosition position, MutableBytesView into) {
  if (into.empty()) return true;
  const ByteCount size{std::ssize(into)};
  if (method_.load(std::memory_order_relaxed) != Method::mincore) {
    const iovec buffer{into.data(), into.size()};
    const ssize_t count = ::preadv2(fd, &buffer, 1, position.value, RWF_NOWAIT);
    if (count == size.value) return true;
    // A short count does not prove the end of the file: Linux 5.9 and 5.10 may return 0 for a cache miss.
    const bool is_unsupported = count < 0 && (errno == EOPNOTSUPP || errno == ENOSYS || errno == EPERM);
    if (!is_unsupported) {
      note_miss(position + size);
      return false;
    }
    is_in_memory_.store(is_on_tmpfs(fd), std::memory_order_relaxed);
    method_.store(Method::mincore, std::memory_order_relaxed);
  }
  return is_cached(fd, position, size) && ::pread(fd, into.data(), into.size(), position.value) == size.value;
}

// The page cache lives in real time, whatever clock the broker uses. The coarse clock needs no system call.
std::int64_t PageCacheProbe::now_ms() const {
  constexpr std::int64_t kNsPerMs = 1'000'000;
  if (clock_ != nullptr) return clock_->monotonic().value / kNsPerMs;
  timespec now{};
  ::clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
  return now.tv_sec * 1000 + now.tv_nsec / kNsPerMs;
}

void PageCacheProbe::note_write(FilePosition from, FilePosition end) {
  const bool is_new_run = from.value != written_end_.load(std::memory_order_relaxed);
  if (is_new_run) written_from_.store(from.value, std::memory_order_relaxed);
  // Starting again at half of the time leaves every write the other half.
  const std::int64_t now = now_ms();
  if (is_new_run || now - fresh_since_ms_.load(std::memory_order_relaxed) > kMaxFreshTime.value / 2) {
    fresh_from_.store(from.value, std::memory_order_relaxed);
    fresh_since_ms_.store(now, std::memory_order_release);
  }
  written_end_.store(end.value, std::memory_order_relaxed);
}

bool PageCacheProbe::is_fresh(FilePosition position, FilePosition end) const {
  const std::int64_t since_ms = fresh_since_ms_.load(std::memory_order_acquire);
  const std::int64_t written_end = written_end_.load(std::memory_order_relaxed);
  const std::int64_t from = std::max(fresh_from_.load(std::memory_order_relaxed), written_end - kMaxFreshBytes);
  return position.value >= from && end.value <= written_end && now_ms() - since_ms <= kMaxFreshTime.value;
}

bool PageCacheProbe::was_just_written(FilePosition position, FilePosition end) const {
  const std::int64_t written_end = written_end_.load(std::memory_order_relaxed);
  const std::int64_t from = std::max(written_from_.load(std::memory_order_relaxed), written_end - kJustWrittenBytes);
  return position.value >= from && end.value <= written_end;
}

// cachestat also counts pages that are still being read from the disk. Those reads complete roughly in order, so
// checking the last page is enough. Without an earlier miss nearby, no read is expected to be in progress.
bool PageCacheProbe::last_page_is_loaded(int fd, FilePosition position, FilePosition end) {
  if (position.value >= loading_end_.load(std::memory_order_relaxed)) return true;
  std::byte last{};
  const iovec buffer{&last, 1};
  return ::preadv2(fd, &buffer, 1, end.value - 1, RWF_NOWAIT) == 1;
}

// Concurrent calls may lose an update. That only makes a later check less exact.
void PageCacheProbe::note_miss(FilePosition end) {
  const std::int64_t loading_end = end.value + kMaxReadaheadBytes;
  if (loading_end > loading_end_.load(std::memory_order_relaxed)) {
    loading_end_.store(loading_end, std::memory_order_relaxed);
  }
  // The kernel is evicting this file, so earlier writes prove nothing.
  written_from_.store(written_end_.load(std::memory_order_relaxed), std::memory_order_relaxed);
  forget_fresh_writes();
}

ResidentPages::ResidentPages(BytesView mapping)
    : start_(mapping.data()),
      page_shift_(std::countr_zero(page_size())),
      seen_((mapping.size() >> page_shift_) / kPagesPerWord + 1) {}

bool ResidentPages::contains(BytesView part) {
  if (part.empty()) return true;
  const auto offset = static_cast<std::size_t>(part.data() - start_);
  const std::size_t last_page = (offset + part.size() - 1) >> page_shift_;
  for (std::size_t page = offset >> page_shift_; page <= last_page; ++page) {
    std::atomic<std::uint64_t>& word = seen_[page / kPagesPerWord];
    const std::uint64_t bit = std::uint64_t{1} << (page % kPagesPerWord);
    if ((word.load(std::memory_order_relaxed) & bit) != 0) continue;
    if (!mapped_pages_are_loaded(start_ + (page << page_shift_), 1)) return false;
    word.fetch_or(bit, std::memory_order_relaxed);
  }
  return true;
}

void ResidentPages::forget() {
  for (std::atomic<std::uint64_t>& word : seen_) word.store(0, std::memory_order_relaxed);
}

}  // namespace cordwood::io
