#include "cli/support/watched_output.h"

namespace cordwood::cli {

WatchedOutput::WatchedOutput(Output& to, const Clock& clock, DurationMs interval, Meanwhile meanwhile)
    : to_(to), clock_(clock), interval_(interval), meanwhile_(std::move(meanwhile)), watcher_(clock, "output-watcher") {
  watcher_.post([this] { look(); });
}

bool WatchedOutput::deliver(std::string_view text) {
  set_writing_since(clock_.monotonic());
  to_.write(text);
  to_.flush();
  set_writing_since({});
  return !to_.failed();
}

void WatchedOutput::set_writing_since(std::optional<MonotonicNs> since) {
  MutexLock lock(mu_);
  writing_since_ = since;
}

void WatchedOutput::look() {
  // The callback runs under the lock on purpose: that is what keeps the printing thread inside its write.
  MutexLock lock(mu_);
  if (writing_since_) meanwhile_({(clock_.monotonic() - *writing_since_).value / to_ns({1}).value});
  watcher_.schedule(clock_.monotonic() + to_ns(interval_), [this] { look(); });
}

}  // namespace cordwood::cli
