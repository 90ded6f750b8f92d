// Builds the parts of a StreamsGroupHeartbeat response. The messages are Kafka's. Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/configs/groups/streams_group_settings.h"
#include "broker/groups/streams/group.h"
#include "broker/groups/streams/status.h"
#include "broker/groups/streams/topology/configured_topology.h"
#include "protocol/messages/streams_group_heartbeat.h"

namespace cordwood::broker::groups::streams {

using HeartbeatResponse = protocol::StreamsGroupHeartbeatResponse;

struct HeartbeatResult {
  HeartbeatResponse response;
  // Set if the response has the status MISSING_INTERNAL_TOPICS. The caller then creates its `missing_topics`.
  std::shared_ptr<const ConfiguredTopology> incomplete_topology;
};

HeartbeatResponse to_heartbeat_response(const Rejection& rejection);

// The response for a member of `group`, without tasks and endpoints. SoftState::configured must be set. `delay` is the
// status ASSIGNMENT_DELAYED, if it applies.
HeartbeatResponse member_response(const Group& group, const std::string& member_id, const std::optional<Status>& delay,
                                  const configs::StreamsGroupSettings& settings, std::int16_t version);

void set_assigned_tasks(HeartbeatResponse& response, const Tasks& assigned);

// The partitions that each member with a user endpoint can serve interactive queries for. The requester comes last.
std::vector<HeartbeatResponse::EndpointToPartitions> partitions_by_endpoint(const Group& group,
                                                                            const std::string& requester_id);

// Appends `text` to the detail of the status with this code.
void extend_status(HeartbeatResponse& response, StatusCode code, std::string_view text);

}  // namespace cordwood::broker::groups::streams
