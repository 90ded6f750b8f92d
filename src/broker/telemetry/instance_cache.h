// The client instances that a broker knows. An instance is forgotten when its lifetime has passed without a request,
// when its connection closes, or when it is the least recently used of too many. That costs its client nothing, because
// the next request creates it again with the same subscription id. The cache needs no timer.
//
// Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>

#include "base/uuid.h"
#include "broker/telemetry/client_instance.h"

namespace cordwood::broker::telemetry {

class InstanceCache {
 public:
  static constexpr std::size_t kMaxInstances = 16'384;  // as in Kafka

  // Counts as a use. Returns null if the instance is unknown. The pointer is valid until the next call of any method.
  ClientInstance* find(Uuid id, MonotonicNs now);
  // `id` must be unknown.
  ClientInstance& insert(Uuid id, const ClientInstance& instance, std::uint64_t connection_id, MonotonicNs now);
  // Forgets the last instance that the connection has created.
  void disconnect(std::uint64_t connection_id);
  void clear();
  std::size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    Uuid id;
    ClientInstance instance;
    std::uint64_t connection_id = 0;
    MonotonicNs used_at;

    bool has_expired(MonotonicNs now) const { return now >= used_at + to_ns(instance.lifetime()); }
  };
  using Position = std::list<Entry>::iterator;

  void erase(Position entry);

  std::list<Entry> entries_;  // least recently used first
  std::map<Uuid, Position> by_id_;
  std::map<std::uint64_t, Position> by_connection_;
};

}  // namespace cordwood::broker::telemetry
