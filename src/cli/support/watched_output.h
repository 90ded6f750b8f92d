// cli/support/watched_output.h — a stream that has something done while its reader keeps it waiting (`| less`).
#pragma once

#include <functional>
#include <optional>

#include "base/executor.h"
#include "base/mutex.h"
#include "command/session.h"

namespace cordwood::cli {

// Threads: one prints. `meanwhile` runs on a thread of this class, but only while the printing one is inside a write,
// which does not return before `meanwhile` has. So it may use what belongs to the printing thread, except `to`.
class WatchedOutput final : public Output {
 public:
  using Meanwhile = std::function<void(DurationMs waited)>;

  // Looks every `interval` whether a write is under way. `to` and `clock` must outlive it. Flush it at the end.
  WatchedOutput(Output& to, const Clock& clock, DurationMs interval, Meanwhile meanwhile);
  ~WatchedOutput() override { watcher_.stop(); }

  bool is_terminal() const override { return to_.is_terminal(); }
  std::size_t columns() const override { return to_.columns(); }

 private:
  bool deliver(std::string_view text) override;
  void set_writing_since(std::optional<MonotonicNs> since);
  void look();

  Output& to_;
  const Clock& clock_;
  DurationMs interval_;
  Meanwhile meanwhile_;
  Mutex mu_;
  std::optional<MonotonicNs> writing_since_ GUARDED_BY(mu_);
  ThreadExecutor watcher_;
};

}  // namespace cordwood::cli
