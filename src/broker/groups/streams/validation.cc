#include "broker/groups/streams/validation.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>
#include <string>
#include <utility>

#include "broker/groups/common/admission.h"
#include "broker/groups/consumer/member.h"
#include "broker/metadata/topic_name.h"

namespace cordwood::broker::groups::streams {

using common::require;
using protocol::ErrorCode;

namespace {

OrRejection<void> validate_joining(const HeartbeatRequest& request) {
  const auto is_empty_list = [](const auto& tasks) { return tasks && tasks->empty(); };
  TRY(require(request.rebalance_timeout_ms != -1, "RebalanceTimeoutMs must be provided in first request."));
  TRY(require(is_empty_list(request.active_tasks), "ActiveTasks must be empty when (re-)joining."));
  TRY(require(is_empty_list(request.standby_tasks), "StandbyTasks must be empty when (re-)joining."));
  TRY(require(is_empty_list(request.warmup_tasks), "WarmupTasks must be empty when (re-)joining."));
  TRY(require(request.topology.has_value(), "Topology must be non-null when (re-)joining."));
  for (const auto& subtopology : request.topology->subtopologies) {
    for (const auto& topic : subtopology.state_changelog_topics) {
      if (topic.partitions == 0) continue;
      return Rejection{ErrorCode::STREAMS_INVALID_TOPOLOGY,
                       fmt::format("Changelog topic {} must have an undefined partition count, but it is set to {}.",
                                   topic.name, topic.partitions)};
    }
  }
  return {};
}

}  // namespace

OrRejection<std::vector<std::string_view>> validate_topic_names(const HeartbeatRequest& request) {
  std::vector<std::string_view> topics;
  if (!request.topology) return topics;
  std::set<std::string_view> seen;
  std::vector<std::string_view> prohibited;
  std::vector<std::string_view> invalid;
  for (const auto& subtopology : request.topology->subtopologies) {
    for (const std::string_view topic : topics_used_by(subtopology)) {
      if (!seen.insert(topic).second) continue;
      topics.push_back(topic);
      if (metadata::is_internal_topic(topic)) prohibited.push_back(topic);
      if (metadata::topic_name_fault(topic)) invalid.push_back(topic);
    }
  }
  if (!prohibited.empty()) {
    return Rejection{ErrorCode::STREAMS_INVALID_TOPOLOGY,
                     fmt::format("Use of Kafka internal topics {} in a Kafka Streams topology is prohibited.",
                                 fmt::join(prohibited, ","))};
  }
  if (!invalid.empty()) {
    return Rejection{ErrorCode::STREAMS_INVALID_TOPOLOGY,
                     fmt::format("Topic names {} are not valid topic names.", fmt::join(invalid, ","))};
  }
  return topics;
}

OrRejection<void> validate_heartbeat(const HeartbeatRequest& request) {
  if (request.topology) {
    for (const auto& subtopology : request.topology->subtopologies) {
      TRY(require(subtopology.source_topic_regex.empty(),
                  "Regular expressions for source topics are not supported yet."));
    }
  }
  TRY(common::require_ids({request.group_id, request.member_id, request.instance_id}, request.rack_id));
  if (request.member_epoch == consumer::kJoinEpoch) return validate_joining(request);
  if (request.member_epoch < consumer::kStaticLeaveEpoch) {
    return Rejection{ErrorCode::INVALID_REQUEST,
                     fmt::format("MemberEpoch is {}, but must be greater than or equal to -2.", request.member_epoch)};
  }
  TRY(require(request.member_epoch != consumer::kStaticLeaveEpoch || request.instance_id, "InstanceId can't be null."));
  const bool lists_tasks = request.active_tasks.has_value();
  TRY(require(request.standby_tasks.has_value() == lists_tasks && request.warmup_tasks.has_value() == lists_tasks,
              "If one task-type is non-null, all must be non-null."));
  return require(!request.topology, "Topology can only be provided when (re-)joining.");
}

}  // namespace cordwood::broker::groups::streams
