#include "broker/groups/streams/heartbeat_response.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "broker/groups/common/admission.h"

namespace cordwood::broker::groups::streams {
namespace {

// A message may quote a client's text, and no string on the wire may be longer than this.
std::string fit_to_wire(std::string_view text) {
  return std::string(text.substr(0, INT16_MAX));
}

void add_status(HeartbeatResponse& response, const Status& status) {
  response.status->push_back({static_cast<std::int8_t>(status.code), fit_to_wire(status.detail)});
}

std::optional<Status> check_client_tags(const MemberMetadata& metadata, std::vector<std::string> required) {
  std::erase_if(required, [&](const std::string& key) {
    return std::ranges::binary_search(metadata.client_tags, key, {}, &MemberMetadata::KeyValue::key);
  });
  if (required.empty()) return std::nullopt;
  return Status{StatusCode::missing_client_tags,
                fmt::format("Missing required client tags for rack-aware standby assignment: [{}]. Configure them via "
                            "'client.tag.<tagKey>' in your Streams config.",
                            fmt::join(required, ", "))};
}

std::vector<HeartbeatResponse::TopicPartition> input_partitions(const TaskSet& tasks,
                                                                const ConfiguredTopology& configured) {
  std::vector<HeartbeatResponse::TopicPartition> topics;
  for (const auto& [id, partitions] : tasks.by_subtopology()) {
    const auto subtopology = configured.subtopologies.find(id);
    if (subtopology == configured.subtopologies.end()) continue;
    for (const auto& [name, count] : subtopology->second.inputs) {
      HeartbeatResponse::TopicPartition topic{name, {}};
      for (auto task = partitions.begin(); task != partitions.end() && task->first < count; ++task) {
        topic.partitions.push_back(task->first);
      }
      if (!topic.partitions.empty()) topics.push_back(std::move(topic));
    }
  }
  return topics;
}

}  // namespace

HeartbeatResponse to_heartbeat_response(const Rejection& rejection) {
  auto response = common::rejected<HeartbeatResponse>(rejection);
  response.status = std::vector<HeartbeatResponse::Status>();
  if (rejection.code == protocol::ErrorCode::UNKNOWN_SERVER_ERROR) response.error_message.reset();
  return response;
}

HeartbeatResponse member_response(const Group& group, const std::string& member_id, const std::optional<Status>& delay,
                                  const configs::StreamsGroupSettings& settings, std::int16_t version) {
  constexpr std::int16_t kFirstVersionWithTagStatus = 1;
  const Member& member = *group.find_member(member_id);
  const SoftState& soft = group.soft();
  HeartbeatResponse response;
  response.member_id = member_id;
  response.member_epoch = member.current.epoch;
  response.heartbeat_interval_ms = static_cast<std::int32_t>(settings.heartbeat_interval_ms.value);
  response.task_offset_interval_ms = static_cast<std::int32_t>(settings.task_offset_interval_ms.value);
  response.acceptable_recovery_lag = settings.acceptable_recovery_lag;
  response.endpoint_information_epoch = soft.endpoint_epoch;

  response.status = std::vector<HeartbeatResponse::Status>();
  if (member.metadata.topology_epoch < group.topology()->epoch()) {
    add_status(response, {StatusCode::stale_topology,
                          fmt::format("The member's topology epoch {} is behind the group's topology epoch {}.",
                                      member.metadata.topology_epoch, group.topology()->epoch())});
  }
  if (delay) add_status(response, *delay);
  if (soft.configured->problem) add_status(response, *soft.configured->problem);
  if (soft.shutdown_requested_by) {
    add_status(response, {StatusCode::shutdown_application,
                          fmt::format("Streams group member {} encountered a fatal error and requested a shutdown for "
                                      "the entire application.",
                                      *soft.shutdown_requested_by)});
  }
  const std::optional<Status> missing_tags = check_client_tags(member.metadata, settings.rack_aware_assignment_tags);
  if (missing_tags && version >= kFirstVersionWithTagStatus) add_status(response, *missing_tags);
  return response;
}

void set_assigned_tasks(HeartbeatResponse& response, const Tasks& assigned) {
  response.active_tasks = to_task_list<HeartbeatResponse::TaskIds>(assigned.active);
  response.standby_tasks = to_task_list<HeartbeatResponse::TaskIds>(assigned.standby);
  response.warmup_tasks = to_task_list<HeartbeatResponse::TaskIds>(assigned.warmup);
}

std::vector<HeartbeatResponse::EndpointToPartitions> partitions_by_endpoint(const Group& group,
                                                                            const std::string& requester_id) {
  std::vector<HeartbeatResponse::EndpointToPartitions> endpoints;
  const auto add = [&](const Member& member) {
    const auto& endpoint = member.metadata.user_endpoint;
    if (!endpoint) return;
    const Tasks& assigned = member.current.assigned;
    TaskSet replicas = assigned.standby;
    for (const TaskId task : assigned.warmup.ids()) replicas.add(task);
    endpoints.push_back({{endpoint->host, endpoint->port},
                         input_partitions(assigned.active, *group.soft().configured),
                         input_partitions(replicas, *group.soft().configured)});
  };
  for (const auto& [id, member] : group.members()) {
    if (id != requester_id) add(member);
  }
  add(*group.find_member(requester_id));
  return endpoints;
}

void extend_status(HeartbeatResponse& response, StatusCode code, std::string_view text) {
  for (HeartbeatResponse::Status& status : *response.status) {
    if (status.status_code != static_cast<std::int8_t>(code)) continue;
    status.status_detail = fit_to_wire(status.status_detail.append(text));
  }
}

}  // namespace cordwood::broker::groups::streams
