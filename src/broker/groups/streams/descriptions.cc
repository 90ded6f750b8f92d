#include "broker/groups/streams/descriptions.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/text/java_order.h"
#include "broker/groups/common/admission.h"
#include "broker/groups/streams/topology/configured_topology.h"

namespace cordwood::broker::groups::streams {
namespace {

using Described = protocol::StreamsGroupDescribeResponse;

void order_keys_as_java(std::vector<Described::KeyValue>& entries) {
  order_as_java(entries, [](const Described::KeyValue& entry) { return java_hash_code(entry.key); });
}

// In these functions, `ready` is null unless the topology is ready.
std::vector<Described::TopicInfo> describe_topics(const std::vector<InternalTopic>& topics,
                                                  const ConfiguredTopology* ready) {
  std::vector<Described::TopicInfo> described;
  for (const InternalTopic& topic : topics) {
    Described::TopicInfo& info = described.emplace_back();
    info.name = topic.name;
    info.partitions = ready != nullptr ? ready->partitions_of(topic) : topic.partitions;
    info.replication_factor = topic.replication_factor;
    for (const auto& [key, value] : topic.topic_configs) info.topic_configs.push_back({key, value});
    if (ready != nullptr) order_keys_as_java(info.topic_configs);
  }
  std::ranges::stable_sort(described, {}, &Described::TopicInfo::name);
  return described;
}

std::vector<std::string> describe_names(std::vector<std::string> names, const ConfiguredTopology* ready) {
  std::ranges::sort(names);
  if (ready != nullptr) names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

Described::Topology describe_topology(const Group& group) {
  std::vector<Described::Subtopology> subtopologies;
  const Topology* topology = group.topology();
  if (topology == nullptr) return {-1, std::move(subtopologies)};
  const auto& configured = group.soft().configured;
  const ConfiguredTopology* ready = configured && configured->is_ready() ? configured.get() : nullptr;
  for (const Subtopology* subtopology : topology->subtopologies()) {
    subtopologies.push_back({subtopology->subtopology_id, describe_names(subtopology->source_topics, ready),
                             describe_names(subtopology->repartition_sink_topics, ready),
                             describe_topics(subtopology->state_changelog_topics, ready),
                             describe_topics(subtopology->repartition_source_topics, ready)});
  }
  std::ranges::sort(subtopologies, {}, &Described::Subtopology::subtopology_id);
  return {topology->epoch(), std::move(subtopologies)};
}

Described::Assignment describe_tasks(const Tasks& tasks) {
  const auto list = to_task_list<Described::TaskIds>;
  return {list(tasks.active), list(tasks.standby), list(tasks.warmup)};
}

std::vector<Described::TaskOffset> describe_offsets(const TaskMap<std::int64_t>& offsets) {
  std::vector<Described::TaskOffset> described;
  for (const auto& [subtopology, partitions] : offsets.by_subtopology()) {
    for (const auto& [partition, offset] : partitions) described.push_back({subtopology, partition, offset});
  }
  return described;
}

Described::Member describe_member(const std::string& id, const Member& member, const SoftState& soft) {
  const MemberMetadata& metadata = member.metadata;
  Described::Member described;
  described.member_id = id;
  described.member_epoch = member.current.epoch;
  described.instance_id = metadata.instance_id;
  described.rack_id = metadata.rack_id;
  described.client_id = metadata.client_id;
  described.client_host = metadata.client_host;
  described.topology_epoch = metadata.topology_epoch;
  described.process_id = metadata.process_id;
  if (metadata.user_endpoint) {
    described.user_endpoint = Described::Endpoint{metadata.user_endpoint->host, metadata.user_endpoint->port};
  }
  for (const auto& [key, value] : metadata.client_tags) described.client_tags.push_back({key, value});
  order_keys_as_java(described.client_tags);
  if (const auto reported = soft.task_offsets.find(id); reported != soft.task_offsets.end()) {
    described.task_offsets = describe_offsets(reported->second.offsets);
    described.task_end_offsets = describe_offsets(reported->second.end_offsets);
  }
  described.assignment = describe_tasks(member.current.assigned);
  described.target_assignment = describe_tasks(member.target);
  return described;
}

}  // namespace

DescribedGroup describe(const std::string& group_id, const Group& group) {
  DescribedGroup described;
  described.group_id = group_id;
  described.group_state = group.state_name();
  described.group_epoch = group.epoch();
  described.assignment_epoch = group.assignment_epoch();
  described.assignor_name = "sticky";
  described.topology = describe_topology(group);
  for (const auto& [id, member] : group.members()) {
    described.members.push_back(describe_member(id, member, group.soft()));
  }
  return described;
}

Rejection not_a_streams_group(const std::string& group_id) {
  return common::missing_group(GroupType::streams, group_id, /*is_other_type=*/true);
}

}  // namespace cordwood::broker::groups::streams
