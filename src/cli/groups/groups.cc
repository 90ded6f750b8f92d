// kafka-groups: lists groups of all types.
#include <fmt/format.h>

#include <algorithm>

#include <boost/json.hpp>

#include "base/text/strings.h"
#include "command/command.h"
#include "cli/support/kafka_tool.h"
#include "client/admin/groups.h"
#include "base/text/java_order.h"

namespace cordwood::cli {
namespace {

constexpr std::string_view kAboutGroups = "This tool helps to list groups of all types.";

constexpr std::string_view kGroupTypes[] = {"classic", "consumer", "share", "streams"};
constexpr OptionSpec kGroupsOptions[] = {
    {.name = "bootstrap-server", .argument = "HOST:PORT,…", .help = "brokers to connect to", .required = true},
    {.name = "command-config", .argument = "FILE", .help = "file with client properties"},
    {.name = "list", .help = "list the groups", .required = true},
    {.name = "group-type", .argument = "TYPE", .help = "list only groups of this type", .choices = kGroupTypes},
    {.name = "protocol", .argument = "NAME", .help = "list only groups with this protocol type, such as consumer or connect"},
    {.name = "consumer", .help = "list only consumer groups, including classic groups and groups that only commit offsets"},
    {.name = "share", .help = "list only share groups"},
    {.name = "streams", .help = "list only streams groups"},
    {.name = "json", .help = "print a JSON array instead of a table (Cordwood only)"},
    {.name = "version", .help = "print the Kafka version that this command matches"},
    {.name = "help", .help = "show this help"},
};
constexpr Grammar kGroupsGrammar{.habit = Habit::joptsimple, .options = kGroupsOptions};

struct GroupFilter {
  std::optional<std::string> type;      // "Classic"
  std::optional<std::string> protocol;
  bool consumers = false;

  bool lets(const client::GroupListing& group) const {
    if (consumers) {
      bool classic = group.type == "Classic" && (group.protocol_type.empty() || group.protocol_type == "consumer");
      return classic || group.type == "Consumer";
    }
    return (!type || group.type == *type) && (!protocol || group.protocol_type == *protocol);
  }
};

// "CONSUMER" and "consumer" -> "Consumer", as the table has it.
std::optional<std::string> group_type_name(std::string_view text) {
  std::string lower = to_ascii_lower(text);
  if (std::ranges::find(kGroupTypes, lower) == std::end(kGroupTypes)) return {};
  lower.front() = ascii_upper(lower.front());
  return lower;
}

Tried<GroupFilter> read_group_filter(const Options& options) {
  GroupFilter filter;
  filter.protocol = TRY(tried(options.value("protocol")));
  filter.consumers = options.has("consumer");
  if (options.has("share")) filter.type = "Share";
  if (options.has("streams")) filter.type = "Streams";
  if (auto type = TRY(tried(options.value("group-type")))) {
    filter.type = group_type_name(*type);
    if (!filter.type) return illegal_argument("--group-type must be a valid group type.");
  }
  return filter;
}

void print_groups(const std::vector<client::GroupListing>& groups, bool json, Session& session) {
  if (json) {
    boost::json::array array;
    for (const auto& group : groups) {
      array.push_back({{"groupId", group.group_id}, {"groupType", group.type}, {"protocolType", group.protocol_type}, {"groupState", group.state}});
    }
    session.out.print("{}\n", boost::json::serialize(array));
    return;
  }
  constexpr std::size_t kNarrowest = 20;
  std::size_t width = kNarrowest;
  for (const auto& group : groups) width = std::max(width, session.out.one_line(group.group_id).size());
  session.out.print("{:<{}} {:<20} {:<20}\n", "GROUP", width, "TYPE", "PROTOCOL");
  for (const auto& group : groups) {
    session.out.print("{:<{}} {:<20} {:<20} \n", session.out.one_line(group.group_id), width, group.type,
                      session.out.one_line(group.protocol_type));
  }
}

// What goes wrong between us and the brokers is told otherwise than what is wrong with the words.
Tried<std::monostate> list_all_groups(const Options& options, const GroupFilter& filter, client::Cluster& cluster, Session& session) {
  client::Groups asked(cluster, [](const std::string&) {});
  auto deadline = cluster.deadline();
  auto groups = asked.list({}, {}, deadline);
  if (!groups) {
    const protocol::ErrorCode code = groups.error().code;
    if (code != protocol::ErrorCode::REQUEST_TIMED_OUT && !client::is_authentication_failure(code)) {
      return java_error(groups.error());
    }
    return with_cause({"org.apache.kafka.common.KafkaException", "Failed to find brokers to send ListGroups"},
                                      java_error(groups.error()));
  }
  for (auto& group : *groups) group.type = group_type_name(group.type).value_or("Unknown");
  std::erase_if(*groups, [&](const client::GroupListing& group) { return !filter.lets(group); });
  order_as_java(*groups, [](const client::GroupListing& group) { return java_hash_code(group.group_id); });
  print_groups(*groups, options.has("json"), session);
  return std::monostate{};
}

std::optional<int> check_groups_words(const Command& self, const Options& options, Session& session) {
  constexpr std::string_view kBesideConsumer[] = {"group-type", "protocol", "share", "streams"};
  constexpr std::string_view kBesideShare[] = {"consumer", "streams", "group-type", "protocol"};
  constexpr std::string_view kBesideStreams[] = {"consumer", "share", "group-type", "protocol"};
  if (auto code = check_invalid(self, options, session, "consumer", kBesideConsumer)) return code;
  if (auto code = check_invalid(self, options, session, "share", kBesideShare)) return code;
  return check_invalid(self, options, session, "streams", kBesideStreams);
}

Tried<int> list_groups_of_cluster(const Options& options, const GroupFilter& filter, Session& session) {
  auto config = TRY(tried(options.value("command-config")));
  auto servers = TRY(tried(options.value("bootstrap-server")));
  auto admin = make_admin_client(session, *servers, config.value_or(""));
  if (!admin && admin.error().java_class == "java.nio.file.NoSuchFileException") return admin.error();
  auto done = admin ? list_all_groups(options, filter, (*admin)->cluster, session) : admin.error();
  if (done) return 0;
  session.out.print("Error while executing groups command : {}\n", done.error().message);
  session.out.flush();
  log_line(session, Level::error, done.error().stack_trace());
  return 1;
}

int run_groups(const Command& self, const Words& words, Session& session) {
  auto options = parse_options(*self.grammar, words);
  if (!options) {
    int code = usage_and_exit_code(self, session, options.error().message);
    suggest_option(self, session, options.error());
    return code;
  }
  if (auto code = help_or_version(self, *options, session, kAboutGroups)) return *code;
  if (!options->has("bootstrap-server")) return usage_and_exit_code(self, session, "Missing required option(s) [bootstrap-server]");
  if (!options->has("list")) return usage_and_exit_code(self, session, "Command must include exactly one action: --list.");
  auto filter = read_group_filter(*options);
  if (!filter) return print_with_trace(session, filter.error());
  if (auto code = check_groups_words(self, *options, session)) return *code;
  auto code = list_groups_of_cluster(*options, *filter, session);
  return code ? *code : print_with_trace(session, code.error());
}

}  // namespace

extern const Command groups_command{
    .name = "groups",
    .kafka_name = "kafka-groups",
    .summary = "list groups of all types",
    .grammar = &kGroupsGrammar,
    .run = run_groups,
};

}  // namespace cordwood::cli
