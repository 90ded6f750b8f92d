#include "cli/groups/group_deletion.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "base/text/java_order.h"
#include "base/text/strings.h"
#include "cli/groups/offset_reset.h"
#include "cli/groups/table.h"

namespace cordwood::cli {
namespace {

using client::GroupPartition;
using protocol::ErrorCode;

// Stands for a topic whose partitions could not be found.
constexpr std::int32_t kUnknownPartition = -1;

// The failure of each partition, if it has one.
using OffsetDeletions = std::map<GroupPartition, std::optional<client::Failure>>;

void print_offset_deletion_summary(GroupsCommand& command, const std::string& group, ErrorCode code) {
  switch (code) {
    case ErrorCode::NONE:
      if (command.options.has("json")) break;
      command.session.out.print("Request succeeded for deleting offsets from group {}.\n",
                                command.session.out.one_line(group));
      break;
    case ErrorCode::INVALID_GROUP_ID:
    case ErrorCode::GROUP_ID_NOT_FOUND:
    case ErrorCode::GROUP_AUTHORIZATION_FAILED:
    case ErrorCode::NON_EMPTY_GROUP:
      print_error(command.remarks(), client::text_of(code));
      break;
    case ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC:
    case ErrorCode::TOPIC_AUTHORIZATION_FAILED:
    case ErrorCode::UNKNOWN_TOPIC_OR_PARTITION:
      print_error(command.remarks(), "Encountered some partition-level error, see the follow-up details.");
      break;
    default:
      print_error(command.remarks(), fmt::format("Encountered some unknown error: {}", protocol::name_of(code)));
  }
}

void print_offset_deletions(GroupsCommand& command, const OffsetDeletions& deletions) {
  std::vector<std::pair<GroupPartition, std::optional<client::Failure>>> rows(deletions.begin(), deletions.end());
  // Kafka sorts by the topic and the number, joined as text.
  std::ranges::stable_sort(rows, {},
                           [](const auto& row) { return row.first.topic + std::to_string(row.first.partition); });
  Table table({Table::growing("TOPIC"), {"PARTITION", 10}, {"STATUS"}});
  for (const auto& [key, failure] : rows) {
    table.add({key.topic, key.partition < 0 ? std::string(kMissingCell) : std::to_string(key.partition),
               failure ? "Error: " + client::to_java(*failure) : "Successful"});
  }
  table.print(command);
}

}  // namespace

std::vector<std::string> select_empty_groups(const std::vector<std::string>& groups,
                                             const std::vector<client::GroupListing>& listed,
                                             const DeletionRules& rules, GroupDeletions& deletions) {
  std::vector<std::string> empty;
  std::set<std::string> seen;
  for (const std::string& group : groups) {
    if (!seen.insert(group).second) continue;
    const auto listing = std::ranges::find(listed, group, &client::GroupListing::group_id);
    if (listing == listed.end()) {
      deletions.failed.emplace_back(group, rules.unlisted_error(group));
    } else if (listing->state == "Dead") {
      deletions.failed.emplace_back(group,
                                    JavaError{"java.lang.IllegalStateException",
                                              fmt::format("{} group '{}' group state is DEAD.", rules.type, group)});
    } else if (listing->state != "Empty") {
      deletions.failed.emplace_back(group, java_error({ErrorCode::NON_EMPTY_GROUP,
                                                       fmt::format("{} group '{}' is not EMPTY.", rules.type, group)}));
    } else {
      empty.push_back(group);
    }
  }
  return empty;
}

void remove_groups(GroupsCommand& command, const std::vector<std::string>& groups, GroupDeletions& deletions) {
  for (const std::string& group : groups) {
    if (const auto removed = command.groups.remove(group, command.deadline())) {
      deletions.deleted.push_back(group);
    } else {
      deletions.failed.emplace_back(group, java_error(removed.error()));
    }
  }
  deletions.deleted = as_java_set(std::move(deletions.deleted));
  order_as_java(deletions.failed, [](const auto& failure) { return java_hash_code(failure.first); });
}

void print_group_deletions(GroupsCommand& command, const DeletionRules& rules, const GroupDeletions& deletions) {
  Output& out = command.session.out;
  const std::string type = to_ascii_lower(rules.type);
  if (!deletions.failed.empty())
    print_error(command.remarks(), fmt::format("Deletion of some {} groups failed:", type));
  if (command.options.has("json")) {
    Table table({{"GROUP"}, {"STATUS"}});
    for (const std::string& group : deletions.deleted) table.add({group, "Successful"});
    for (const auto& [group, error] : deletions.failed) table.add({group, "Error: " + error.to_string()});
    table.print(command);
    return;
  }
  // The two tools punctuate the list differently.
  const bool is_streams = type == "streams";
  const std::string joined = out.one_line(fmt::format("{}", fmt::join(deletions.deleted, "', '")));
  const std::string list = deletions.deleted.empty() && !is_streams ? "" : fmt::format("'{}'", joined);
  if (deletions.failed.empty()) {
    out.print("Deletion of requested {} groups ({}) was successful.\n", type, list);
    return;
  }
  for (const auto& [group, error] : deletions.failed) {
    out.print("* Group '{}' could not be deleted due to: {}\n", out.one_line(group), out.one_line(error.to_string()));
  }
  if (deletions.deleted.empty()) return;
  out.print("\nThese {} groups were deleted successfully: {}{}\n", type, list, is_streams ? "." : "");
}

Tried<void> delete_committed_offsets(GroupsCommand& command, const std::string& group,
                                     const std::vector<std::string>& topics) {
  OffsetDeletions deletions;
  std::set<GroupPartition> partitions;
  ErrorCode summary = ErrorCode::NONE;
  for (const std::string& word : topics) {
    const auto argument = parse_topic_argument(word);
    if (const auto* error = std::get_if<std::string>(&argument)) return illegal_argument(*error);
    const auto& [topic, named] = std::get<TopicArgument>(argument);
    const client::Outcome<std::vector<std::int32_t>> numbers =
        named ? *named : command.groups.partitions_of(topic, "listNodes", command.deadline());
    if (!numbers) {
      deletions[{topic, kUnknownPartition}] = numbers.error();
      if (numbers.error().code == ErrorCode::REQUEST_TIMED_OUT) summary = ErrorCode::REQUEST_TIMED_OUT;
      continue;
    }
    for (const std::int32_t partition : *numbers) partitions.insert({topic, partition});
  }
  if (!partitions.empty() || summary == ErrorCode::NONE) {
    auto codes = command.groups.remove_offsets(group, partitions, command.deadline());
    summary = codes ? ErrorCode::NONE : codes.error().code;
    for (const GroupPartition& key : partitions) {
      std::optional<client::Failure>& failure = deletions[key];
      if (!codes) {
        failure = codes.error();
      } else if (const ErrorCode code = (*codes)[key]; code != ErrorCode::NONE) {
        failure = client::failure_of(code);
        if (summary == ErrorCode::NONE) summary = code;
      }
    }
  }
  print_offset_deletion_summary(command, group, summary);
  print_offset_deletions(command, deletions);
  return {};
}

}  // namespace cordwood::cli
