#include "broker/groups/streams/admission.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "broker/groups/common/admission.h"
#include "broker/groups/consumer/member.h"

namespace cordwood::broker::groups::streams {

using protocol::ErrorCode;

namespace {

using RequestTasks = std::optional<std::vector<HeartbeatRequest::TaskIds>>;

bool lists_only(const RequestTasks& listed, const TaskSet& assigned) {
  if (!listed) return false;
  for (const auto& [subtopology, partitions] : *listed) {
    if (!assigned.by_subtopology().contains(subtopology)) return false;
    for (const std::int32_t partition : partitions) {
      if (!assigned.contains({subtopology, partition})) return false;
    }
  }
  return true;
}

OrRejection<void> check_heartbeat_epoch(const CurrentAssignment& current, const HeartbeatRequest& request) {
  const std::int32_t epoch = request.member_epoch;
  if (epoch == current.epoch) return {};
  // The response that moved the member to its present epoch may have been lost.
  if (epoch < current.epoch && epoch == current.previous_epoch &&
      lists_only(request.active_tasks, current.assigned.active) &&
      lists_only(request.standby_tasks, current.assigned.standby) &&
      lists_only(request.warmup_tasks, current.assigned.warmup)) {
    return {};
  }
  return common::fenced_epoch(GroupType::streams, epoch, current.epoch);
}

OrRejection<Admission> admit_joining(const Group& group, const HeartbeatRequest& request, std::size_t max_size) {
  if (const std::string* owner_id = group.static_member_id(request.instance_id)) {
    const Member* owner = group.find_member(*owner_id);
    if (owner->current.epoch == consumer::kStaticLeaveEpoch) return Admission{owner, *owner_id};
    return common::unreleased_instance({request.group_id, request.member_id, request.instance_id}, *owner_id);
  }
  const Member* member = group.find_member(request.member_id);
  if (member != nullptr || group.members().size() < max_size) return Admission{member, std::nullopt};
  return common::full_group(GroupType::streams, max_size);
}

std::vector<InternalTopic> to_internal_topics(const std::vector<HeartbeatRequest::TopicInfo>& sent) {
  std::vector<InternalTopic> topics;
  for (const auto& [name, partitions, replication_factor, configs] : sent) {
    InternalTopic& topic = topics.emplace_back(InternalTopic{name, partitions, replication_factor, {}});
    for (const auto& [key, value] : configs) topic.topic_configs.push_back({key, value});
  }
  return topics;
}

Topology to_topology(const HeartbeatRequest::Topology& sent) {
  StoredTopology stored{.epoch = sent.epoch};
  for (const auto& from : sent.subtopologies) {
    Subtopology& to = stored.subtopologies.emplace_back();
    to.subtopology_id = from.subtopology_id;
    to.source_topics = from.source_topics;
    to.source_topic_regex = from.source_topic_regex;
    to.state_changelog_topics = to_internal_topics(from.state_changelog_topics);
    to.repartition_sink_topics = from.repartition_sink_topics;
    to.repartition_source_topics = to_internal_topics(from.repartition_source_topics);
    for (const auto& group : from.copartition_groups) {
      to.copartition_groups.push_back({group.source_topics, group.source_topic_regex, group.repartition_source_topics});
    }
  }
  return Topology(std::move(stored));
}

OrRejection<void> check_tasks_exist(const std::vector<HeartbeatRequest::TaskIds>& listed,
                                    const ConfiguredTopology& configured) {
  for (const auto& [id, partitions] : listed) {
    const auto subtopology = configured.subtopologies.find(id);
    if (subtopology == configured.subtopologies.end()) {
      return Rejection{ErrorCode::INVALID_REQUEST, fmt::format("Subtopology {} does not exist in the topology.", id)};
    }
    const std::int32_t task_count = subtopology->second.task_count;
    for (const std::int32_t partition : partitions) {
      if (partition >= 0 && partition < task_count) continue;
      return Rejection{ErrorCode::INVALID_REQUEST,
                       fmt::format("Task {} for subtopology {} is invalid. Number of tasks for this subtopology: {}",
                                   partition, id, task_count)};
    }
  }
  return {};
}

OrRejection<TaskMap<std::int64_t>> to_offset_map(const std::vector<HeartbeatRequest::TaskOffset>& reported) {
  // The offsets stay in memory and have no record, so max.message.bytes does not bound them.
  constexpr std::size_t kMaxIdBytes = 1 << 20;
  std::size_t id_bytes = 0;
  for (const auto& entry : reported) id_bytes += entry.subtopology_id.size();
  if (std::cmp_greater(reported.size(), kMaxTasks) || id_bytes > kMaxIdBytes) {
    return Rejection{ErrorCode::INVALID_REQUEST,
                     fmt::format("Task offsets may have at most {} entries and {} bytes of subtopology ids.", kMaxTasks,
                                 kMaxIdBytes)};
  }
  TaskMap<std::int64_t> offsets;
  for (const auto& [subtopology, partition, offset] : reported) {
    if (offsets.contains({subtopology, partition})) {
      return Rejection{ErrorCode::INVALID_REQUEST,
                       fmt::format("Task offsets contain a duplicate entry for subtopology {} and partition {}.",
                                   subtopology, partition)};
    }
    offsets.add({subtopology, partition}) = offset;
  }
  return offsets;
}

}  // namespace

OrRejection<const Member*> identify_member(const Group& group, const HeartbeatRequest& request) {
  return common::identify_member(group, {request.group_id, request.member_id, request.instance_id});
}

OrRejection<Admission> admit_member(const Group& group, const HeartbeatRequest& request, std::size_t max_size) {
  if (request.member_epoch == consumer::kJoinEpoch) return admit_joining(group, request, max_size);
  const Member* member = TRY(identify_member(group, request));
  TRY(check_heartbeat_epoch(member->current, request));
  return Admission{member, std::nullopt};
}

OrRejection<MemberMetadata> updated_metadata(const Member* member, const HeartbeatRequest& request,
                                             const Caller& caller) {
  MemberMetadata metadata = member != nullptr ? member->metadata : blank_metadata();
  metadata.client_id = caller.client_id;
  metadata.client_host = "/" + caller.client_host;
  if (request.instance_id) metadata.instance_id = request.instance_id;
  if (request.rack_id) metadata.rack_id = request.rack_id;
  if (request.rebalance_timeout_ms != -1) metadata.rebalance_timeout_ms = request.rebalance_timeout_ms;
  if (request.topology) metadata.topology_epoch = request.topology->epoch;
  if (request.process_id) metadata.process_id = *request.process_id;
  if (request.member_epoch == consumer::kJoinEpoch) metadata.user_endpoint.reset();
  if (request.user_endpoint) {
    metadata.user_endpoint = MemberMetadata::Endpoint{request.user_endpoint->host, request.user_endpoint->port};
  }
  if (request.client_tags) {
    auto& tags = metadata.client_tags;
    tags.clear();
    for (const auto& [key, value] : *request.client_tags) tags.push_back({key, value});
    std::ranges::sort(tags, {}, &MemberMetadata::KeyValue::key);
    if (std::ranges::adjacent_find(tags, {}, &MemberMetadata::KeyValue::key) != tags.end()) {
      return malformed("two client tags have the same key");
    }
  }
  return metadata;
}

OrRejection<std::optional<Topology>> admit_topology(const Group& group, const HeartbeatRequest& request) {
  const Topology* stored = group.topology();
  if (!request.topology) {
    if (stored == nullptr) return malformed("the group has no topology record");
    return std::optional<Topology>();
  }
  Topology sent = to_topology(*request.topology);
  if (sent.epoch() < 0) return malformed("the topology epoch is negative");
  if (sent.has_duplicate_ids()) return malformed("two subtopologies have the same id");
  if (stored == nullptr) return std::optional<Topology>(std::move(sent));
  if (sent.epoch() < stored->epoch() || sent == *stored) return std::optional<Topology>();
  return Rejection{ErrorCode::INVALID_REQUEST, "Topology updates are not supported yet."};
}

OrRejection<std::optional<Tasks>> read_owned_tasks(const HeartbeatRequest& request, const Member* member,
                                                   const ConfiguredTopology& configured) {
  std::optional<Tasks> owned;
  if (request.active_tasks) {
    if (configured.is_ready()) {
      for (const RequestTasks* listed : {&request.active_tasks, &request.standby_tasks, &request.warmup_tasks}) {
        TRY(check_tasks_exist(**listed, configured));
      }
    }
    owned = Tasks{to_task_set(*request.active_tasks), to_task_set(*request.standby_tasks),
                  to_task_set(*request.warmup_tasks)};
  }
  if (member != nullptr && member->current.state == MemberState::unknown && !(owned && owned->empty())) {
    return Rejection{
        ErrorCode::FENCED_MEMBER_EPOCH,
        "The streams group member is in a unknown state. The member must abandon all its tasks and rejoin."};
  }
  return owned;
}

OrRejection<std::optional<TaskOffsets>> read_task_offsets(const Group& group, const HeartbeatRequest& request) {
  if (!request.task_offsets && !request.task_end_offsets) return std::optional<TaskOffsets>();
  const auto known = group.soft().task_offsets.find(request.member_id);
  TaskOffsets offsets = known != group.soft().task_offsets.end() ? known->second : TaskOffsets();
  if (request.task_offsets) offsets.offsets = TRY(to_offset_map(*request.task_offsets));
  if (request.task_end_offsets) offsets.end_offsets = TRY(to_offset_map(*request.task_end_offsets));
  return std::optional<TaskOffsets>(std::move(offsets));
}

}  // namespace cordwood::broker::groups::streams
