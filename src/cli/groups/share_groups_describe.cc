// kafka-share-groups --describe: one table of offsets, members or state for each group.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cli/groups/share_groups.h"
#include "cli/groups/table.h"

namespace cordwood::cli {
namespace {

void report_inactive_share_group(GroupsCommand& command, const client::GroupDescription& group) {
  if (group.state == "Dead") {
    print_error(command.remarks(),
                fmt::format("Share group '{}' does not exist.", command.remarks().one_line(group.group_id)));
  } else if (group.state == "Empty") {
    command.session.err.print("\nShare group '{}' has no active members.\n",
                              command.session.err.one_line(group.group_id));
  }
}

void print_share_members(GroupsCommand& command, client::GroupDescription group) {
  report_inactive_share_group(command, group);
  if (group.state == "Dead" || group.members.empty()) return;
  const bool verbose = command.options.has("verbose");
  std::vector<Table::Column> columns{Table::growing("GROUP"),
                                     Table::growing("CONSUMER-ID"),
                                     Table::growing("HOST"),
                                     Table::growing("CLIENT-ID"),
                                     {"#PARTITIONS", 12}};
  if (verbose) columns.push_back({"MEMBER-EPOCH", 13});
  columns.push_back(Table::last("ASSIGNMENT"));
  Table table(std::move(columns));
  std::ranges::sort(group.members, {}, &client::DescribedMember::member_id);
  for (const client::DescribedMember& member : group.members) {
    std::vector<std::string> cells{group.group_id, member.member_id, member.host, member.client_id,
                                   std::to_string(member.assignment.size())};
    if (verbose) cells.push_back(or_missing(member.epoch));
    cells.push_back(member.assignment.empty() ? "" : assignment_cell(member.assignment));
    table.add(std::move(cells));
  }
  table.print(command);
}

void print_share_state(GroupsCommand& command, const client::GroupDescription& group) {
  report_inactive_share_group(command, group);
  const client::Node& node = group.coordinator;
  std::vector<Table::Column> columns{Table::growing("GROUP"), {"COORDINATOR (ID)", 25, true}, {"STATE"}};
  std::vector<std::string> cells{group.group_id, fmt::format("{}:{}  ({})", node.host, node.port, node.id),
                                 group.state};
  if (command.options.has("verbose")) {
    columns.insert(columns.end(), {{"GROUP-EPOCH", 12}, {"ASSIGNMENT-EPOCH", 17}});
    cells.insert(cells.end(), {or_missing(group.group_epoch), or_missing(group.target_assignment_epoch)});
  }
  columns.push_back(Table::last("#MEMBERS"));
  cells.push_back(std::to_string(group.members.size()));
  Table table(std::move(columns));
  table.add(std::move(cells));
  table.print(command);
}

void print_share_offsets(GroupsCommand& command, const std::string& group,
                         const std::map<client::GroupPartition, client::SharePartitionOffset>& offsets) {
  if (offsets.empty()) {
    command.remarks().print("\nShare group '{}' has no offset information.\n", command.remarks().one_line(group));
    return;
  }
  const bool verbose = command.options.has("verbose");
  std::vector<Table::Column> columns{Table::growing("GROUP"), Table::growing("TOPIC"), {"PARTITION", 10}};
  if (verbose) columns.push_back({"LEADER-EPOCH", 13});
  columns.insert(columns.end(), {{"START-OFFSET", 13}, Table::last("LAG")});
  Table table(std::move(columns));
  for (const auto& [key, offset] : offsets) {
    std::vector<std::string> cells{group, key.topic, std::to_string(key.partition)};
    if (verbose) cells.push_back(or_missing(offset.leader_epoch));
    cells.insert(cells.end(), {or_missing(offset.start_offset), or_missing(offset.lag)});
    table.add(std::move(cells));
  }
  table.print(command);
}

}  // namespace

Tried<void> describe_share_groups(GroupsCommand& command, std::vector<std::string> groups) {
  // Nothing is printed unless every group can be described.
  std::map<std::string, client::GroupDescription> descriptions;
  for (const std::string& group : as_java_set(std::move(groups))) {
    descriptions[group] = TRY(tried_get(client::describe_share_group(command.groups, group)));
  }
  if (command.options.has("members")) {
    for (const auto& [group, description] : descriptions) print_share_members(command, description);
  } else if (command.options.has("state")) {
    for (const auto& [group, description] : descriptions) print_share_state(command, description);
  } else {
    std::map<std::string, std::map<client::GroupPartition, client::SharePartitionOffset>> offsets;
    for (const auto& [group, description] : descriptions)
      offsets[group] = TRY(fetch_share_group_offsets(command, group));
    for (const auto& [group, partitions] : offsets) print_share_offsets(command, group, partitions);
  }
  return {};
}

}  // namespace cordwood::cli
