// Counts the outcomes of SASL logins, and logs the failures at a limited rate.
//
// Thread safety: safe for all threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/metrics/registry.h"
#include "base/mutex.h"
#include "protocol/exchange.h"

namespace cordwood::broker {

enum class LoginKind : std::uint8_t { first, renewal };

class LoginMonitor {
 public:
  static constexpr int kMaxLinesPerInterval = 10;
  static constexpr DurationMs kLogInterval{10'000};

  // `registry`, `clock` and `logger` must outlive the monitor.
  LoginMonitor(const std::vector<std::string>& listeners, metrics::Registry& registry, const Clock& clock,
               Logger& logger);

  // `listener` is an index into the constructor's list.
  void succeeded(std::size_t listener, LoginKind kind);
  // `cause` may contain text from the client, but no secret.
  void failed(std::size_t listener, LoginKind kind, const protocol::Peer& peer, std::string_view cause);
  void expired(std::size_t listener);

 private:
  const Clock& clock_;
  Logger& logger_;
  metrics::Counter& logins_;
  metrics::Counter& renewals_;
  metrics::Counter& expired_sessions_;

  Mutex mu_;
  MonotonicNs interval_end_ GUARDED_BY(mu_){INT64_MIN};
  int lines_in_interval_ GUARDED_BY(mu_) = 0;
  std::uint64_t unlogged_failures_ GUARDED_BY(mu_) = 0;
};

}  // namespace cordwood::broker
