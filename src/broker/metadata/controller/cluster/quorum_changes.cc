#include "broker/metadata/controller/cluster/quorum_changes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <optional>
#include <string_view>
#include <vector>

namespace cordwood::broker::metadata {
namespace {

using protocol::ErrorCode;

constexpr std::int16_t kControllerUnregistrationFrom = 33;  // 4.4-IV2

// `verb` is "Add" or "Remove".
template <class Response, class Request>
std::optional<Response> check_voter_request(const Request& request, const std::string& cluster_id,
                                            std::string_view verb) {
  if (request.cluster_id && *request.cluster_id != cluster_id) {
    return Response{.error_code = ErrorCode::INCONSISTENT_CLUSTER_ID,
                    .error_message = fmt::format(R"(The given id "{:.256}" doesn't match the cluster id "{}")",
                                                 *request.cluster_id, cluster_id)};
  }
  if (request.voter_id >= 0 && !request.voter_directory_id.is_zero()) return std::nullopt;
  return Response{.error_code = ErrorCode::INVALID_REQUEST,
                  .error_message = fmt::format("{} voter request didn't include a valid voter", verb)};
}

template <class Response>
Response unsupported_voter_change(const Image& image, std::string_view change) {
  const std::string_view reason =
      image.kraft_version == 0
          ? "the kraft.version feature is 0"
          : "Cordwood's controller is always the only voter. Use Apache Kafka controllers for a quorum";
  return {.error_code = ErrorCode::UNSUPPORTED_VERSION,
          .error_message = fmt::format("Cluster doesn't support {} voter because {}", change, reason)};
}

std::string normalized_voter_listener(std::string name) {
  std::ranges::transform(name, name.begin(), [](unsigned char letter) { return std::toupper(letter); });
  return name;
}

}  // namespace

protocol::AddRaftVoterResponse reject_new_voter(const Config& config, const Image& image, const std::string& cluster_id,
                                                const protocol::AddRaftVoterRequest& request) {
  using Response = protocol::AddRaftVoterResponse;
  if (std::optional<Response> invalid = check_voter_request<Response>(request, cluster_id, "Add")) return *invalid;
  std::vector<std::string> endpoints;
  for (const auto& listener : request.listeners) {
    const std::string name = normalized_voter_listener(listener.name);
    if (name == config.controller_listener.name) return unsupported_voter_change<Response>(image, "adding");
    endpoints.push_back(fmt::format("ListenerName({})={}/<unresolved>:{}", name, listener.host, listener.port));
  }
  return {
      .error_code = ErrorCode::INVALID_REQUEST,
      .error_message = fmt::format("Add voter request didn't include the endpoint (Endpoints(endpoints={{{:.1000}}})) "
                                   "for the default listener ListenerName({})",
                                   fmt::to_string(fmt::join(endpoints, ", ")), config.controller_listener.name)};
}

protocol::RemoveRaftVoterResponse reject_voter_removal(const Image& image, const std::string& cluster_id,
                                                       const protocol::RemoveRaftVoterRequest& request) {
  using Response = protocol::RemoveRaftVoterResponse;
  return check_voter_request<Response>(request, cluster_id, "Remove")
      .value_or(unsupported_voter_change<Response>(image, "removing"));
}

cluster::Decided<protocol::UnregisterControllerResponse> decide_controller_unregistration(
    const Config& config, const Image& image, const protocol::UnregisterControllerRequest& request) {
  const NodeId id{request.controller_id};
  if (id == config.node_id) {
    return {{},
            {.error_code = ErrorCode::INVALID_REQUEST,
             .error_message = "Controller cannot unregister itself while it is active."}};
  }
  if (image.metadata_version() < kControllerUnregistrationFrom) {
    return {{},
            {.error_code = ErrorCode::UNSUPPORTED_VERSION,
             .error_message = "The current MetadataVersion is too old to support controller unregistration."}};
  }
  if (!image.controllers.contains(id)) {
    return {{},
            {.error_code = ErrorCode::CONTROLLER_ID_NOT_REGISTERED,
             .error_message = fmt::format("Controller ID {} is not currently registered.", id)}};
  }
  return {{.records = {MetadataRecord{UnregisterControllerRecord{id.value}}}}, {.error_message = ""}};
}

}  // namespace cordwood::broker::metadata
