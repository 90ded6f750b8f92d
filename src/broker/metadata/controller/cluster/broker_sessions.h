// What the controller knows about its brokers from their heartbeats. None of it is stored in the metadata log.
//
// A session begins with a broker's first heartbeat and lasts until broker.session.timeout.ms after its latest one.
// While it lasts, no other process can register with that id.
//
// Thread safety: one thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "broker/metadata/image.h"
#include "protocol/messages/broker_heartbeat.h"

namespace cordwood::broker::metadata::cluster {

class BrokerSessions {
 public:
  // Gives every unfenced broker a session, because it may have had one with the previous controller.
  BrokerSessions(DurationMs timeout, const Image& image, MonotonicNs now);

  // Call it for each accepted heartbeat. `after` is the image with the records that the heartbeat caused.
  void heard(const Image& after, const protocol::BrokerHeartbeatRequest& request,
             const protocol::BrokerHeartbeatResponse& response, MonotonicNs now);
  // The broker's process has ended. Its heartbeats that are still on their way do not revive the session.
  void end(const BrokerRegistration& broker);

  bool is_alive(const BrokerRegistration& broker, MonotonicNs now) const;
  bool has_ended(const BrokerRegistration& broker) const;
  // Whether every active broker has applied the records with which `broker` gave up its leaderships. So must `broker`
  // itself, which is at `own_offset`.
  bool is_handover_known(const Image& image, const BrokerRegistration& broker, Offset own_offset) const;

  // The unfenced brokers without a session, the one that fell silent first at the front.
  std::vector<NodeId> expired(const Image& image, MonotonicNs now) const;
  // No session that is alive now, and none that begins later, expires before this time.
  MonotonicNs next_expiry(MonotonicNs now) const;

 private:
  struct Session {
    std::int64_t broker_epoch = -1;
    MonotonicNs expiry;
    Offset metadata_offset{-1};             // of the last record that the broker has applied
    std::optional<Offset> handover_offset;  // of the last record of its controlled shutdown
    bool has_ended = false;
  };

  // Returns null if the session belongs to an earlier registration.
  const Session* find(const BrokerRegistration& broker) const;

  DurationNs timeout_;
  std::map<NodeId, Session> sessions_;
};

}  // namespace cordwood::broker::metadata::cluster
