// kafka-consumer-groups --reset-offsets.
#include <fmt/format.h>

#include <utility>

#include "cli/groups/consumer_groups.h"
#include "cli/groups/offset_reset.h"

namespace cordwood::cli {
namespace {

Tried<GroupOffsets> new_consumer_group_offsets(GroupsCommand& command, OffsetResetter& resetter,
                                               const std::string& group) {
  if (command.options.has("from-file")) return resetter.from_file(group);
  const auto fetch_current = [&] { return committed_offsets(command, group); };
  std::vector<client::GroupPartition> partitions;
  if (command.options.has("all-topics")) {
    for (const auto& [key, offset] : TRY(fetch_current())) partitions.push_back(key);
  } else if (command.options.has("topic")) {
    partitions = TRY(resetter.named_partitions("topic"));
  } else {
    return illegal_argument("One of the reset scopes should be defined: --all-topics, --topic.");
  }
  return resetter.new_offsets(std::move(partitions), fetch_current);
}

Tried<ResetResults> reset_consumer_groups(GroupsCommand& command, const std::vector<std::string>& groups) {
  OffsetResetter resetter(command);
  TRY(resetter.read_plan(groups));
  std::map<std::string, std::string> states;
  for (const std::string& group : groups) {
    const auto description = command.groups.describe(group, command.deadline());
    if (!description && description.error().code != protocol::ErrorCode::GROUP_ID_NOT_FOUND) {
      return runtime_execution(description.error());
    }
    states[group] = description ? description->state : "Dead";
  }
  ResetResults results;
  for (const std::string& group : groups) {
    GroupOffsets& offsets = results.emplace_back(group, GroupOffsets()).second;
    if (!check_inactive(command, group, states[group])) continue;
    offsets = TRY(new_consumer_group_offsets(command, resetter, group));
    if (!command.executes() || offsets.empty()) continue;
    TRY(tried(command.groups.commit(group, {offsets.begin(), offsets.end()}, command.deadline(), client::BrokerMessage::omit)));
  }
  return results;
}

}  // namespace

MaybeStop reset_offsets(GroupsCommand& command) {
  std::vector<std::string> groups;
  if (auto stop = chosen_groups(command, groups)) return stop;
  const Tried<ResetResults> results = reset_consumer_groups(command, as_java_set(std::move(groups)));
  if (!results) return results.error();
  if (command.options.has("export")) {
    print_reset_csv(command.session, *results, results->size() > 1 ? CsvGroupColumn::include : CsvGroupColumn::omit);
  } else {
    print_reset_table(command, *results);
  }
  return {};
}

}  // namespace cordwood::cli
