// The connections of a server that have not completed their TLS handshake or SASL login, oldest first.
//
// They must not keep other clients out, so a listener that has no free slot evicts one of them.
// Thread safety: safe for all threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/mutex.h"

namespace cordwood::net {

class PendingLogins {
 public:
  struct Login {
    std::string listener;
    std::string address;
    MonotonicNs started;
  };
  // An empty field matches every connection.
  struct Filter {
    std::string_view listener;
    std::string_view address;
  };
  enum class Eviction : std::uint8_t { evicted, too_recent, no_match };

  // `close` is called without a lock, and must close the connection with that id soon.
  PendingLogins(std::size_t capacity, std::function<void(std::uint64_t)> close)
      : capacity_(capacity), close_(std::move(close)) {}

  // Returns a quarter of the process's descriptors, but at most 4,096.
  static std::size_t default_capacity();

  // Ids ascend with time.
  void add(std::uint64_t id, Login login);
  // Ignores an unknown id.
  void remove(std::uint64_t id);
  bool is_full() const;

  // Evicts the oldest matching connection, unless it started after `started_by`.
  Eviction evict_oldest(Filter filter, MonotonicNs started_by);

 private:
  const std::size_t capacity_;
  const std::function<void(std::uint64_t)> close_;
  mutable Mutex mu_;
  std::map<std::uint64_t, Login> logins_ GUARDED_BY(mu_);
};

}  // namespace cordwood::net
