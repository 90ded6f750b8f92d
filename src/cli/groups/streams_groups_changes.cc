// kafka-streams-groups --reset-offsets, --delete-offsets and --delete. The first and the last can also delete the
// application's internal topics.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "cli/groups/group_deletion.h"
#include "cli/groups/offset_reset.h"
#include "cli/groups/streams_groups.h"
#include "client/admin/topics.h"

namespace cordwood::cli {
namespace {

using protocol::ErrorCode;

Tried<DescribedStreamsGroup> fetch_streams_topology(GroupsCommand& command, const std::string& group) {
  auto description = fetch_streams_group(command, group);
  if (!description) return description.error().wrapped("java.lang.RuntimeException");
  return std::move(description->group);
}

std::set<std::string> streams_input_topics(const DescribedStreamsGroup& group) {
  std::set<std::string> topics;
  for (const StreamsSubtopology& subtopology : subtopologies_of(group)) {
    topics.insert(subtopology.source_topics.begin(), subtopology.source_topics.end());
  }
  return topics;
}

// The partitions of the input topics for which the group has committed an offset.
Tried<std::vector<client::GroupPartition>> committed_input_partitions(GroupsCommand& command,
                                                                      const std::string& group) {
  const std::set<std::string> topics = streams_input_topics(TRY(fetch_streams_topology(command, group)));
  std::vector<client::GroupPartition> partitions;
  for (const auto& [key, offset] : TRY(committed_offsets(command, group))) {
    if (topics.contains(key.topic)) partitions.push_back(key);
  }
  return partitions;
}

// Returns the changelog and repartition topics that are safe to delete, and reports the others.
std::vector<std::string> deletable_internal_topics(GroupsCommand& command, const std::string& id) {
  Output& out = command.remarks();
  const auto description = fetch_streams_group(command, id);
  if (!description) {
    print_error(out, "Retrieving internal topics failed due to " + out.one_line(description.error().message));
    command.session.err.write(description.error().stack_trace());
    return {};
  }
  // A source topic that doubles as a changelog holds the user's data.
  std::set<std::string> skipped = streams_input_topics(description->group);
  std::vector<std::string> topics;
  for (const StreamsSubtopology& subtopology : subtopologies_of(description->group)) {
    for (const auto* kind : {&subtopology.repartition_source_topics, &subtopology.state_changelog_topics}) {
      std::vector<std::string> names;
      for (const auto& topic : *kind) names.push_back(topic.name);
      for (const std::string& topic : as_java_set(std::move(names))) {
        if (!skipped.insert(topic).second) continue;
        if (is_streams_internal_topic(topic, id)) {
          topics.push_back(topic);
          continue;
        }
        print_error(out, fmt::format("The internal topic '{}' is not inferred as internal and thus will not be deleted "
                                     "with the group '{}'.",
                                     out.one_line(topic), out.one_line(id)));
      }
    }
  }
  return topics;
}

// Tries every topic, and returns those that were not deleted.
std::vector<std::pair<std::string, client::Failure>> delete_each_topic(GroupsCommand& command,
                                                                       const std::vector<std::string>& topics) {
  std::vector<std::pair<std::string, client::Failure>> failures;
  for (const std::string& topic : as_java_set(topics)) {
    const auto deleted = client::delete_topics(command.cluster, {topic});
    if (!deleted) failures.emplace_back(topic, deleted.error());
  }
  return failures;
}

void delete_internal_topics_after_reset(GroupsCommand& command, const std::string& group) {
  const auto failures = delete_each_topic(command, command.options.has("delete-all-internal-topics")
                                                       ? deletable_internal_topics(command, group)
                                                       : command.options.values("delete-internal-topic"));
  if (failures.empty()) return;
  Output& out = command.remarks();
  const std::string failed = fmt::format("Deleting internal topics for group '{}' failed", out.one_line(group));
  if (failures.front().second.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) {
    print_error(out, failed + " because the topics do not exist.");
    return;
  }
  const JavaError error = execution_exception(failures.front().second);
  print_error(out, fmt::format("{} due to {}", failed, out.one_line(error.message)));
  command.session.err.write(error.stack_trace());
}

// Returns nothing if --input-topic names a partition for which the group has no offset.
Tried<std::optional<GroupOffsets>> new_streams_group_offsets(GroupsCommand& command, OffsetResetter& resetter,
                                                             const std::string& group) {
  if (command.options.has("from-file")) return std::optional(TRY(resetter.from_file(group)));
  const auto fetch_current = [&] { return committed_offsets(command, group); };
  if (command.options.has("all-input-topics")) {
    auto partitions = TRY(committed_input_partitions(command, group));
    return std::optional(TRY(resetter.new_offsets(std::move(partitions), fetch_current)));
  }
  if (!command.options.has("input-topic")) {
    return illegal_argument("One of the reset scopes should be defined: --all-input-topics, --input-topic.");
  }
  auto partitions = TRY(resetter.named_partitions("input-topic"));
  const OffsetsByPartition current = TRY(fetch_current());
  if (std::ranges::all_of(partitions, [&](const client::GroupPartition& key) { return current.contains(key); })) {
    return std::optional(TRY(resetter.new_offsets(std::move(partitions), fetch_current)));
  }
  print_error(command.remarks(),
              fmt::format("One or more topics are not part of the group '{}'.", command.remarks().one_line(group)));
  return std::optional<GroupOffsets>();
}

Tried<GroupOffsets> reset_streams_group(GroupsCommand& command, OffsetResetter& resetter, const std::string& group) {
  const auto description = fetch_streams_topology(command, group);
  if (!description && description.error().root().java_class != client::java_class_of(ErrorCode::GROUP_ID_NOT_FOUND)) {
    return description.error();
  }
  if (description && !check_inactive(command, group, description->group_state)) return GroupOffsets();
  const GroupOffsets offsets = TRY(new_streams_group_offsets(command, resetter, group)).value_or(GroupOffsets());
  if (!command.executes()) return offsets;
  if (!offsets.empty()) {
    TRY(tried(command.groups.commit(group, {offsets.begin(), offsets.end()}, command.deadline(),
                                    client::BrokerMessage::omit)));
  }
  // The application's state must not be deleted if the user's reset did not take place.
  const bool was_rejected = offsets.empty() && !command.options.has("all-input-topics");
  if (description && !was_rejected) delete_internal_topics_after_reset(command, group);
  return offsets;
}

}  // namespace

bool is_streams_internal_topic(std::string_view topic, std::string_view application_id) {
  if (!topic.starts_with(fmt::format("{}-", application_id))) return false;
  for (const std::string_view suffix :
       {"-changelog", "-repartition", "-subscription-registration-topic", "-subscription-response-topic"}) {
    if (topic.ends_with(suffix)) return true;
  }
  // The topics of an unnamed foreign-key join end in a number and "-topic".
  constexpr std::string_view kSuffix = "-topic";
  if (!topic.ends_with(kSuffix)) return false;
  topic.remove_suffix(kSuffix.size());
  const std::string_view stem = topic.substr(0, topic.find_last_not_of("0123456789") + 1);
  return stem.size() < topic.size() && (stem.ends_with("-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-") ||
                                        stem.ends_with("-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-"));
}

Tried<void> reset_streams_group_offsets(GroupsCommand& command, const std::vector<std::string>& groups) {
  OffsetResetter resetter(command);
  TRY(resetter.read_plan(groups));
  ResetResults results;
  for (const std::string& group : as_java_set(groups)) {
    GroupOffsets offsets = TRY(reset_streams_group(command, resetter, group));
    results.emplace_back(group, std::move(offsets));
  }
  if (command.options.has("export")) {
    const bool names_one_group = command.options.values("group").size() == 1;
    print_reset_csv(command.session, results, names_one_group ? CsvGroupColumn::omit : CsvGroupColumn::include);
  } else {
    print_reset_table(command, results, Table({{"GROUP", 30}, {"TOPIC", 30}, {"PARTITION", 10}, {"NEW-OFFSET", 15}}));
  }
  return {};
}

Tried<void> delete_streams_group_offsets(GroupsCommand& command, const std::string& group) {
  if (!command.options.has("all-input-topics")) {
    return delete_committed_offsets(command, group, command.options.values("input-topic"));
  }
  std::vector<std::string> topics;
  for (const client::GroupPartition& key : TRY(committed_input_partitions(command, group))) {
    topics.push_back(fmt::format("{}:{}", key.topic, key.partition));
  }
  return delete_committed_offsets(command, group, topics);
}

Tried<void> delete_streams_groups(GroupsCommand& command, const std::vector<client::GroupListing>& listed) {
  constexpr DeletionRules kRules{
      "Streams", [](const std::string& group) {
        return illegal_argument(fmt::format("Group '{}' does not exist or is not a streams group.", group));
      }};
  GroupDeletions deletions;
  const auto groups = select_empty_groups(selected_groups(command.options, listed), listed, kRules, deletions);
  // The topology is deleted with the group.
  std::map<std::string, std::vector<std::string>> internal_topics;
  if (command.options.has("delete-all-internal-topics")) {
    for (const std::string& group : groups) internal_topics[group] = deletable_internal_topics(command, group);
    std::erase_if(internal_topics, [](const auto& entry) { return entry.second.empty(); });
  }
  remove_groups(command, groups, deletions);

  Output& out = command.remarks();
  std::vector<std::string> cleaned;
  std::string failure_lines;
  for (const std::string& group : deletions.deleted) {
    if (!internal_topics.contains(group)) continue;
    cleaned.push_back(out.one_line(group));
    const auto failures = delete_each_topic(command, internal_topics.at(group));
    for (const auto& [topic, failure] : failures)
      out.print("Failed to delete internal topic: {}\n", out.one_line(topic));
    if (failures.empty()) continue;
    failure_lines += fmt::format("* Internal topics of the streams group '{}' could not be deleted due to: {}\n",
                                 cleaned.back(), out.one_line(client::to_java(failures.front().second)));
  }
  print_group_deletions(command, kRules, deletions);
  if (!failure_lines.empty()) {
    out.print("Deletion of some associated internal topics failed:\n{}", failure_lines);
  } else if (!internal_topics.empty() && !deletions.deleted.empty()) {
    out.print("Deletion of associated internal topics of the streams groups ('{}') was successful.\n",
              fmt::join(cleaned, "', '"));
  }
  return {};
}

}  // namespace cordwood::cli
