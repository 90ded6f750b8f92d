#include "broker/metadata/controller/node_descriptions.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <string_view>

#include "broker/metadata/features.h"

namespace cordwood::broker::metadata {
namespace {

using protocol::ErrorCode;

constexpr std::int16_t kSoftwareNameFrom = 3;
// Older clients reject a feature whose lowest level is 0 (KAFKA-17492).
constexpr std::int16_t kZeroMinimumFrom = 4;
constexpr std::int16_t kClusterCheckFrom = 5;
constexpr std::int32_t kNoExpectedNode = -1;

// Letters and digits, with '-' and '.' between them.
bool is_software_text(std::string_view text) {
  const auto is_alphanumeric = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; };
  return !text.empty() && is_alphanumeric(text.front()) && is_alphanumeric(text.back()) &&
         std::ranges::all_of(text, [&](char c) { return is_alphanumeric(c) || c == '-' || c == '.'; });
}

const char* endpoint_type_name(EndpointType type) {
  return type == EndpointType::broker ? "BROKER" : "CONTROLLER";
}

}  // namespace

ErrorCode check_api_versions(const protocol::ApiVersionsRequest& request, std::int16_t version,
                             const std::string& cluster_id, NodeId us) {
  if (version >= kSoftwareNameFrom &&
      (!is_software_text(request.client_software_name) || !is_software_text(request.client_software_version))) {
    return ErrorCode::INVALID_REQUEST;
  }
  if (version < kClusterCheckFrom) return ErrorCode::NONE;
  if (request.cluster_id.has_value() != (request.node_id != kNoExpectedNode)) return ErrorCode::INVALID_REQUEST;
  const bool is_elsewhere = request.cluster_id && (*request.cluster_id != cluster_id || request.node_id != us.value);
  return is_elsewhere ? ErrorCode::REBOOTSTRAP_REQUIRED : ErrorCode::NONE;
}

void add_feature_levels(const Image& image, const std::map<std::string, FeatureRange>& supported, std::int16_t version,
                        protocol::ApiVersionsResponse& response) {
  for (const auto& [name, range] : supported) {
    if (version < kZeroMinimumFrom && range.min == 0) continue;
    response.supported_features.push_back({name, range.min, range.max});
  }
  const auto finalize = [&](const std::string& name, std::int16_t level) {
    if (level != 0) response.finalized_features.push_back({name, level, level});
  };
  for (const auto& [name, level] : image.features) finalize(name, level);
  // kraft.version is stored in a control record.
  if (const std::string name(kKRaftVersion); !image.features.contains(name)) finalize(name, image.kraft_version);
  response.finalized_features_epoch = image.next_offset.value - 1;
}

std::optional<protocol::DescribeClusterResponse> check_endpoint_type(const protocol::DescribeClusterRequest& request,
                                                                     EndpointType served) {
  const EndpointType wanted{request.endpoint_type};
  if (wanted == served) return std::nullopt;
  protocol::DescribeClusterResponse response;
  if (wanted == EndpointType::broker || wanted == EndpointType::controller) {
    response.error_code = ErrorCode::MISMATCHED_ENDPOINT_TYPE;
    response.error_message =
        fmt::format("The request was sent to an endpoint of type {}, but we wanted an endpoint of type {}",
                    endpoint_type_name(served), endpoint_type_name(wanted));
  } else {
    response.error_code = ErrorCode::UNSUPPORTED_ENDPOINT_TYPE;
    response.error_message = fmt::format("Unsupported endpoint type {}", request.endpoint_type);
  }
  return response;
}

protocol::DescribeQuorumResponse describe_quorum(const protocol::DescribeQuorumRequest& request, const Config& config,
                                                 const SoleVoterQuorum& quorum, TimestampMs now) {
  const std::int32_t us = config.node_id.value;
  protocol::DescribeQuorumResponse response;
  response.error_message = "";
  for (const auto& topic : request.topics) {
    auto& results = response.topics.emplace_back();
    results.topic_name = topic.topic_name;
    for (const auto& wanted : topic.partitions) {
      auto& result = results.partitions.emplace_back();
      result.partition_index = wanted.partition_index;
      if (topic.topic_name != kClusterMetadata || wanted.partition_index != 0) {
        result.error_code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
        result.error_message = "This server does not host this topic-partition.";
        continue;
      }
      result.error_message = "";
      result.leader_id = us;
      result.leader_epoch = quorum.epoch;
      result.high_watermark = quorum.high_watermark.value;
      result.current_voters.push_back({us, quorum.directory_id, quorum.high_watermark.value, now.value, now.value});
      result.observers = quorum.observers;
      const ListenerAddress& listener = config.controller_listener;
      response.nodes = {{us, {{listener.name, listener.host, listener.port}}}};
    }
  }
  return response;
}

}  // namespace cordwood::broker::metadata
