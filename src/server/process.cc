#include "server/process.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "base/check.h"

namespace cordwood::server {
namespace {

constexpr int kStopSignals[] = {SIGTERM, SIGINT, SIGHUP};

// Leaves out a signal that the process inherited as ignored, as a JVM does; nohup(1) relies on this. Blocking such a
// signal would not do, because Linux queues a blocked signal even if it is ignored.
sigset_t stop_signals() {
  sigset_t set;
  ::sigemptyset(&set);
  for (const int number : kStopSignals) {
    struct sigaction action{};
    if (::sigaction(number, nullptr, &action) != 0 || action.sa_handler != SIG_IGN) ::sigaddset(&set, number);
  }
  return set;
}

void end_at_once(int) {
  if (note_stop_signal()) ::_exit(130);
}

}  // namespace

bool note_stop_signal() {
  constexpr std::int64_t kSameRequestNs = 500'000'000;
  constexpr std::int64_t kNever = -1;
  static constinit std::atomic<std::int64_t> first_signal_ns{kNever};
  static_assert(std::atomic<std::int64_t>::is_always_lock_free);
  timespec now{};
  ::clock_gettime(CLOCK_MONOTONIC, &now);
  const std::int64_t now_ns = std::int64_t{now.tv_sec} * 1'000'000'000 + now.tv_nsec;
  std::int64_t first_ns = kNever;
  return !first_signal_ns.compare_exchange_strong(first_ns, now_ns) && now_ns - first_ns >= kSameRequestNs;
}

void take_over_signals() {
  sigset_t set = stop_signals();
  CHECK(::pthread_sigmask(SIG_BLOCK, &set, nullptr) == 0, "pthread_sigmask");
  ::signal(SIGPIPE, SIG_IGN);
}

std::optional<int> wait_for_stop_signal(const ParentWatch* parent) {
  sigset_t set = stop_signals();
  if (parent != nullptr) {
    constexpr int kPollIntervalMs = 100;  // where a descriptor is not available
    const net::UniqueFd signals(::signalfd(-1, &set, SFD_CLOEXEC));
    pollfd events[] = {{signals.get(), POLLIN, 0}, {parent->descriptor(), POLLIN, 0}};
    const int timeout_ms = signals.valid() && parent->descriptor() >= 0 ? -1 : kPollIntervalMs;
    while (!stop_signal_is_pending()) {
      if (parent->has_exited()) return std::nullopt;
      ::poll(events, std::size(events), timeout_ms);
    }
  }
  int number = 0;
  CHECK(::sigwait(&set, &number) == 0, "sigwait");
  return number;
}

void end_on_next_stop_signal() {
  note_stop_signal();
  const sigset_t set = stop_signals();
  struct sigaction action{};
  action.sa_handler = end_at_once;
  action.sa_flags = SA_RESTART;  // a repeat of the first signal must not disturb the shutdown
  sigset_t impatient;
  ::sigemptyset(&impatient);
  for (const int second : {SIGTERM, SIGINT}) {
    if (::sigismember(&set, second) != 1) continue;
    ::sigaction(second, &action, nullptr);
    ::sigaddset(&impatient, second);
  }
  ::pthread_sigmask(SIG_UNBLOCK, &impatient, nullptr);
}

const char* signal_name(int number) { return number == SIGTERM ? "SIGTERM" : number == SIGINT ? "SIGINT" : "SIGHUP"; }

bool stop_signal_is_pending() {
  sigset_t pending;
  if (::sigpending(&pending) != 0) return false;
  const sigset_t set = stop_signals();
  return std::ranges::any_of(kStopSignals, [&](int number) {
    return ::sigismember(&set, number) == 1 && ::sigismember(&pending, number) == 1;
  });
}

void shrink_thread_stacks_if_limited() {
  constexpr std::size_t kStackBytes = std::size_t{2} << 20;
  const auto is_limited = [](int resource) {
    rlimit limit{};
    return ::getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
  };
  pthread_attr_t attributes;
  if ((!is_limited(RLIMIT_AS) && !is_limited(RLIMIT_DATA)) || ::pthread_attr_init(&attributes) != 0) return;
  if (::pthread_attr_setstacksize(&attributes, kStackBytes) == 0) ::pthread_setattr_default_np(&attributes);
  ::pthread_attr_destroy(&attributes);
}

void halt() { ::_exit(1); }

void raise_open_files_limit() {
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur == files.rlim_max) return;
  files.rlim_cur = files.rlim_max;
  // Refused, the broker runs with what it has.
  (void)::setrlimit(RLIMIT_NOFILE, &files);
}

}  // namespace cordwood::server
