// The actions of kafka-streams-groups that have files of their own.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/groups/group_tool.h"
#include "client/admin/streams_groups.h"

namespace cordwood::cli {

using DescribedStreamsGroup = protocol::StreamsGroupDescribeResponse::DescribedGroup;
using StreamsSubtopology = protocol::StreamsGroupDescribeResponse::Subtopology;

// Fails with an ExecutionException. The result has a topology.
Tried<client::StreamsGroupDescription> fetch_streams_group(GroupsCommand& command, const std::string& group,
                                                           client::TopologyGraph graph = client::TopologyGraph::omit);
// Empty while the broker has not resolved the topology, for example because a source topic is missing.
std::vector<StreamsSubtopology> subtopologies_of(const DescribedStreamsGroup& group);

// Returns false if --topology found no description for one of the groups.
Tried<bool> describe_streams_groups(GroupsCommand& command, const std::vector<std::string>& groups);
// Formats the graph as Topology.describe() does in Kafka Streams.
std::string format_topology(const protocol::StreamsGroupDescribeResponse::TopologyDescription& topology);

Tried<void> reset_streams_group_offsets(GroupsCommand& command, const std::vector<std::string>& groups);
Tried<void> delete_streams_group_offsets(GroupsCommand& command, const std::string& group);
Tried<void> delete_streams_groups(GroupsCommand& command, const std::vector<client::GroupListing>& listed);

// Whether Kafka Streams gives such a name to the changelog and repartition topics of the application.
bool is_streams_internal_topic(std::string_view topic, std::string_view application_id);

}  // namespace cordwood::cli
