// Decides which brokers belong to the cluster: BrokerRegistration and UnregisterBroker.
//
// Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <string>

#include "broker/config.h"
#include "broker/metadata/controller/cluster/broker_sessions.h"
#include "broker/metadata/controller/cluster/draft.h"
#include "protocol/messages/broker_registration.h"
#include "protocol/messages/unregister_broker.h"

namespace cordwood::broker::metadata::cluster {

// Whether a request with this id and epoch comes from the broker's current registration. Otherwise it gets
// STALE_BROKER_EPOCH, even if the id was never registered.
bool is_current_epoch(const Image& image, std::int32_t broker_id, std::int64_t broker_epoch);

// A new incarnation starts fenced and leaves every ISR. Unless its previous_broker_epoch proves a clean shutdown, it
// also stops being an eligible leader replica. A repeated request of one incarnation keeps its epoch.
// The response has no field for the reason of a rejection, so that is returned as a warning.
Decided<protocol::BrokerRegistrationResponse> decide_registration(const Config& config, const Image& image,
                                                                  const std::string& cluster_id,
                                                                  const BrokerSessions& sessions, MonotonicNs now,
                                                                  const protocol::BrokerRegistrationRequest& request);

Decided<protocol::UnregisterBrokerResponse> decide_unregistration(const Config& config, const Image& image,
                                                                  const protocol::UnregisterBrokerRequest& request);

}  // namespace cordwood::broker::metadata::cluster
