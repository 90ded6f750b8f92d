#include "bench/sharing/trace.h"

#include <execinfo.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <pthread.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <map>
#include <mutex>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

namespace cordwood::bench::sharing {
namespace {

constexpr std::size_t kLineBytes = 64;
constexpr std::size_t kMaxLoops = 64;
constexpr std::array kAccessNames{"read", "write", "atomic read", "atomic write", "lock"};

using Stack = std::vector<std::uintptr_t>;

Stack current_stack() {
  constexpr int kMaxFrames = 48;
  std::array<void*, kMaxFrames> frames{};
  Stack stack(static_cast<std::size_t>(::backtrace(frames.data(), kMaxFrames)));
  for (std::size_t i = 0; i < stack.size(); ++i) stack[i] = reinterpret_cast<std::uintptr_t>(frames.at(i));
  return stack;
}

std::int64_t read_clock_ns(clockid_t clock) {
  timespec time{};
  ::clock_gettime(clock, &time);
  return time.tv_sec * 1'000'000'000 + time.tv_nsec;
}

// The loops whose caches would hold some data, if each loop had a core and an unbounded cache.
class Holders {
 public:
  // Returns whether the access must fetch the data from another cache, or invalidate it there.
  bool access(std::uint64_t loop_bit, bool is_write) {
    const bool is_transfer = is_write ? (loops_ & ~loop_bit) != 0 : was_written_ && (loops_ & loop_bit) == 0;
    loops_ = is_write ? loop_bit : loops_ | loop_bit;
    was_written_ = was_written_ || is_write;
    return is_transfer;
  }

 private:
  std::uint64_t loops_ = 0;
  bool was_written_ = false;
};

struct Line {
  struct Site {
    std::int64_t transfers = 0;
    Stack stack;  // of the first of them
  };
  Holders holders;
  // A transfer that would also happen if lines had one byte is true sharing. Any other is false sharing.
  std::array<Holders, kLineBytes> byte_holders;
  std::uint64_t loops = 0;
  std::int64_t accesses = 0;
  std::int64_t true_transfers = 0;
  std::map<std::pair<std::size_t, Access>, Site> sites;  // by offset in the line
};

struct LockSite {
  Stack stack;
  std::vector<std::int64_t> holds_ns;
};

struct Loop {
  std::string name;
  std::uint64_t bit = 0;
  clockid_t cpu_clock = 0;
  std::int64_t first_cpu_ns = 0;

  struct HeldLock {
    const void* lock;
    const void* caller;
    std::int64_t since_ns;
  };
  std::vector<HeldLock> held;
  std::mutex mu;                                                  // guards `locks`
  std::map<std::pair<const void*, const void*>, LockSite> locks;  // by lock and caller
};

struct Trace {
  std::mutex mu;
  std::vector<Loop*> loops;
  std::unordered_map<std::uintptr_t, Line> lines;
};

// These are plain variables with compiler built-ins, because the linker may choose an instrumented copy of any function
// of the standard library, and that would call the hooks again. Loops may still use the trace when it has been
// finished, so it is never freed.
Trace* trace = nullptr;
bool is_recording = false;
thread_local bool is_ignored = false;  // this thread is not recorded, or is inside the tracer
thread_local bool is_loop = false;
thread_local Loop* this_loop = nullptr;

Loop* register_loop() {
  std::array<char, 16> name{};
  ::pthread_getname_np(::pthread_self(), name.data(), name.size());
  if (!std::string_view(name.data()).starts_with("net-")) return nullptr;
  const std::lock_guard lock(trace->mu);
  if (trace->loops.size() == kMaxLoops) return nullptr;
  auto* loop = new Loop{.name = name.data(), .bit = std::uint64_t{1} << trace->loops.size()};
  ::pthread_getcpuclockid(::pthread_self(), &loop->cpu_clock);
  loop->first_cpu_ns = read_clock_ns(loop->cpu_clock);
  return trace->loops.emplace_back(loop);
}

template <class Function>
void if_recorded(Function function) {
  if (!__atomic_load_n(&is_recording, __ATOMIC_ACQUIRE) || !is_loop || is_ignored) return;
  is_ignored = true;
  if (this_loop == nullptr) this_loop = register_loop();
  if (this_loop == nullptr) return;
  function(*this_loop);
  is_ignored = false;
}

void access_line(Line& line, std::size_t offset, std::size_t size, Access access, std::uint64_t loop_bit) {
  const bool is_write = access != Access::read && access != Access::atomic_read;
  line.loops |= loop_bit;
  ++line.accesses;
  bool is_true = false;
  for (std::size_t i = offset; i < offset + size; ++i) is_true |= line.byte_holders.at(i).access(loop_bit, is_write);
  if (is_true) ++line.true_transfers;
  if (!line.holders.access(loop_bit, is_write)) return;
  Line::Site& site = line.sites[{offset, access}];
  if (site.transfers++ == 0) site.stack = current_stack();
}

std::string lines_as_json() {
  std::vector<std::string> lines;
  for (const auto& [number, line] : trace->lines) {
    if (line.sites.empty()) continue;
    std::vector<std::string> sites;
    for (const auto& [key, site] : line.sites) {
      sites.push_back(fmt::format(R"({{"offset": {}, "access": "{}", "transfers": {}, "stack": {}}})", key.first,
                                  kAccessNames.at(std::to_underlying(key.second)), site.transfers, site.stack));
    }
    lines.push_back(fmt::format(R"({{"loop_mask": {}, "accesses": {}, "true_transfers": {}, "sites": [{}]}})",
                                line.loops, line.accesses, line.true_transfers, fmt::join(sites, ", ")));
  }
  return fmt::format("[{}]", fmt::join(lines, ",\n"));
}

std::string locks_as_json() {
  std::vector<std::string> sites;
  for (Loop* loop : trace->loops) {
    const std::lock_guard lock(loop->mu);
    for (auto& [key, site] : loop->locks) {
      // The median leaves out the times when the thread was preempted while it held the lock.
      std::ranges::sort(site.holds_ns);
      sites.push_back(fmt::format(R"({{"lock": "{}", "loop_mask": {}, "count": {}, "median_ns": {}, "stack": {}}})",
                                  key.first, loop->bit, site.holds_ns.size(), site.holds_ns[site.holds_ns.size() / 2],
                                  site.stack));
    }
  }
  return fmt::format("[{}]", fmt::join(sites, ",\n"));
}

std::string loops_as_json() {
  std::vector<std::string> loops;
  for (const Loop* loop : trace->loops) {
    loops.push_back(fmt::format(R"({{"name": "{}", "cpu_ns": {}}})", loop->name,
                                read_clock_ns(loop->cpu_clock) - loop->first_cpu_ns));
  }
  return fmt::format("[{}]", fmt::join(loops, ", "));
}

}  // namespace

void mark_as_loop() {
  is_loop = true;
}

void start_trace() {
  current_stack();  // loads the unwinder
  trace = new Trace;
  __atomic_store_n(&is_recording, true, __ATOMIC_RELEASE);
}

std::string finish_trace() {
  __atomic_store_n(&is_recording, false, __ATOMIC_RELEASE);
  const std::lock_guard lock(trace->mu);
  return fmt::format(R"("loops": {}, "locks": {}, "lines": {})", loops_as_json(), locks_as_json(), lines_as_json());
}

void record_access(const volatile void* address, std::size_t size, Access access) {
  if_recorded([&](const Loop& loop) {
    const std::lock_guard lock(trace->mu);
    for (std::uintptr_t at = reinterpret_cast<std::uintptr_t>(address), end = at + size; at < end;) {
      const std::size_t count = std::min(end - at, kLineBytes - at % kLineBytes);
      access_line(trace->lines[at / kLineBytes], at % kLineBytes, count, access, loop.bit);
      at += count;
    }
  });
}

void record_locked(const void* lock, const void* caller) {
  if_recorded([&](Loop& loop) { loop.held.push_back({lock, caller, read_clock_ns(CLOCK_MONOTONIC)}); });
}

void record_unlocked(const void* lock) {
  if_recorded([&](Loop& loop) {
    const std::int64_t now_ns = read_clock_ns(CLOCK_MONOTONIC);
    const auto held = std::ranges::find(loop.held, lock, &Loop::HeldLock::lock);
    if (held == loop.held.end()) return;  // it was taken before the trace started
    const std::lock_guard guard(loop.mu);
    LockSite& site = loop.locks[{lock, held->caller}];
    if (site.holds_ns.empty()) site.stack = current_stack();
    site.holds_ns.push_back(now_ns - held->since_ns);
    loop.held.erase(held);
  });
}

}  // namespace cordwood::bench::sharing
