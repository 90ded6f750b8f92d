#include "base/metrics/thread_cells.h"

#include <sys/mman.h>

#include <bit>

#include "base/check.h"

namespace cordwood::metrics {
namespace {

// Two cache lines, because processors prefetch them in pairs.
constexpr std::size_t kCellAlignment = 128 / sizeof(std::uint64_t);

// One bit per copy. These only number the threads, so brokers in one process do not affect each other through them.
// Bit 0 is the shared copy.
std::atomic<std::uint64_t> copies_in_use = 1;
std::atomic<std::uint64_t> copies_ever_used = 1;

}  // namespace

ThreadCells::ThreadCells(std::size_t count) : stride_((count / kCellAlignment + 1) * kCellAlignment) {
  void* memory = ::mmap(nullptr, size_bytes(), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  CHECK(memory != MAP_FAILED, "no address space for {} bytes of metrics", size_bytes());
  // With huge pages, the first addition would make all copies resident.
  ::madvise(memory, size_bytes(), MADV_NOHUGEPAGE);
  cells_ = static_cast<std::uint64_t*>(memory);
}

ThreadCells::~ThreadCells() {
  ::munmap(cells_, size_bytes());
}

std::uint64_t ThreadCells::sum(std::size_t index) const {
  const auto copies = static_cast<std::size_t>(std::bit_width(copies_ever_used.load()));
  std::uint64_t total = 0;
  for (std::size_t copy = 0; copy < copies; ++copy) {
    total += std::atomic_ref(cells_[copy * stride_ + index]).load(std::memory_order_relaxed);
  }
  return total;
}

void ThreadCells::claim_copy() {
  // The next owner of a copy continues from the values that the previous one left in it.
  struct Owner {
    std::uint64_t bit = 0;
    ~Owner() {
      copy_of_thread_ = kSharedCopy;
      copies_in_use.fetch_and(~bit);
    }
  };
  thread_local Owner owner;

  copy_of_thread_ = kSharedCopy;
  std::uint64_t in_use = copies_in_use.load();
  while (in_use != UINT64_MAX) {
    const auto copy = static_cast<std::size_t>(std::countr_one(in_use));
    const std::uint64_t bit = std::uint64_t{1} << copy;
    if (!copies_in_use.compare_exchange_weak(in_use, in_use | bit)) continue;
    copies_ever_used.fetch_or(bit);
    owner.bit = bit;
    copy_of_thread_ = copy;
    return;
  }
}

}  // namespace cordwood::metrics
