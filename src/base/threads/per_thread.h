// One value for each thread, so that threads on different cores do not write to the same cache line.
//
// docs/contributing/internals/broker.md describes where it is used.
#pragma once

#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace cordwood {

// Data that different threads write should be this far apart: two cache lines, because processors fetch them in pairs.
inline constexpr std::size_t kFalseSharingBytes = 128;

// Numbers the threads of the process. A thread takes the lowest free number at its first call, and frees it when it
// ends.
class ThreadSlot {
 public:
  // This many threads at a time have a number of their own. Any others share a number with one of them.
  static constexpr std::size_t kCount = 64;

  // Less than kCount, and the same for the whole life of the thread.
  static std::size_t current() {
    if (slot_ == kCount) [[unlikely]] {
      claim();
    }
    return slot_;
  }

 private:
  [[gnu::noinline]] static void claim() {
    struct Owner {
      std::uint64_t bit = 0;
      ~Owner() { in_use_.fetch_and(~bit); }
    };
    thread_local Owner owner;

    std::uint64_t in_use = in_use_.load();
    while (in_use != UINT64_MAX) {
      const auto slot = static_cast<std::size_t>(std::countr_one(in_use));
      const std::uint64_t bit = std::uint64_t{1} << slot;
      if (!in_use_.compare_exchange_weak(in_use, in_use | bit)) continue;
      owner.bit = bit;
      slot_ = slot;
      return;
    }
    slot_ = next_shared_.fetch_add(1) % kCount;
  }

  static inline std::atomic<std::uint64_t> in_use_ = 0;  // one bit per number
  static inline std::atomic<std::size_t> next_shared_ = 0;
  static inline thread_local std::size_t slot_ = kCount;
};

// A value-initialized T for each ThreadSlot. A thread finds its value as the slot's previous owner left it.
//
// Thread safety: T must be safe for all threads, because threads may share a slot and for_each() visits every slot.
template <class T>
class PerThread {
 public:
  T& local() { return slots_.at(ThreadSlot::current()).value; }

  template <class Function>
  void for_each(Function function) {
    for (Slot& slot : slots_) function(slot.value);
  }

 private:
  struct alignas(kFalseSharingBytes) Slot {
    T value{};
  };
  std::array<Slot, ThreadSlot::kCount> slots_;
};

}  // namespace cordwood
