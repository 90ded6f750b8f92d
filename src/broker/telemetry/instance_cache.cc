#include "broker/telemetry/instance_cache.h"

namespace cordwood::broker::telemetry {

ClientInstance* InstanceCache::find(Uuid id, MonotonicNs now) {
  const auto found = by_id_.find(id);
  if (found == by_id_.end()) return nullptr;
  const Position entry = found->second;
  if (entry->has_expired(now)) {
    erase(entry);
    return nullptr;
  }
  entry->used_at = now;
  entries_.splice(entries_.end(), entries_, entry);
  return &entry->instance;
}

ClientInstance& InstanceCache::insert(Uuid id, const ClientInstance& instance, std::uint64_t connection_id,
                                      MonotonicNs now) {
  while (!entries_.empty() && (entries_.size() >= kMaxInstances || entries_.front().has_expired(now))) {
    erase(entries_.begin());
  }
  const auto entry = entries_.insert(entries_.end(), {id, instance, connection_id, now});
  by_id_[id] = entry;
  by_connection_[connection_id] = entry;
  return entry->instance;
}

void InstanceCache::disconnect(std::uint64_t connection_id) {
  if (const auto found = by_connection_.find(connection_id); found != by_connection_.end()) erase(found->second);
}

void InstanceCache::clear() {
  by_connection_.clear();
  by_id_.clear();
  entries_.clear();
}

void InstanceCache::erase(Position entry) {
  const auto last = by_connection_.find(entry->connection_id);
  if (last != by_connection_.end() && last->second == entry) by_connection_.erase(last);
  by_id_.erase(entry->id);
  entries_.erase(entry);
}

}  // namespace cordwood::broker::telemetry
