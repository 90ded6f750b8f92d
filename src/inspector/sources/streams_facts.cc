#include "inspector/sources/streams_facts.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "broker/groups/streams/group.h"
#include "broker/groups/streams/topology/configured_topology.h"

namespace cordwood::inspector {
namespace {

namespace kip1071 = broker::groups::streams;

std::vector<std::string> internal_topic_names(const std::vector<kip1071::InternalTopic>& topics) {
  std::vector<std::string> names;
  names.reserve(topics.size());
  for (const kip1071::InternalTopic& topic : topics) names.push_back(topic.name);
  return names;
}

// Kafka Streams writes a task as SUBTOPOLOGY_PARTITION.
std::vector<std::string> task_names(const kip1071::TaskSet& tasks) {
  std::vector<std::string> names;
  for (const kip1071::TaskId task : tasks.ids())
    names.push_back(fmt::format("{}_{}", task.subtopology, task.partition));
  return names;
}

api::Tasks shown_tasks(const kip1071::Tasks& tasks) {
  api::Tasks shown;
  shown.active = task_names(tasks.active);
  shown.standby = task_names(tasks.standby);
  shown.warmup = task_names(tasks.warmup);
  return shown;
}

api::MemberState shown_streams_state(const kip1071::CurrentAssignment& current) {
  if (current.epoch < 0) return api::MemberState::away;
  switch (current.state) {
    case kip1071::MemberState::stable:
      return api::MemberState::stable;
    case kip1071::MemberState::unrevoked_tasks:
      return api::MemberState::revoking;
    case kip1071::MemberState::unreleased_tasks:
      return api::MemberState::waiting;
    case kip1071::MemberState::unknown:
      break;
  }
  return api::MemberState::unknown;
}

std::vector<TopicPartition> partitions_read_by(const kip1071::TaskSet& tasks, const kip1071::Topology& topology,
                                               const broker::metadata::Image& image) {
  std::vector<TopicPartition> partitions;
  for (const kip1071::Subtopology& subtopology : topology.stored().subtopologies) {
    const auto own = tasks.by_subtopology().find(subtopology.subtopology_id);
    if (own == tasks.by_subtopology().end()) continue;
    for (const std::string_view name : kip1071::input_topics(subtopology)) {
      const auto topic = image.topic(std::string(name));
      for (const auto& task : own->second) {
        const PartitionId partition{task.first};
        if (topic != nullptr && topic->partitions.contains(partition)) partitions.push_back({topic->name, partition});
      }
    }
  }
  std::ranges::sort(partitions);
  return partitions;
}

}  // namespace

std::optional<api::StreamsTopology> view_topology(const kip1071::Group& group, const broker::metadata::Image& image) {
  const kip1071::Topology* const topology = group.topology();
  if (topology == nullptr) return std::nullopt;
  api::StreamsTopology shown;
  shown.epoch = topology->epoch();
  const auto configured = kip1071::configure_topology(*topology, image);
  if (!configured) {
    shown.problem = configured.error().message;
  } else if (configured->problem) {
    shown.problem = configured->problem->detail;
  }
  for (const kip1071::Subtopology& subtopology : topology->stored().subtopologies) {
    api::Subtopology& part = shown.subtopologies.emplace_back();
    part.id = subtopology.subtopology_id;
    part.source_topics = subtopology.source_topics;
    part.repartition_source_topics = internal_topic_names(subtopology.repartition_source_topics);
    part.repartition_sink_topics = subtopology.repartition_sink_topics;
    part.changelog_topics = internal_topic_names(subtopology.state_changelog_topics);
    if (!configured) continue;
    const auto found = configured->subtopologies.find(part.id);
    if (found != configured->subtopologies.end()) part.tasks = found->second.task_count;
  }
  return shown;
}

void add_streams_details(GroupMember& shown, const kip1071::Group& group, const broker::metadata::Image& image) {
  const kip1071::Member& member = *group.find_member(shown.id);
  if (const kip1071::Topology* topology = group.topology()) {
    shown.assignment = partitions_read_by(member.current.assigned.active, *topology, image);
  }
  api::StreamsMember details;
  details.epoch = member.current.epoch;
  details.state = shown_streams_state(member.current);
  details.reconciled = member.is_reconciled_to(group.assignment_epoch());
  details.process_id = member.metadata.process_id;
  if (const auto& endpoint = member.metadata.user_endpoint) {
    details.endpoint = fmt::format("{}:{}", endpoint->host, endpoint->port);
  }
  details.current = shown_tasks(member.current.assigned);
  details.target = shown_tasks(member.target);
  details.revoking = shown_tasks(member.current.revoking);
  shown.streams = std::move(details);
}

}  // namespace cordwood::inspector
