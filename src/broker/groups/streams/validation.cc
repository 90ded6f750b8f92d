#include "broker/groups/streams/validation.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>
#include <string>
#include <utility>

#include "base/text/strings.h"
#include "broker/groups/consumer/member.h"
#include "broker/metadata/topic_name.h"

namespace cordwood::broker::groups::streams {

using protocol::ErrorCode;

namespace {

OrRejection<void> require_of_request(bool condition, const char* message) {
  if (condition) return {};
  return Rejection{ErrorCode::INVALID_REQUEST, message};
}

bool has_text(std::string_view id) {
  return !java_trimmed(id).empty();
}

OrRejection<void> validate_joining(const HeartbeatRequest& request) {
  const auto is_empty_list = [](const auto& tasks) { return tasks && tasks->empty(); };
  TRY(require_of_request(request.rebalance_timeout_ms != -1, "RebalanceTimeoutMs must be provided in first request."));
  TRY(require_of_request(is_empty_list(request.active_tasks), "ActiveTasks must be empty when (re-)joining."));
  TRY(require_of_request(is_empty_list(request.standby_tasks), "StandbyTasks must be empty when (re-)joining."));
  TRY(require_of_request(is_empty_list(request.warmup_tasks), "WarmupTasks must be empty when (re-)joining."));
  TRY(require_of_request(request.topology.has_value(), "Topology must be non-null when (re-)joining."));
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
      TRY(require_of_request(subtopology.source_topic_regex.empty(),
                             "Regular expressions for source topics are not supported yet."));
    }
  }
  TRY(require_of_request(has_text(request.member_id), "MemberId can't be empty."));
  TRY(require_of_request(has_text(request.group_id), "GroupId can't be empty."));
  TRY(require_of_request(!request.instance_id || has_text(*request.instance_id), "InstanceId can't be empty."));
  TRY(require_of_request(!request.rack_id || has_text(*request.rack_id), "RackId can't be empty."));
  if (request.member_epoch == consumer::kJoinEpoch) return validate_joining(request);
  if (request.member_epoch < consumer::kStaticLeaveEpoch) {
    return Rejection{ErrorCode::INVALID_REQUEST,
                     fmt::format("MemberEpoch is {}, but must be greater than or equal to -2.", request.member_epoch)};
  }
  TRY(require_of_request(request.member_epoch != consumer::kStaticLeaveEpoch || request.instance_id,
                         "InstanceId can't be null."));
  const bool lists_tasks = request.active_tasks.has_value();
  TRY(require_of_request(
      request.standby_tasks.has_value() == lists_tasks && request.warmup_tasks.has_value() == lists_tasks,
      "If one task-type is non-null, all must be non-null."));
  return require_of_request(!request.topology, "Topology can only be provided when (re-)joining.");
}

}  // namespace cordwood::broker::groups::streams
