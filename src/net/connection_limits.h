// net/connection_limits.h — how many connections there may be, in all (max.connections) and from one address
// (max.connections.per.ip).
//
// As Kafka: at the total limit the listener stops accepting until a connection ends, so that clients wait in the
// backlog; a connection beyond its address's limit is accepted and closed. A listener may have a limit of its own,
// and the total limit does not stop the inter-broker listener (KIP-402). The descriptor and memory budgets act like the
// total limit, except that idle connections are closed for new ones (net/admission/slot_reclaimer.h).
// Safe for all threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/mutex.h"

namespace cordwood::net {

class ConnectionLimits {
 public:
  struct Settings {
    std::int64_t max_connections = INT32_MAX;
    std::int64_t max_connections_per_ip = INT32_MAX;
    // max.connections.per.ip.overrides, keyed by the address as SocketAddress::host() writes it.
    std::map<std::string, std::int64_t> overrides;
    std::map<std::string, std::int64_t> listeners;  // max.connections by listener name
    std::string exempt_listener;                    // may exceed max_connections; empty for none
    // Sets descriptors aside for `wanted` connections in all, and returns for how many it could. It is called under
    // the lock, and must not wait. If it is null, descriptors are no limit.
    std::function<std::int64_t(std::int64_t wanted)> claim_descriptors = nullptr;
    std::size_t max_delayed_closes = 64;  // for each listener: rejected connections that stay open to delay their clients
    std::int64_t affordable = INT32_MAX;  // by the memory budget; it acts like max_connections
  };
  enum class Limit : std::uint8_t { none, listener, total, descriptors, memory };

  ConnectionLimits(std::int64_t in_all, std::int64_t per_address) : settings_{in_all, per_address, {}, {}, {}} {}

  // This closes no open connection. Wakes listeners that wait for a free slot.
  void reconfigure(Settings settings);

  bool full() const;
  // The limit that keeps `listener` from accepting another connection.
  Limit reached(const std::string& listener) const;
  // Whether `listener` is the exempt one, and there are more connections than the limits allow in all.
  bool is_exceeded_by(const std::string& listener) const;
  // False when the address has as many as it may have.
  bool admit(const std::string& address, const std::string& listener);
  bool admit(const std::string& address) { return admit(address, {}); }
  // Admits a connection regardless of the limits, because another one is about to leave.
  void admit_replacement(const std::string& address, const std::string& listener);
  void leave(const std::string& address, const std::string& listener);
  void leave(const std::string& address) { leave(address, {}); }
  // Calls `wake` once, when a connection has left or the limits have changed.
  void when_one_leaves(std::function<void()> wake);
  std::int64_t count() const;
  std::int64_t count(const std::string& listener) const;
  std::size_t max_delayed_closes() const;

 private:
  std::int64_t claim_descriptors(std::int64_t wanted) const REQUIRES(mu_);

  mutable Mutex mu_;
  Settings settings_ GUARDED_BY(mu_);
  std::int64_t count_ GUARDED_BY(mu_) = 0;
  std::map<std::string, std::int64_t> by_address_ GUARDED_BY(mu_);
  std::map<std::string, std::int64_t> by_listener_ GUARDED_BY(mu_);
  std::vector<std::function<void()>> waiters_ GUARDED_BY(mu_);
};

}  // namespace cordwood::net
