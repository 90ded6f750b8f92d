// The parts of ApiVersions, DescribeCluster and DescribeQuorum that are the same on a broker and on a controller.
//
// Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/config.h"
#include "broker/metadata/image.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/describe_cluster.h"
#include "protocol/messages/describe_quorum.h"

namespace cordwood::broker::metadata {

// Checks the client's software name, and that it has reached the node that it expects (KIP-1242).
protocol::ErrorCode check_api_versions(const protocol::ApiVersionsRequest& request, std::int16_t version,
                                       const std::string& cluster_id, NodeId us);
// Adds the `supported` features of this node and the finalized ones of the cluster.
void add_feature_levels(const Image& image, const std::map<std::string, FeatureRange>& supported, std::int16_t version,
                        protocol::ApiVersionsResponse& response);

enum class EndpointType : std::int8_t { broker = 1, controller = 2 };

// Returns the error response if the request is meant for another type of listener than `served`.
std::optional<protocol::DescribeClusterResponse> check_endpoint_type(const protocol::DescribeClusterRequest& request,
                                                                     EndpointType served);

// Describes a quorum whose only voter is the node of `config`. Its own state counts as fetched at `now`.
struct SoleVoterQuorum {
  std::int32_t epoch = 0;
  Offset high_watermark;
  Uuid directory_id;
  std::vector<protocol::DescribeQuorumResponse::ReplicaState> observers;
};
protocol::DescribeQuorumResponse describe_quorum(const protocol::DescribeQuorumRequest& request, const Config& config,
                                                 const SoleVoterQuorum& quorum, TimestampMs now);

}  // namespace cordwood::broker::metadata
