// kafka-share-groups: lists, describes and deletes share groups, and resets or deletes their start offsets.
//
// As in Kafka 4.4.0, most failures are printed on stdout, with a trace on stderr and exit code 0.
#include "cli/groups/share_groups.h"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "cli/groups/group_deletion.h"
#include "cli/input/text_file.h"
#include "cli/support/kafka_tool.h"
#include "command/command.h"

namespace cordwood::cli {
namespace {

constexpr OptionSpec kShareGroupsOptions[] = {
    {.name = "bootstrap-server", .argument = "HOST:PORT,…", .help = "brokers to connect to", .required = true},
    {.name = "list", .help = "list all share groups"},
    {.name = "describe", .help = "show the start offsets and lag of groups; see also --members and --state"},
    {.name = "delete", .help = "delete groups that have no members, with their offsets"},
    {.name = "reset-offsets", .help = "reset the start offsets of one group that has no members"},
    {.name = "delete-offsets", .help = "delete the offsets of one group that has no members, for the given topics"},
    {.name = "group", .argument = "ID", .help = "share group to act on", .repeatable = true},
    {.name = "all-groups", .help = "with --describe or --delete: act on all share groups"},
    {.name = "topic",
     .argument = "TOPIC[:N,…]",
     .help = "with --reset-offsets or --delete-offsets: topic to act on; --reset-offsets also takes partitions",
     .repeatable = true},
    {.name = "all-topics", .help = "with --reset-offsets: act on all topics for which the group has offsets"},
    {.name = "members", .help = "with --describe: show the members"},
    {.name = "offsets", .help = "with --describe: show the offsets (the default)"},
    {.name = "state",
     .argument = "STATE,…",
     .help = "with --describe: show the group's state; with --list: show each state, or list only groups in the given "
             "states",
     .value_is_optional = true},
    {.name = "verbose", .help = "with --describe: show more columns"},
    {.name = "to-earliest", .help = "reset to the earliest offset"},
    {.name = "to-latest", .help = "reset to the latest offset"},
    {.name = "to-current", .help = "reset to the start offset, or to the latest offset if there is none"},
    {.name = "to-offset", .argument = "N", .help = "reset to this offset"},
    {.name = "to-datetime",
     .argument = "TIME",
     .help = "reset to the first record at or after this time, written as YYYY-MM-DDTHH:mm:SS.sss"},
    {.name = "from-file",
     .argument = "FILE",
     .help = "reset to the offsets in this CSV file, whose rows are [group,]topic,partition,offset"},
    {.name = "dry-run", .help = "with --reset-offsets: show the new offsets without applying them"},
    {.name = "execute", .help = "with --reset-offsets: apply the new offsets"},
    {.name = "export", .help = "with --reset-offsets: print the new offsets as CSV for --from-file"},
    {.name = "timeout", .argument = "MS", .help = "timeout of each operation", .default_text = "30000"},
    {.name = "command-config", .argument = "FILE", .help = "file with client properties"},
    {.name = "json", .help = "print one JSON object per table row, and errors on stderr (Cordwood only)"},
    {.name = "help", .help = "show this help"},
    {.name = "version", .help = "print the Kafka version that this command matches"},
};
constexpr Grammar kShareGroupsGrammar{.habit = Habit::joptsimple, .options = kShareGroupsOptions};

constexpr std::string_view kAboutShareGroups =
    "This tool helps to list, describe, delete and manage the offsets of share groups.";
constexpr std::string_view kShareGroupActions[] = {"list", "describe", "delete", "reset-offsets", "delete-offsets"};
constexpr std::string_view kShareGroupStates[] = {"Stable", "Dead", "Empty"};
constexpr std::string_view kShareResetErrorClass = "share group reset";

std::optional<std::string> find_share_reset_usage_error(const Options& options) {
  constexpr std::string_view kScopes[] = {"topic", "all-topics", "from-file"};
  constexpr std::string_view kScenarios[] = {"to-offset", "to-datetime", "to-earliest",
                                             "to-latest", "to-current",  "from-file"};
  if (auto error = find_reset_mode_error(options)) return error;
  if (!options.has("group")) return "Option [reset-offsets] takes the option: [group]";
  if (count_given(options, kScopes) == 0) {
    return "Option [reset-offsets] takes one of these options: [all-topics], [from-file], [topic]";
  }
  if (auto conflict = find_conflict(options, kScopes)) return conflict;
  if (count_given(options, kScenarios) == 0) {
    return "Option [reset-offsets] takes one of these options: [from-file], [to-current], [to-datetime], "
           "[to-earliest], [to-latest], [to-offset]";
  }
  return find_conflict(options, kScenarios);
}

std::optional<std::string> find_share_groups_usage_error(const Options& options) {
  const bool group = options.has("group");
  const bool all_groups = options.has("all-groups");
  if (!options.has("bootstrap-server")) return "Missing required argument \"[bootstrap-server]\"";
  if (auto error = find_describe_error(options, std::array<std::string_view, 3>{"members", "offsets", "state"})) {
    return error;
  }
  if (options.has("delete")) {
    if (!group && !all_groups) return "Option [delete] takes the options [group] or [all-groups].";
    if (group && all_groups) return "Option [delete] takes either [group] or [all-groups], not both.";
    if (options.has("topic") || options.has("all-topics")) {
      return "Option [delete] does not take the options [topic] or [all-topics].";
    }
  }
  if (options.has("delete-offsets") && !(group && options.has("topic"))) {
    return "Option [delete-offsets] takes the following options: [group], [topic]";
  }
  if (options.has("reset-offsets")) {
    if (auto error = find_share_reset_usage_error(options)) return error;
  }
  constexpr std::string_view kNotWithGroup[] = {"all-groups", "list"};
  constexpr std::string_view kNotWithTopic[] = {"list", "describe", "delete"};
  if (auto conflict = find_conflict(options, "group", kNotWithGroup)) return conflict;
  if (auto conflict = find_conflict(options, "topic", kNotWithTopic)) return conflict;
  if (count_given(options, kShareGroupActions) == 1) return std::nullopt;
  return "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets.";
}

Tried<void> list_share_groups(GroupsCommand& command) {
  const auto states = TRY(read_list_filter(command.options, "state", kShareGroupStates));
  const auto groups = list_groups_of_type(command, "Share", states);
  if (!groups && command.options.has("state")) return groups.error().wrapped("java.util.concurrent.ExecutionException");
  print_group_list(command, TRY(groups));
  return {};
}

Tried<void> delete_share_groups(GroupsCommand& command) {
  constexpr DeletionRules kRules{"Share", [](const std::string& group) {
                                   return java_error({protocol::ErrorCode::GROUP_ID_NOT_FOUND,
                                                      fmt::format("Group '{}' is not a share group.", group)});
                                 }};
  const auto listed = TRY(list_groups_of_type(command, "Share", {}));
  GroupDeletions deletions;
  remove_groups(command, select_empty_groups(selected_groups(command.options, listed), listed, kRules, deletions),
                deletions);
  print_group_deletions(command, kRules, deletions);
  return {};
}

Tried<void> act_on_share_groups(GroupsCommand& command) {
  const Options& options = command.options;
  if (options.has("list")) return list_share_groups(command);
  if (options.has("delete")) return delete_share_groups(command);
  if (options.has("describe")) {
    std::vector<client::GroupListing> listed;
    if (options.has("all-groups")) listed = TRY(list_groups_of_type(command, "Share", {}));
    return describe_share_groups(command, selected_groups(options, listed));
  }
  const std::string group = TRY(tried(options.value("group"))).value_or("");
  if (options.has("reset-offsets")) return reset_share_group_offsets(command, group);
  delete_share_group_offsets(command, group);
  return {};
}

int run_share_groups(const Command& self, const Words& words, Session& session) {
  const auto options = parse_options(kShareGroupsGrammar, words);
  if (!options) {
    session.err.print("Exception in thread \"main\" {}: {}\n", options.error().java_class(), options.error().message);
    suggest_option(self, session, options.error());
    return 1;
  }
  if (const auto unavailable = find_unavailable_options(*options)) {
    session.err.print("Exception in thread \"main\" joptsimple.UnavailableOptionException: {}\n", *unavailable);
    return 1;
  }
  if (words.empty()) return usage_and_exit_code(self, session, kAboutShareGroups);
  if (const auto code = help_or_version(self, *options, session, kAboutShareGroups)) return *code;
  if (const auto error = find_share_groups_usage_error(*options)) return usage_and_exit_code(self, session, *error);
  const Tried<void> done = with_group_client(*options, session, act_on_share_groups);
  if (done) return 0;
  const JavaError& error = done.error();
  if (is_usage_error(error)) return usage_and_exit_code(self, session, error.message);
  if (is_input_error(error)) return print_input_error(session, error);
  if (error.java_class == kShareResetErrorClass) {
    session.err.print("{}\n", session.err.one_line(error.message));
    return 1;
  }
  print_command_failure(*options, session, "share", error);
  return 0;
}

}  // namespace

JavaError share_reset_error(std::string message) {
  return {std::string(kShareResetErrorClass), std::move(message)};
}

extern const Command share_groups_command{
    .name = "share-groups",
    .kafka_name = "kafka-share-groups",
    .summary = "list, describe and delete share groups, and reset their offsets",
    .grammar = &kShareGroupsGrammar,
    .run = run_share_groups,
};

}  // namespace cordwood::cli
