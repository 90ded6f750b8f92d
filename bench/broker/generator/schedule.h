// The times at which the requests of an open loop are due.
#pragma once

#include <cstdint>

namespace cordwood::bench {

// Requests are evenly spaced and go to the connections in turn. The times depend on nothing that the broker does, and
// latency counts from them. A broker that stalls is therefore charged for every request that had to wait, not only for
// those in flight (no coordinated omission).
struct Schedule {
  std::int64_t start_ns = 0;
  std::int64_t rate = 1;  // requests per second over all connections
  std::int64_t connections = 1;

  // `sequence` counts the requests of one connection from 0.
  std::int64_t due_ns(std::int64_t connection, std::int64_t sequence) const {
    constexpr std::int64_t kSecondNs = 1'000'000'000;
    const std::int64_t request = sequence * connections + connection;
    return start_ns + request / rate * kSecondNs + request % rate * kSecondNs / rate;
  }
};

// Divides `total` among `parts`. The first parts get the remainder, as they do in a Schedule.
inline std::int64_t share_of(std::int64_t total, std::int64_t parts, std::int64_t part) {
  return total / parts + (part < total % parts ? 1 : 0);
}

}  // namespace cordwood::bench
