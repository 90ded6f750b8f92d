// Decides which brokers may lead and be in sync: heartbeats, controlled shutdown, expired sessions and failed
// directories.
//
// Thread safety: pure functions.
#pragma once

#include <vector>

#include "broker/config.h"
#include "broker/metadata/controller/cluster/broker_sessions.h"
#include "broker/metadata/controller/cluster/draft.h"
#include "protocol/messages/broker_heartbeat.h"

namespace cordwood::broker::metadata::cluster {

// A broker is unfenced once it asks for it and has applied its own registration. A broker that wants to shut down first
// loses its leaderships, and may stop when the active brokers know the new leaders.
// Pass an accepted heartbeat on to BrokerSessions::heard().
Decided<protocol::BrokerHeartbeatResponse> decide_heartbeat(const Config& config, const Image& image,
                                                            const BrokerSessions& sessions,
                                                            const protocol::BrokerHeartbeatRequest& request);

// Fences registered brokers, one after the other.
Changes decide_fencing(const Config& config, const Image& image, const std::vector<NodeId>& brokers);

// Fences all brokers, which are known to have stopped together. Each partition waits for its leader, because only that
// replica also has the records that were acknowledged with acks=1. The whole ISR becomes eligible, so a replica that
// stopped cleanly wins if the leader registers as unclean or reports its log as lost. last_known_elr lists the same
// replicas with the leader first, which leads again if all are unclean. Without ELRs, only the leader stays electable.
Changes decide_cluster_restart(const Config& config, const Image& image);

// Takes the broker out of every ISR and moves its leaderships.
void leave_all_partitions(Draft& draft, NodeId broker);

}  // namespace cordwood::broker::metadata::cluster
