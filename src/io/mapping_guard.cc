#include "io/mapping_guard.h"

#include <signal.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <map>

#include "base/check.h"
#include "base/mutex.h"

namespace cordwood::io {
namespace {

// A signal handler gets no arguments from its owner, so there is one registry for the process.
class GuardedMappings {
 public:
  static GuardedMappings& instance() {
    // Never destroyed: other threads may still use mappings while the process exits.
    static GuardedMappings* const mappings = new GuardedMappings();
    return *mappings;
  }

  void add(MutableBytesView mapping, std::atomic<bool>& faulted) {
    MutexLock lock(mu_);
    by_start_[mapping.data()] = {mapping.size(), &faulted};
  }

  void remove(std::byte* start) {
    MutexLock lock(mu_);
    by_start_.erase(start);
  }

 private:
  struct Mapping {
    std::size_t size = 0;
    std::atomic<bool>* faulted = nullptr;
  };

  GuardedMappings() {
    struct sigaction action{};
    action.sa_sigaction = on_signal;
    action.sa_flags = SA_SIGINFO | SA_ONSTACK;
    CHECK(::sigaction(SIGBUS, &action, &previous_) == 0, "cannot install the SIGBUS handler");
  }

  static void on_signal(int number, siginfo_t* info, void* context) {
    const int saved_errno = errno;
    const bool is_fault = info->si_code > 0;  // as opposed to a signal sent by kill(2)
    if (!is_fault || !instance().replace_with_zeros(static_cast<std::byte*>(info->si_addr))) {
      instance().forward(number, info, context, is_fault);
    }
    errno = saved_errno;
  }

  // The lock is safe in the handler: a fault interrupts the thread that caused it, and no thread touches a mapping
  // while it holds the lock. Nothing here allocates.
  bool replace_with_zeros(std::byte* address) {
    MutexLock lock(mu_);
    const auto after = by_start_.upper_bound(address);
    if (after == by_start_.begin()) return false;
    const auto& [start, mapping] = *std::prev(after);
    if (address >= start + mapping.size) return false;
    // The flag comes first, so that a thread that reads the zeros also sees it.
    mapping.faulted->store(true);
    // The raw system call bypasses the wrappers of sanitizers, which must not run in a signal handler.
    constexpr long kFlags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED | MAP_NORESERVE;
    return ::syscall(SYS_mmap, start, mapping.size, long{PROT_READ | PROT_WRITE}, kFlags, -1L, 0L) != -1;
  }

  void forward(int number, siginfo_t* info, void* context, bool is_fault) const {
    if (previous_.sa_handler == SIG_IGN && !is_fault) return;
    if (previous_.sa_handler == SIG_DFL || previous_.sa_handler == SIG_IGN) {
      ::signal(number, SIG_DFL);
      ::raise(number);
    } else if ((previous_.sa_flags & SA_SIGINFO) != 0) {
      previous_.sa_sigaction(number, info, context);
    } else {
      previous_.sa_handler(number);
    }
  }

  struct sigaction previous_{};
  Mutex mu_;
  std::map<std::byte*, Mapping> by_start_ GUARDED_BY(mu_);
};

}  // namespace

MappingGuard::MappingGuard(MutableBytesView mapping, std::atomic<bool>& faulted) : start_(mapping.data()) {
  GuardedMappings::instance().add(mapping, faulted);
}

MappingGuard::~MappingGuard() {
  GuardedMappings::instance().remove(start_);
}

std::size_t page_size() {
  return static_cast<std::size_t>(::getpagesize());
}

}  // namespace cordwood::io
