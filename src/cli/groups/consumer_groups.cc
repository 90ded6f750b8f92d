// kafka-consumer-groups: lists, describes and deletes consumer groups, and moves or deletes their offsets.
//
// As Kafka 4.4.0: what goes wrong while it works is told on stdout ("Error: …") with a trace on stderr, and the exit
// code is 0.
#include "base/regex/re2j_syntax.h"
#include "base/text/strings.h"
#include "cli/groups/consumer_groups.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "cli/groups/group_deletion.h"
#include "cli/groups/offset_reset.h"
#include "command/command.h"
#include "cli/input/text_file.h"
#include "cli/support/json_rows.h"
#include "cli/support/kafka_tool.h"
#include "base/text/java_order.h"

namespace cordwood::cli {
namespace {

using protocol::ErrorCode;

constexpr OptionSpec kConsumerGroupsOptions[] = {
    {.name = "bootstrap-server", .argument = "HOST:PORT,…", .help = "brokers to connect to", .required = true},
    {.name = "list", .help = "list all consumer groups"},
    {.name = "describe", .help = "show the offsets and lag of groups; see also --members and --state"},
    {.name = "delete", .help = "delete groups that have no members, with their offsets"},
    {.name = "reset-offsets", .help = "reset the offsets of groups that have no members"},
    {.name = "delete-offsets", .help = "delete a group's offsets for topics that it is not subscribed to"},
    {.name = "validate-regex", .argument = "REGEX", .help = "check whether brokers accept this regular expression (RE2) as a subscription"},
    {.name = "group", .argument = "ID", .help = "consumer group to act on", .repeatable = true},
    {.name = "all-groups", .help = "with --describe, --delete or --reset-offsets: act on all consumer groups"},
    {.name = "topic",
     .argument = "TOPIC[:N,…]",
     .help = "with --reset-offsets or --delete-offsets: topic to act on, optionally with a list of partitions",
     .repeatable = true},
    {.name = "all-topics", .help = "with --reset-offsets: act on all topics for which the group has offsets"},
    {.name = "members", .help = "with --describe: show the members"},
    {.name = "offsets", .help = "with --describe: show the offsets (the default)"},
    {.name = "state",
     .argument = "STATE,…",
     .help = "with --describe: show the group's state; with --list: show each state, or list only groups in the given states",
     .value_is_optional = true},
    {.name = "type", .argument = "TYPE,…", .help = "with --list: show each group's type, or list only groups of the "
                                                   "given types", .value_is_optional = true},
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
    {.name = "dry-run", .help = "with --reset-offsets: show the new offsets without applying them (the default)"},
    {.name = "execute", .help = "with --reset-offsets: apply the new offsets"},
    {.name = "export", .help = "with --reset-offsets: print the new offsets as CSV for --from-file"},
    {.name = "timeout", .argument = "MS", .help = "timeout of each operation", .default_text = "30000"},
    {.name = "command-config", .argument = "FILE", .help = "file with client properties"},
    {.name = "json", .help = "print one JSON object per table row, and errors on stderr (Cordwood only)"},
    {.name = "help", .help = "show this help"},
    {.name = "version", .help = "print the Kafka version that this command matches"},
};
constexpr Grammar kConsumerGroupsGrammar{.habit = Habit::joptsimple, .options = kConsumerGroupsOptions};

constexpr std::string_view kGroupActions[] = {"list",          "describe",       "delete",
                                         "reset-offsets", "delete-offsets", "validate-regex"};
constexpr std::string_view kStates[] = {"Stable", "Dead",      "PreparingRebalance", "Reconciling",
                                        "Empty",  "Assigning", "CompletingRebalance"};
constexpr std::string_view kTypes[] = {"Consumer", "Classic"};

// "classic" of a broker as the tool shows it.
std::string type_name(std::string_view type) {
  std::string name(type);
  if (!name.empty()) name.front() = ascii_upper(name.front());
  return name;
}

void warn_of_missing_execute(Session& session) {
  session.err.write(
      "WARN: No action will be performed as the --execute option is missing. In version 5.0, this command will require "
      "either "
      "--dry-run or --execute to be specified. You should add the --dry-run option explicitly if you are scripting "
      "this command and "
      "want to keep the current default behavior without prompting.\n");
}

// The first thing that is wrong with the words taken together.
std::optional<std::string> mistake_in(const Options& options, Session& session) {
  bool group = options.has("group");
  bool all_groups = options.has("all-groups");
  if (!options.has("bootstrap-server") && !options.has("validate-regex"))
    return "Missing required argument \"[bootstrap-server]\"";
  constexpr std::string_view kViews[] = {"members", "offsets", "state"};
  if (auto error = find_describe_error(options, kViews)) return error;
  if (options.has("delete")) {
    if (!group && !all_groups) return "Option [delete] takes one of these options: [all-groups], [group]";
    if (options.has("topic"))
      return "The consumer does not support topic-specific offset deletion from a consumer group.";
  }
  if (options.has("delete-offsets") && !(options.has("topic") && group)) {
    return "Option [delete-offsets] takes the following options: [group], [topic]";
  }
  if (options.has("reset-offsets")) {
    if (options.has("dry-run") && options.has("execute"))
      return "Option [reset-offsets] only accepts one of [execute] and [dry-run]";
    if (!options.has("dry-run") && !options.has("execute")) warn_of_missing_execute(session);
    if (!group && !all_groups) return "Option [reset-offsets] takes one of these options: [all-groups], [group]";
    if (auto conflict = find_conflict(options, kResetScenarios)) return conflict;
  }
  if (group && all_groups) return "Option \"[group]\" can't be used with option \"[all-groups]\"";
  if (options.has("topic") && (options.has("describe") || options.has("list"))) {
    return fmt::format("Option \"[topic]\" can't be used with option \"[{}]\"",
                       options.has("list") ? "list" : "describe");
  }
  if (group && options.has("list")) return "Option \"[group]\" can't be used with option \"[list]\"";
  return {};
}

// Consumer groups, in the order of Java's map.
MaybeStop listed(GroupsCommand& command, const std::vector<std::string>& states, std::vector<std::string> types,
                 std::vector<client::GroupListing>& listings) {
  if (types.empty()) types = {"Consumer", "Classic"};
  auto answer = command.groups.list(states, types, command.deadline());
  if (!answer) return Stop(listing_error(answer.error())
                               .wrapped("java.util.concurrent.ExecutionException")
                               .wrapped("java.lang.RuntimeException"));
  std::erase_if(*answer,
                [](const auto& group) { return !group.protocol_type.empty() && group.protocol_type != "consumer"; });
  listings = in_java_order(*std::move(answer), [](const auto& group) { return java_hash_code(group.group_id); });
  return {};
}

MaybeStop list_groups(GroupsCommand& command) {
  bool with_state = command.options.has("state");
  bool with_type = command.options.has("type");
  const auto types = read_list_filter(command.options, "type", kTypes);
  if (!types) return types.error();
  const auto states = read_list_filter(command.options, "state", kStates);
  if (!states) return states.error();
  std::vector<client::GroupListing> listings;
  if (auto stop = listed(command, *states, *types, listings)) return stop;
  Output& out = command.session.out;
  if (command.options.has("json")) {
    std::vector<std::vector<std::string>> rows;
    for (const auto& group : listings) rows.push_back({group.group_id, type_name(group.type), group.state});
    out.write(rows_as_json_lines({"GROUP", "TYPE", "STATE"}, rows));
    return {};
  }
  for (auto& group : listings) group.group_id = out.one_line(group.group_id);
  if (!with_state && !with_type) {
    for (const auto& group : listings) out.print("{}\n", group.group_id);
    return {};
  }
  std::size_t width = 15;
  for (const auto& group : listings) width = std::max(width, group.group_id.size());
  width += 10;
  auto line = [&](std::string_view group, std::string_view type, std::string_view state) {
    out.print("{:<{}}", group, width);
    if (with_type) out.print(" {:<20}", type);
    if (with_state) out.print(" {:<20}", state);
    out.write("\n");
  };
  line("GROUP", "TYPE", "STATE");
  for (const auto& group : listings) line(group.group_id, type_name(group.type), group.state);
  return {};
}

MaybeStop delete_groups(GroupsCommand& command) {
  std::vector<std::string> groups;
  if (auto stop = chosen_groups(command, groups)) return stop;
  std::vector<std::string> done;
  std::vector<std::pair<std::string, client::Failure>> failed;
  for (const std::string& group : as_java_set(std::move(groups))) {
    auto outcome = command.groups.remove(group, command.deadline());
    if (outcome) {
      done.push_back(group);
    } else {
      failed.emplace_back(group, outcome.error());
    }
  }
  Output& out = command.session.out;
  if (command.options.has("json")) {
    std::vector<std::vector<std::string>> rows;
    for (const std::string& group : done) rows.push_back({group, "Successful"});
    for (const auto& [group, failure] : failed) rows.push_back({group, fmt::format("Error: {}", client::to_java(failure))});
    out.write(rows_as_json_lines({"GROUP", "STATUS"}, rows));
    if (!failed.empty()) print_error(command.remarks(), "Deletion of some consumer groups failed:");
    return {};
  }
  for (std::string& group : done) group = out.one_line(group);
  if (failed.empty()) {
    out.print("Deletion of requested consumer groups ('{}') was successful.\n", fmt::join(done, "', '"));
    return {};
  }
  print_error(command.remarks(), "Deletion of some consumer groups failed:");
  for (const auto& [group, failure] : failed) {
    out.print("* Group '{}' could not be deleted due to: {}\n", out.one_line(group), out.one_line(client::to_java(failure)));
  }
  if (!done.empty()) out.print("\nThese consumer groups were deleted successfully: '{}'\n", fmt::join(done, "', '"));
  return {};
}

MaybeStop act_on_groups(GroupsCommand& command) {
  if (command.options.has("list")) return list_groups(command);
  if (command.options.has("describe")) return describe_groups(command);
  if (command.options.has("delete")) return delete_groups(command);
  if (command.options.has("reset-offsets")) return reset_offsets(command);
  const Tried<void> deleted =
      delete_committed_offsets(command, command.options.values("group").front(), command.options.values("topic"));
  return deleted ? MaybeStop() : deleted.error();
}

int usage_mistake(std::string_view message, Session& session) {
  session.err.print("{}\n{}", message, option_table(kConsumerGroupsGrammar, session.err.columns()));
  return 1;
}

int run_consumer_groups(const Command& self, const Words& words, Session& session) {
  auto options = parse_options(kConsumerGroupsGrammar, words);
  if (!options) {
    session.err.print("Exception in thread \"main\" {}: {}\n", options.error().java_class(),
                      options.error().message);
    return 1;
  }
  if (const auto unavailable = find_unavailable_options(*options)) {
    session.err.print("Exception in thread \"main\" joptsimple.UnavailableOptionException: {}\n", *unavailable);
    return 1;
  }
  if (words.empty() || options->has("help")) return usage_mistake(self.summary, session);
  if (options->has("version")) {
    session.out.print("{}\n", kKafkaVersion);
    return 0;
  }
  if (auto mistake = mistake_in(*options, session)) return usage_mistake(*mistake, session);
  if (std::ranges::count_if(kGroupActions, [&](std::string_view action) { return options->has(action); }) != 1) {
    return usage_mistake(
        "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets, "
        "--validate-regex",
        session);
  }
  if (options->has("validate-regex")) {
    std::string regex = options->values("validate-regex").front();
    auto mistake = find_re2j_syntax_error(regex);
    session.out.print("The regular expression `{}` is {}.\n", regex,
                      mistake ? fmt::format("invalid: {}", mistake->description) : "valid");
    return 0;
  }
  const Tried<void> done = with_group_client(*options, session, [](GroupsCommand& command) -> Tried<void> {
    if (MaybeStop stop = act_on_groups(command)) return *std::move(stop);
    return {};
  });
  if (done) return 0;
  const JavaError& exception = done.error();
  if (is_usage_error(exception)) return usage_mistake(exception.message, session);
  if (is_input_error(exception)) return print_input_error(session, exception);
  print_command_failure(*options, session, "consumer", exception);
  return 0;
}

}  // namespace

MaybeStop chosen_groups(GroupsCommand& command, std::vector<std::string>& groups) {
  if (!command.options.has("all-groups")) {
    groups = command.options.values("group");
    return {};
  }
  std::vector<client::GroupListing> listings;
  if (auto stop = listed(command, {}, {}, listings)) return stop;
  for (auto& group : listings) groups.push_back(std::move(group.group_id));
  return {};
}

extern const Command consumer_groups_command{
    .name = "consumer-groups",
    .kafka_name = "kafka-consumer-groups",
    .summary = "list, describe and delete consumer groups, and reset their offsets",
    .grammar = &kConsumerGroupsGrammar,
    .run = run_consumer_groups,
};

}  // namespace cordwood::cli
