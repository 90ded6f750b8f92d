// kafka-streams-groups: lists, describes and deletes streams groups, and resets or deletes their offsets.
#include "cli/groups/streams_groups.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "cli/groups/offset_reset.h"
#include "cli/input/text_file.h"
#include "cli/support/kafka_tool.h"
#include "command/command.h"

namespace cordwood::cli {
namespace {

constexpr OptionSpec kStreamsGroupsOptions[] = {
    {.name = "bootstrap-server", .argument = "HOST:PORT,…", .help = "brokers to connect to", .required = true},
    {.name = "list", .help = "list all streams groups"},
    {.name = "describe", .help = "show the lag of groups; see also --members, --state and --topology"},
    {.name = "delete", .help = "delete groups that have no members, with their offsets"},
    {.name = "reset-offsets", .help = "reset the offsets of groups that have no members"},
    {.name = "delete-offsets", .help = "delete the offsets of one group for input topics"},
    {.name = "group", .argument = "ID", .help = "streams group (application.id) to act on", .repeatable = true},
    {.name = "all-groups", .help = "with --describe, --delete or --reset-offsets: act on all streams groups"},
    {.name = "input-topic",
     .argument = "TOPIC[:N,…]",
     .help = "with --reset-offsets or --delete-offsets: topic to act on, optionally with a list of partitions",
     .repeatable = true},
    {.name = "all-input-topics", .help = "with --reset-offsets or --delete-offsets: act on all source topics"},
    {.name = "members", .help = "with --describe: show the members and their tasks"},
    {.name = "offsets", .help = "with --describe: show the lag (the default)"},
    {.name = "state",
     .argument = "STATE,…",
     .help = "with --describe: show the group's state; with --list: show each state, or list only groups in the given "
             "states",
     .value_is_optional = true},
    {.name = "topology", .help = "with --describe: show the topology, if the broker stores a description of it"},
    {.name = "verbose", .help = "with --describe: show more columns"},
    {.name = "to-earliest", .help = "reset to the earliest offset"},
    {.name = "to-latest", .help = "reset to the latest offset"},
    {.name = "to-current", .help = "reset to the committed offset, or to the latest offset if there is none"},
    {.name = "to-offset", .argument = "N", .help = "reset to this offset"},
    {.name = "shift-by", .argument = "N", .help = "move the offsets forward by N, or back if N is negative"},
    {.name = "to-datetime",
     .argument = "TIME",
     .help = "reset to the first record at or after this time, written as YYYY-MM-DDTHH:mm:SS.sss"},
    {.name = "by-duration", .argument = "DURATION", .help = "reset to this long ago, written as P1DT2H3M4S"},
    {.name = "from-file",
     .argument = "FILE",
     .help = "reset to the offsets in this CSV file, whose rows are [group,]topic,partition,offset"},
    {.name = "dry-run", .help = "with --reset-offsets: show the new offsets without applying them"},
    {.name = "execute", .help = "with --reset-offsets: apply the new offsets"},
    {.name = "export", .help = "with --reset-offsets: print the new offsets as CSV for --from-file"},
    {.name = "delete-internal-topic",
     .argument = "TOPIC",
     .help = "with --reset-offsets --execute: also delete this topic",
     .repeatable = true},
    {.name = "delete-all-internal-topics",
     .help = "with --delete or --reset-offsets --execute: also delete the changelog and repartition topics"},
    {.name = "timeout", .argument = "MS", .help = "timeout of each operation", .default_text = "30000"},
    {.name = "command-config", .argument = "FILE", .help = "file with client properties"},
    {.name = "json", .help = "print one JSON object per table row, and errors on stderr (Cordwood only)"},
    {.name = "help", .help = "show this help"},
    {.name = "version", .help = "print the Kafka version that this command matches"},
};
constexpr Grammar kStreamsGroupsGrammar{.habit = Habit::joptsimple, .options = kStreamsGroupsOptions};

constexpr std::string_view kAboutStreamsGroups =
    "This tool helps to list, describe, delete and manage the offsets of streams groups.";
constexpr std::string_view kStreamsGroupActions[] = {"list", "describe", "delete", "reset-offsets", "delete-offsets"};
constexpr std::string_view kStreamsGroupViews[] = {"members", "offsets", "state", "topology"};
constexpr std::string_view kStreamsGroupStates[] = {"Stable", "Dead", "Empty", "Assigning", "Reconciling", "NotReady"};

std::optional<std::string> find_internal_topics_usage_error(const Options& options) {
  const bool resets = options.has("reset-offsets");
  if (options.has("delete-all-internal-topics")) {
    if (!resets && !options.has("delete")) {
      return "Option [delete-all-internal-topics] takes one of these options: [delete], [reset-offsets]";
    }
    if (resets && !options.has("execute")) {
      return "Option [delete-all-internal-topics] takes [execute] when [reset-offsets] is used.";
    }
  } else if (options.has("delete-internal-topic") && !(resets && options.has("execute"))) {
    return "Option [delete-internal-topic] takes [reset-offsets] when [execute] is used.";
  }
  return std::nullopt;
}

std::optional<std::string> find_streams_groups_usage_error(const Options& options) {
  const bool has_groups = options.has("group") || options.has("all-groups");
  const bool has_topics = options.has("input-topic") || options.has("all-input-topics");
  if (!options.has("bootstrap-server")) return "Missing required argument \"[bootstrap-server]\"";
  if (auto error = find_describe_error(options, kStreamsGroupViews)) return error;
  if (options.has("delete")) {
    if (!has_groups) return "Option [delete] takes one of these options: [all-groups], [group]";
    if (has_topics) return "Kafka Streams does not support topic-specific offset deletion from a streams group.";
  }
  if (options.has("delete-offsets")) {
    if (!has_topics || !options.has("group")) {
      return "Option [delete-offsets] takes the [group] and one of these options: [all-input-topics], [input-topic]";
    }
    if (const std::vector<std::string> groups = options.values("group"); groups.size() > 1) {
      return fmt::format("Option [delete-offsets] supports only one [group] at a time, but found: [{}]",
                         fmt::join(groups, ", "));
    }
  }
  if (options.has("reset-offsets")) {
    if (auto error = find_reset_mode_error(options)) return error;
    if (!has_groups) return "Option [reset-offsets] takes one of these options: [all-groups], [group]";
    if (auto conflict = find_conflict(options, kResetScenarios)) return conflict;
  }
  if (auto error = find_internal_topics_usage_error(options)) return error;
  if ((options.has("dry-run") || options.has("execute")) && !options.has("reset-offsets")) {
    return "Only Option [reset-offsets] accepts [execute] or [dry-run]";
  }
  constexpr std::string_view kNotWithList[] = {"members", "offsets", "topology"};
  constexpr std::string_view kNotWithGroup[] = {"all-groups", "list"};
  constexpr std::string_view kNotWithTopic[] = {"list", "describe", "delete"};
  if (auto conflict = find_conflict(options, "list", kNotWithList)) return conflict;
  if (auto conflict = find_conflict(options, "group", kNotWithGroup)) return conflict;
  if (auto conflict = find_conflict(options, "input-topic", kNotWithTopic)) return conflict;
  if (count_given(options, kStreamsGroupActions) == 1) return std::nullopt;
  return "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, or --delete-offsets.";
}

Tried<std::vector<client::GroupListing>> list_streams_groups(GroupsCommand& command) {
  const bool lists_states = command.options.has("list") && command.options.has("state");
  const auto states = TRY(read_list_filter(command.options, "state", kStreamsGroupStates));
  auto groups = list_groups_of_type(command, "Streams", states);
  if (groups) return groups;
  const JavaError error = groups.error().wrapped("java.util.concurrent.ExecutionException");
  return lists_states ? error : error.wrapped("java.lang.RuntimeException");
}

Tried<void> act_on_streams_groups(GroupsCommand& command, int& exit_code) {
  const Options& options = command.options;
  if (options.has("delete-offsets")) return delete_streams_group_offsets(command, options.values("group").front());
  std::vector<client::GroupListing> listed;
  if (options.has("list") || options.has("delete") || options.has("all-groups"))
    listed = TRY(list_streams_groups(command));
  if (options.has("delete")) return delete_streams_groups(command, listed);
  if (options.has("reset-offsets")) return reset_streams_group_offsets(command, selected_groups(options, listed));
  if (options.has("list")) {
    print_group_list(command, listed);
  } else if (!TRY(describe_streams_groups(command, selected_groups(options, listed)))) {
    exit_code = 1;
  }
  return {};
}

int run_streams_groups(const Command& self, const Words& words, Session& session) {
  const auto options = parse_options(kStreamsGroupsGrammar, words);
  if (!options) {
    session.err.print("{}\n", options.error().message);
    suggest_option(self, session, options.error());
    return 1;
  }
  if (const auto unavailable = find_unavailable_options(*options)) {
    session.err.print("{}\n", *unavailable);
    return 1;
  }
  if (words.empty()) return usage_and_exit_code(self, session, kAboutStreamsGroups);
  if (const auto code = help_or_version(self, *options, session, kAboutStreamsGroups)) return *code;
  if (const auto error = find_streams_groups_usage_error(*options)) return usage_and_exit_code(self, session, *error);
  int exit_code = 0;
  const Tried<void> done = with_group_client(
      *options, session, [&](GroupsCommand& command) { return act_on_streams_groups(command, exit_code); });
  if (done) return exit_code;
  const JavaError& error = done.error();
  if (is_usage_error(error) || error.java_class.starts_with("joptsimple.")) {
    return usage_and_exit_code(self, session, error.message);
  }
  if (is_input_error(error)) return print_input_error(session, error);
  print_command_failure(*options, session, "streams", error);
  return 1;
}

}  // namespace

Tried<client::StreamsGroupDescription> fetch_streams_group(GroupsCommand& command, const std::string& group,
                                                           client::TopologyGraph graph) {
  client::StreamsGroupDescription description =
      TRY(tried_get(client::describe_streams_group(command.groups, group, graph)));
  if (description.group.topology) return description;
  log_line(command.session, Level::error,
           fmt::format("[AdminClient clientId={}] `DescribeStreamsGroups` response for group id {} is missing the "
                       "topology information",
                       command.cluster.options().client_id, command.session.err.one_line(group)));
  return JavaError{"java.lang.IllegalStateException", "Topology information is missing"}.wrapped(
      "java.util.concurrent.ExecutionException");
}

std::vector<StreamsSubtopology> subtopologies_of(const DescribedStreamsGroup& group) {
  if (!group.topology || !group.topology->subtopologies) return {};
  return *group.topology->subtopologies;
}

extern const Command streams_groups_command{
    .name = "streams-groups",
    .kafka_name = "kafka-streams-groups",
    .summary = "list, describe and delete streams groups, and reset their offsets",
    .grammar = &kStreamsGroupsGrammar,
    .run = run_streams_groups,
};

}  // namespace cordwood::cli
