#include "broker/security/authentication/login_monitor.h"

#include <fmt/format.h>

#include <utility>

#include "base/text/log_escape.h"

namespace cordwood::broker {
namespace {

metrics::Counter& add_login_counter(metrics::Registry& registry, std::string name, std::string help,
                                    const std::vector<std::string>& listeners) {
  return registry.add_counter(
      {std::move(name), std::move(help), {{"listener", listeners}, {"result", {"success", "failure"}}}});
}

}  // namespace

LoginMonitor::LoginMonitor(const std::vector<std::string>& listeners, metrics::Registry& registry, const Clock& clock,
                           Logger& logger)
    : clock_(clock),
      logger_(logger),
      logins_(add_login_counter(registry, "cordwood_sasl_authentications_total", "SASL logins on new connections.",
                                listeners)),
      renewals_(add_login_counter(registry, "cordwood_sasl_reauthentications_total",
                                  "SASL logins that renew the session of a connection.", listeners)),
      expired_sessions_(registry.add_counter({"cordwood_sasl_expired_sessions_total",
                                              "Connections closed for a request after the end of their SASL session.",
                                              {{"listener", listeners}}})) {}

void LoginMonitor::succeeded(std::size_t listener, LoginKind kind) {
  (kind == LoginKind::first ? logins_ : renewals_).add(listener * 2);
}

void LoginMonitor::failed(std::size_t listener, LoginKind kind, const protocol::Peer& peer, std::string_view cause) {
  (kind == LoginKind::first ? logins_ : renewals_).add(listener * 2 + 1);
  std::uint64_t unlogged = 0;
  {
    const MonotonicNs now = clock_.monotonic();
    const MutexLock lock(mu_);
    if (now >= interval_end_) {
      interval_end_ = now + to_ns(kLogInterval);
      lines_in_interval_ = 0;
    }
    if (lines_in_interval_ == kMaxLinesPerInterval) {
      ++unlogged_failures_;
      return;
    }
    ++lines_in_interval_;
    unlogged = std::exchange(unlogged_failures_, 0);
  }
  logger_.warn("Failed {} from {} port {} on listener {}: {}{}",
               kind == LoginKind::first ? "authentication" : "re-authentication", peer.remote_host, peer.remote_port,
               peer.listener_name, escape_for_log(cause),
               unlogged == 0 ? "" : fmt::format(" ({} earlier failures were not logged)", unlogged));
}

void LoginMonitor::expired(std::size_t listener) {
  expired_sessions_.add(listener);
}

}  // namespace cordwood::broker
