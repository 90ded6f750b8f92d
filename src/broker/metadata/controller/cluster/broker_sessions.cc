#include "broker/metadata/controller/cluster/broker_sessions.h"

#include <algorithm>

namespace cordwood::broker::metadata::cluster {

BrokerSessions::BrokerSessions(DurationMs timeout, const Image& image, MonotonicNs now)
    : timeout_(to_ns(std::max(timeout, DurationMs{1}))) {
  for (const auto& [id, broker] : image.brokers) {
    if (!broker.fenced) sessions_[id] = {.broker_epoch = broker.epoch, .expiry = now + timeout_};
  }
}

const BrokerSessions::Session* BrokerSessions::find(const BrokerRegistration& broker) const {
  const auto at = sessions_.find(broker.id);
  return at == sessions_.end() || at->second.broker_epoch != broker.epoch ? nullptr : &at->second;
}

void BrokerSessions::heard(const Image& after, const protocol::BrokerHeartbeatRequest& request,
                           const protocol::BrokerHeartbeatResponse& response, MonotonicNs now) {
  const BrokerRegistration& broker = after.brokers.at(NodeId{request.broker_id});
  Session& session = sessions_[broker.id];
  if (session.broker_epoch != broker.epoch) session = {.broker_epoch = broker.epoch};
  session.expiry = now + timeout_;
  session.metadata_offset = Offset{request.current_metadata_offset};
  if (broker.in_controlled_shutdown && !session.handover_offset) {
    session.handover_offset = after.next_offset - OffsetDelta{1};
  }
  // Kafka lets the session run out instead, which makes a restarted broker wait for up to the whole timeout.
  if (response.should_shut_down) session.has_ended = true;
}

void BrokerSessions::end(const BrokerRegistration& broker) {
  sessions_[broker.id] = {.broker_epoch = broker.epoch, .has_ended = true};
}

bool BrokerSessions::is_alive(const BrokerRegistration& broker, MonotonicNs now) const {
  const Session* session = find(broker);
  return session != nullptr && !session->has_ended && now < session->expiry;
}

bool BrokerSessions::has_ended(const BrokerRegistration& broker) const {
  const Session* session = find(broker);
  return session != nullptr && session->has_ended;
}

bool BrokerSessions::is_handover_known(const Image& image, const BrokerRegistration& broker, Offset own_offset) const {
  const Session* session = find(broker);
  // The handover happened under the previous controller. The next heartbeat has an offset to compare with.
  if (session == nullptr || !session->handover_offset) return false;
  const Offset handover = *session->handover_offset;
  return own_offset >= handover && std::ranges::all_of(image.brokers, [&](const auto& entry) {
           const BrokerRegistration& other = entry.second;
           if (other.fenced || other.in_controlled_shutdown) return true;
           const Session* known = find(other);
           return known != nullptr && known->metadata_offset >= handover;
         });
}

std::vector<NodeId> BrokerSessions::expired(const Image& image, MonotonicNs now) const {
  std::vector<NodeId> brokers;
  for (const auto& [id, broker] : image.brokers) {
    if (!broker.fenced && !is_alive(broker, now)) brokers.push_back(id);
  }
  std::ranges::stable_sort(brokers, {}, [&](NodeId id) {
    const Session* session = find(image.brokers.at(id));
    return session == nullptr ? MonotonicNs{} : session->expiry;
  });
  return brokers;
}

MonotonicNs BrokerSessions::next_expiry(MonotonicNs now) const {
  MonotonicNs earliest = now + timeout_;
  for (const auto& [id, session] : sessions_) {
    if (!session.has_ended && session.expiry > now) earliest = std::min(earliest, session.expiry);
  }
  return earliest;
}

}  // namespace cordwood::broker::metadata::cluster
