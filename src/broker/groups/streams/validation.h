// The checks of a StreamsGroupHeartbeat that need no group. The codes and messages are Kafka's.
//
// Thread safety: pure functions.
#pragma once

#include <string_view>
#include <vector>

#include "broker/groups/streams/status.h"
#include "protocol/messages/streams_group_heartbeat.h"

namespace cordwood::broker::groups::streams {

using HeartbeatRequest = protocol::StreamsGroupHeartbeatRequest;

// Every topic that a subtopology of a request or response reads or writes. The names point into `subtopology`.
template <class AnySubtopology>
std::vector<std::string_view> topics_used_by(const AnySubtopology& subtopology) {
  std::vector<std::string_view> names(subtopology.source_topics.begin(), subtopology.source_topics.end());
  names.insert(names.end(), subtopology.repartition_sink_topics.begin(), subtopology.repartition_sink_topics.end());
  for (const auto& topic : subtopology.repartition_source_topics) names.emplace_back(topic.name);
  for (const auto& topic : subtopology.state_changelog_topics) names.emplace_back(topic.name);
  return names;
}

// Returns each topic of the request's topology once, or STREAMS_INVALID_TOPOLOGY if a name is invalid or belongs to one
// of Kafka's internal topics. The names point into `request`.
OrRejection<std::vector<std::string_view>> validate_topic_names(const HeartbeatRequest& request);

// All other checks. Kafka runs them after it has authorized the topics.
OrRejection<void> validate_heartbeat(const HeartbeatRequest& request);

}  // namespace cordwood::broker::groups::streams
