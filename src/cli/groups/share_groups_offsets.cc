// kafka-share-groups --reset-offsets and --delete-offsets.
#include <fmt/format.h>

#include <set>
#include <utility>

#include "cli/groups/offset_reset.h"
#include "cli/groups/share_groups.h"

namespace cordwood::cli {
namespace {

using protocol::ErrorCode;

Tried<GroupOffsets> new_share_group_offsets(GroupsCommand& command, const std::string& group) {
  OffsetResetter resetter(command);
  TRY(resetter.read_plan({group}));
  if (command.options.has("from-file")) return resetter.from_file(group);
  std::vector<client::GroupPartition> partitions = TRY(resetter.named_partitions("topic"));
  if (command.options.has("all-topics")) {
    for (const auto& [key, offset] : TRY(fetch_share_group_offsets(command, group))) partitions.push_back(key);
  }
  return resetter.new_offsets(std::move(partitions), [&]() -> Tried<OffsetsByPartition> {
    OffsetsByPartition current;
    for (const auto& [key, offset] : TRY(fetch_share_group_offsets(command, group))) {
      if (offset.start_offset) current[key] = *offset.start_offset;
    }
    return current;
  });
}

void print_share_deletion_error(GroupsCommand& command, const client::Failure& failure) {
  Output& out = command.remarks();
  switch (failure.code) {
    case ErrorCode::INVALID_GROUP_ID:
    case ErrorCode::GROUP_ID_NOT_FOUND:
    case ErrorCode::GROUP_AUTHORIZATION_FAILED:
    case ErrorCode::NON_EMPTY_GROUP:
      print_error(out, out.one_line(failure.message));
      break;
    case ErrorCode::TOPIC_AUTHORIZATION_FAILED:
    case ErrorCode::UNKNOWN_TOPIC_OR_PARTITION:
      break;
    default:
      print_error(out, "Encounter some unknown error: " + out.one_line(client::to_java(failure)));
  }
}

}  // namespace

Tried<std::map<client::GroupPartition, client::SharePartitionOffset>> fetch_share_group_offsets(
    GroupsCommand& command, const std::string& group) {
  client::ShareGroupOffsets offsets = TRY(tried(client::list_share_group_offsets(command.cluster, group)));
  for (const auto& [key, failure] : offsets.failures) {
    log_line(command.session, Level::warn,
             fmt::format("[AdminClient clientId={}] Skipping return offset for {} due to error {}: {}.",
                         command.cluster.options().client_id, key.to_string(), static_cast<int>(failure.code),
                         failure.message));
  }
  return std::move(offsets.partitions);
}

Tried<void> reset_share_group_offsets(GroupsCommand& command, const std::string& group) {
  if (const auto description = client::describe_share_group(command.groups, group); !description) {
    if (description.error().code != ErrorCode::GROUP_ID_NOT_FOUND)
      return share_reset_error(description.error().message);
  } else if (description->state != "Empty" && description->state != "Dead") {
    return share_reset_error(fmt::format("Share group '{}' is not empty.", group));
  }
  const GroupOffsets offsets = TRY(new_share_group_offsets(command, group));
  if (command.executes()) {
    TRY(tried(client::alter_share_group_offsets(command.cluster, group, {offsets.begin(), offsets.end()})));
  }
  ResetResults results;
  if (!offsets.empty()) results.emplace_back(group, offsets);
  if (command.options.has("export")) {
    print_reset_csv(command.session, results, CsvGroupColumn::omit);
  } else {
    print_reset_table(command, results);
  }
  return {};
}

void delete_share_group_offsets(GroupsCommand& command, const std::string& group) {
  const std::vector<std::string> named = command.options.values("topic");
  const std::set<std::string> topics(named.begin(), named.end());
  const auto result = client::delete_share_group_offsets(command.cluster, group, topics);
  const auto failure_of_topic = [&](const std::string& topic) -> const client::Failure* {
    if (!result) return &result.error();
    const auto failure = result->find(topic);
    return failure == result->end() ? nullptr : &failure->second;
  };
  for (const std::string& topic : as_java_set(named)) {
    const client::Failure* failure = failure_of_topic(topic);
    if (failure == nullptr) continue;
    print_share_deletion_error(command, *failure);
    break;
  }
  Table table({Table::growing("TOPIC"), Table::last("STATUS")});
  for (const std::string& topic : topics) {
    const client::Failure* failure = failure_of_topic(topic);
    table.add({topic, failure == nullptr ? "Successful" : "Error: " + failure->message});
  }
  table.print(command);
}

}  // namespace cordwood::cli
