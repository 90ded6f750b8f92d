// Decides the requests that would change the controller quorum. Cordwood's controller is always its only voter, so it
// responds as a Kafka controller with a static quorum does.
//
// Thread safety: pure functions.
#pragma once

#include <string>

#include "broker/config.h"
#include "broker/metadata/controller/cluster/draft.h"
#include "broker/metadata/image.h"
#include "protocol/messages/add_raft_voter.h"
#include "protocol/messages/remove_raft_voter.h"
#include "protocol/messages/unregister_controller.h"

namespace cordwood::broker::metadata {

// Both always fail: with UNSUPPORTED_VERSION unless the request is invalid.
protocol::AddRaftVoterResponse reject_new_voter(const Config& config, const Image& image, const std::string& cluster_id,
                                                const protocol::AddRaftVoterRequest& request);
protocol::RemoveRaftVoterResponse reject_voter_removal(const Image& image, const std::string& cluster_id,
                                                       const protocol::RemoveRaftVoterRequest& request);

// A directory that comes from Kafka may hold the registrations of former controllers.
cluster::Decided<protocol::UnregisterControllerResponse> decide_controller_unregistration(
    const Config& config, const Image& image, const protocol::UnregisterControllerRequest& request);

}  // namespace cordwood::broker::metadata
