// Counts the outcomes of TLS handshakes, and the connections that were closed before they had authenticated.
//
// Thread safety: safe for all threads, after attach().
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/metrics/registry.h"

namespace cordwood::net {

class LoginMetrics {
 public:
  enum class Handshake : std::uint8_t { succeeded, failed };
  enum class Closing : std::uint8_t { timeout, evicted };

  // Until this is called, nothing is counted. `registry` must outlive all counting.
  void attach(metrics::Registry& registry, std::vector<std::string> listeners);

  void count(const std::string& listener, Handshake result) const;
  void count(const std::string& listener, Closing reason) const;

 private:
  void add(metrics::Counter* counter, const std::string& listener, std::size_t outcome) const;

  std::vector<std::string> listeners_;
  metrics::Counter* handshakes_ = nullptr;
  metrics::Counter* closings_ = nullptr;
};

}  // namespace cordwood::net
