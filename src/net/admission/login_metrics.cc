#include "net/admission/login_metrics.h"

#include <algorithm>
#include <utility>

namespace cordwood::net {

void LoginMetrics::attach(metrics::Registry& registry, std::vector<std::string> listeners) {
  listeners_ = std::move(listeners);
  handshakes_ = &registry.add_counter({"cordwood_tls_handshakes_total",
                                       "TLS handshakes with clients.",
                                       {{"listener", listeners_}, {"result", {"succeeded", "failed"}}}});
  closings_ = &registry.add_counter({"cordwood_unauthenticated_connections_closed_total",
                                     "Connections closed because they had not authenticated in time.",
                                     {{"listener", listeners_}, {"reason", {"timeout", "evicted"}}}});
}

void LoginMetrics::count(const std::string& listener, Handshake result) const {
  add(handshakes_, listener, static_cast<std::size_t>(result));
}

void LoginMetrics::count(const std::string& listener, Closing reason) const {
  add(closings_, listener, static_cast<std::size_t>(reason));
}

void LoginMetrics::add(metrics::Counter* counter, const std::string& listener, std::size_t outcome) const {
  constexpr std::size_t kOutcomes = 2;
  const auto found = std::ranges::find(listeners_, listener);
  if (found == listeners_.end()) return;
  counter->add(static_cast<std::size_t>(found - listeners_.begin()) * kOutcomes + outcome);
}

}  // namespace cordwood::net
