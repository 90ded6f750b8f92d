// kafka-streams-groups --describe: the lag, members, state or topology of each group.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "base/text/java_order.h"
#include "cli/groups/streams_groups.h"
#include "cli/groups/table.h"

namespace cordwood::cli {
namespace {

using StreamsDescribe = protocol::StreamsGroupDescribeResponse;

enum class TopologyStatus : std::int8_t { not_requested = 0, not_stored = 1, error = 2, available = 3 };
enum class TopologyNodeType : std::int8_t { source = 1, processor = 2, sink = 3 };

std::string sorted_names(const std::vector<std::string>& names, std::string_view if_empty) {
  if (names.empty()) return std::string(if_empty);
  return fmt::format("{}", fmt::join(std::set<std::string>(names.begin(), names.end()), ", "));
}

std::string format_topology_nodes(std::span<const StreamsDescribe::TopologyDescriptionNode> nodes) {
  std::map<std::string, std::vector<std::string>> predecessors;
  for (const auto& node : nodes) {
    for (const std::string& successor : node.successors) predecessors[successor].push_back(node.name);
  }
  std::string text;
  for (const auto& node : nodes) {
    const std::string to = fmt::format("      --> {}\n", sorted_names(node.successors, "none"));
    const std::string from = fmt::format("      <-- {}\n", sorted_names(predecessors[node.name], "none"));
    const auto type = static_cast<TopologyNodeType>(node.node_type);
    if (type == TopologyNodeType::source) {
      text += fmt::format("    Source: {} (topics: [{}])\n{}", node.name, sorted_names(node.source_topics, ""), to);
    } else if (type == TopologyNodeType::sink) {
      text += fmt::format("    Sink: {} (topic: {})\n{}", node.name, node.sink_topic.value_or("null"), from);
    } else {
      text += fmt::format("    Processor: {} (stores: [{}])\n{}{}", node.name, sorted_names(node.stores, ""), to, from);
    }
  }
  return text + "\n";
}

bool print_streams_topology(GroupsCommand& command, const DescribedStreamsGroup& group) {
  const auto status = static_cast<TopologyStatus>(group.topology_description_status);
  if (status == TopologyStatus::available && group.topology_description) {
    command.session.out.print("{}\n", format_topology(*group.topology_description));
    return true;
  }
  Output& out = command.remarks();
  const std::string id = out.one_line(group.group_id);
  if (status == TopologyStatus::not_stored) {
    print_error(out, fmt::format("No topology description is stored for streams group '{}'.", id));
  } else if (status == TopologyStatus::not_requested) {
    print_error(
        out, fmt::format("No topology description is available for streams group '{}' (status: NOT_REQUESTED).", id));
  } else {
    print_error(out, fmt::format("The broker failed to fetch the topology description for streams group '{}'. See the "
                                 "broker logs for details.",
                                 id));
  }
  return false;
}

// For example "ACTIVE: 0:[0,1]; 1:[2]; STANDBY: 0:[2]; ".
std::string streams_tasks_cell(const StreamsDescribe::Assignment& assignment, std::string_view prefix) {
  std::string text;
  const auto add = [&](std::string_view role, const std::vector<StreamsDescribe::TaskIds>& tasks) {
    if (!tasks.empty()) text += fmt::format("{}{}: ", prefix, role);
    for (const auto& ids : tasks) text += fmt::format("{}:[{}]; ", ids.subtopology_id, fmt::join(ids.partitions, ","));
  };
  add("ACTIVE", assignment.active_tasks);
  add("STANDBY", assignment.standby_tasks);
  add("WARMUP", assignment.warmup_tasks);
  return text;
}

void print_streams_members(GroupsCommand& command, const DescribedStreamsGroup& group) {
  const bool verbose = command.options.has("verbose");
  std::vector<Table::Column> columns{Table::growing("GROUP")};
  if (verbose) columns.insert(columns.end(), {{"TARGET-ASSIGNMENT-EPOCH", 25}, {"TOPOLOGY-EPOCH", 14}});
  columns.push_back(Table::growing("MEMBER"));
  if (verbose) columns.insert(columns.end(), {{"MEMBER-PROTOCOL", 15}, {"MEMBER-EPOCH", 15}});
  columns.insert(columns.end(), {Table::growing("PROCESS"), Table::growing("CLIENT-ID"), Table::last("ASSIGNMENTS")});
  Table table(std::move(columns));
  for (const auto& member : group.members) {
    std::vector<std::string> cells{group.group_id, member.member_id};
    std::string tasks = streams_tasks_cell(member.assignment, "");
    if (verbose) {
      cells = {group.group_id,
               std::to_string(group.assignment_epoch),
               group.topology ? std::to_string(group.topology->epoch) : "",
               member.member_id,
               member.is_classic ? "classic" : "streams",
               std::to_string(member.member_epoch)};
      tasks += streams_tasks_cell(member.target_assignment, "TARGET-");
    }
    cells.insert(cells.end(), {member.process_id, member.client_id, tasks});
    table.add(std::move(cells));
  }
  table.print(command, Table::Spacing::none);
}

void print_streams_state(GroupsCommand& command, const client::StreamsGroupDescription& description) {
  const auto& [group, node] = description;
  if (group.group_state == "Dead" || group.group_state == "Empty") {
    print_error(command.remarks(),
                fmt::format("Streams group '{}' {}.", command.remarks().one_line(group.group_id),
                            group.group_state == "Dead" ? "does not exist" : "has no active members"));
  }
  std::vector<Table::Column> columns{
      Table::growing("GROUP"), {"COORDINATOR (ID)", 25, true}, Table::growing("ASSIGNOR"), {"STATE", 25}};
  std::vector<std::string> cells{group.group_id, fmt::format("{}:{} ({})", node.host, node.port, node.id),
                                 group.assignor_name.value_or(""), group.group_state};
  if (command.options.has("verbose")) {
    columns.insert(columns.end(), {{"GROUP-EPOCH", 15}, {"TARGET-ASSIGNMENT-EPOCH", 25}});
    cells.insert(cells.end(), {std::to_string(group.group_epoch), std::to_string(group.assignment_epoch)});
  }
  columns.push_back(Table::last("#MEMBERS"));
  cells.push_back(std::to_string(group.members.size()));
  Table table(std::move(columns));
  table.add(std::move(cells));
  table.print(command, Table::Spacing::none);
}

// The partitions that the active tasks read, in the order of Java's map.
Tried<std::vector<client::GroupPartition>> active_task_partitions(const DescribedStreamsGroup& group) {
  std::map<std::string, std::vector<std::string>> topics_by_subtopology;
  for (const StreamsSubtopology& subtopology : subtopologies_of(group)) {
    auto& topics = topics_by_subtopology[subtopology.subtopology_id] = subtopology.source_topics;
    for (const auto& topic : subtopology.repartition_source_topics) topics.push_back(topic.name);
  }
  std::set<client::GroupPartition> partitions;
  for (const auto& member : group.members) {
    for (const auto& tasks : member.assignment.active_tasks) {
      const auto topics = topics_by_subtopology.find(tasks.subtopology_id);
      if (topics == topics_by_subtopology.end()) {
        return illegal_argument(fmt::format("Subtopology {} not found in group description!", tasks.subtopology_id));
      }
      for (const std::string& topic : topics->second) {
        for (const std::int32_t partition : tasks.partitions) partitions.insert({topic, partition});
      }
    }
  }
  return in_java_order(std::vector(partitions.begin(), partitions.end()),
                       [](const client::GroupPartition& key) { return java_hash_code(key.topic, key.partition); });
}

Tried<void> print_streams_lag(GroupsCommand& command, const DescribedStreamsGroup& group) {
  const auto partitions = TRY(active_task_partitions(group));
  const auto offsets_at = [&](std::int64_t timestamp) {
    std::map<client::GroupPartition, std::int64_t> wanted;
    for (const client::GroupPartition& key : partitions) wanted[key] = timestamp;
    return tried_get(command.groups.offsets_at(wanted, command.deadline()));
  };
  auto starts = TRY(offsets_at(client::kEarliestTimestamp));
  auto ends = TRY(offsets_at(client::kLatestTimestamp));
  const auto committed = command.groups.committed(group.group_id, command.deadline());
  if (!committed) return runtime_execution(committed.error());
  const bool verbose = command.options.has("verbose");
  std::vector<Table::Column> columns{Table::growing("GROUP"), Table::growing("TOPIC"), {"PARTITION", 10}};
  if (verbose) columns.insert(columns.end(), {{"CURRENT-OFFSET"}, {"LEADER-EPOCH"}, {"LOG-END-OFFSET"}});
  columns.push_back({.title = "OFFSET-LAG", .filled = verbose});
  Table table(std::move(columns));
  for (const client::GroupPartition& key : partitions) {
    std::optional<std::int64_t> current;
    std::optional<std::int32_t> leader_epoch;
    if (const auto found = committed->find(key); found != committed->end()) {
      current = found->second.offset;
      leader_epoch = found->second.leader_epoch;
    }
    const std::int64_t end = ends[key].value_or(0);
    std::vector<std::string> cells{group.group_id, key.topic, std::to_string(key.partition)};
    if (verbose) cells.insert(cells.end(), {or_missing(current), or_missing(leader_epoch), std::to_string(end)});
    cells.push_back(std::to_string(end - current.value_or(starts[key].value_or(0))));
    table.add(std::move(cells));
  }
  table.print(command, Table::Spacing::none);
  return {};
}

}  // namespace

std::string format_topology(const StreamsDescribe::TopologyDescription& topology) {
  std::string text = "Topologies:\n";
  for (const auto& subtopology : topology.subtopologies) {
    text +=
        fmt::format("   Sub-topology: {}\n{}", subtopology.subtopology_id, format_topology_nodes(subtopology.nodes));
  }
  for (std::size_t id = topology.subtopologies.size(); const auto& store : topology.global_stores) {
    const StreamsDescribe::TopologyDescriptionNode nodes[] = {store.source, store.processor};
    text += fmt::format("   Sub-topology: {} for global store (will not generate tasks)\n{}", id++,
                        format_topology_nodes(nodes));
  }
  return text;
}

Tried<bool> describe_streams_groups(GroupsCommand& command, const std::vector<std::string>& groups) {
  const Options& options = command.options;
  const auto graph = options.has("topology") ? client::TopologyGraph::include : client::TopologyGraph::omit;
  bool is_complete = true;
  for (const std::string& id : groups) {
    const client::StreamsGroupDescription description = TRY(fetch_streams_group(command, id, graph));
    const DescribedStreamsGroup& group = description.group;
    if (options.has("topology")) {
      if (!print_streams_topology(command, group)) is_complete = false;
    } else if (options.has("state")) {
      print_streams_state(command, description);
    } else if (group.members.empty()) {
      continue;  // Kafka prints nothing either
    } else if (options.has("members")) {
      print_streams_members(command, group);
    } else {
      TRY(print_streams_lag(command, group));
    }
  }
  return is_complete;
}

}  // namespace cordwood::cli
