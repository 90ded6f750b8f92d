// Limits on the rate of new connections: for the broker, for each listener and for each IP address (KIP-612).
//
// As in Kafka, a rate is averaged over quota.window.num windows, so a burst of about ten seconds' worth is free. A
// connection beyond the rate of the broker or listener is served after a delay. One beyond the rate of its address is
// closed after a delay, and does not count. No delay is longer than one window.
//
// Thread safety: safe for all threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/types.h"

namespace cordwood::net {

class ConnectionRates {
 public:
  // Rates are in connections per second. An absent rate is unlimited.
  struct Settings {
    std::optional<std::int64_t> broker;
    std::map<std::string, std::int64_t> listeners;
    std::string exempt_listener;  // the rate of the broker does not apply to it
    std::optional<std::int64_t> default_per_address;
    std::map<std::string, std::int64_t> addresses;  // keyed as SocketAddress::host() writes them
    std::int64_t window_count = 11;
    DurationMs window{1000};
    bool operator==(const Settings&) const = default;
  };
  struct Verdict {
    DurationMs delay{0};
    bool must_close = false;
  };

  void reconfigure(Settings settings);
  // Counts a new connection.
  Verdict record(const std::string& listener, const std::string& address, MonotonicNs now);

 private:
  class Meter {
   public:
    // Returns the delay that one more connection would get.
    DurationMs delay_of_next(std::int64_t rate, const Settings& settings, MonotonicNs now);
    void add(const Settings& settings, MonotonicNs now);
    // Forgets old windows. Returns whether any is left.
    bool expire(const Settings& settings, MonotonicNs now);

   private:
    struct Window {
      MonotonicNs start;
      std::int64_t count = 0;
    };
    std::deque<Window> windows_;
  };

  DurationMs record_address(const std::string& address, MonotonicNs now) REQUIRES(mu_);

  Mutex mu_;
  Settings settings_ GUARDED_BY(mu_);
  Meter broker_ GUARDED_BY(mu_);
  std::map<std::string, Meter> listeners_ GUARDED_BY(mu_);
  std::map<std::string, Meter> addresses_ GUARDED_BY(mu_);
  MonotonicNs next_sweep_ GUARDED_BY(mu_);
};

}  // namespace cordwood::net
