#include "cli/groups/group_tool.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/text/java_order.h"
#include "base/text/strings.h"
#include "cli/groups/table.h"
#include "cli/input/text_file.h"
#include "cli/support/admin_client.h"
#include "cli/support/kafka_tool.h"

namespace cordwood::cli {
namespace {

constexpr std::int32_t kDefaultGroupTimeoutMs = 30'000;

Tried<client::ClusterOptions> group_client_options(const Options& words, Session& session) {
  Properties properties;
  if (const auto file = TRY(tried(words.value("command-config")))) {
    auto read = read_properties_file(session, *file);
    if (!read && read.error().code != Errc::not_found) return input_error(read.error().message());
    if (!read) {
      return JavaError{"java.nio.file.NoSuchFileException", read.error().what}.wrapped("java.lang.RuntimeException");
    }
    properties = *std::move(read);
  }
  const auto servers = TRY(tried(words.value("bootstrap-server")));
  const auto timeout = TRY(tried(words.int_value("timeout")));
  auto options = admin_options(properties, session);
  if (!options) return client_not_created(options.error());
  options->api_timeout = {timeout.value_or(kDefaultGroupTimeoutMs)};
  auto bootstrap = bootstrap_servers(session, servers.value_or(""));
  if (!bootstrap) return client_not_created(bootstrap.error());
  options->bootstrap = *std::move(bootstrap);
  ConnectionLog log(session, "");
  if (!client::Cluster(*options, session.clock, log).resolvable()) {
    return client_not_created(Error{Errc::invalid, "No resolvable bootstrap urls given in bootstrap.servers"});
  }
  return *std::move(options);
}

}  // namespace

Tried<void> with_group_client(const Options& options, Session& session,
                              const std::function<Tried<void>(GroupsCommand&)>& action) {
  client::ClusterOptions cluster = TRY(group_client_options(options, session));
  AdminClient admin(session, std::move(cluster));
  client::Groups::Log log = [&](const std::string& text) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    log_line(session, Level::error, fmt::format("[{}] {}", admin.log.who(), text.substr(0, end)));
    if (end < text.size()) session.err.print("{}\n", text.substr(end + 1));
  };
  GroupsCommand command{options, session, admin.cluster, client::Groups(admin.cluster, std::move(log))};
  return action(command);
}

void print_error(Output& out, std::string_view text) {
  out.print("\nError: {}\n", text);
}

void print_command_failure(const Options& options, Session& session, std::string_view type, const JavaError& error) {
  Output& out = options.has("json") ? session.err : session.out;
  print_error(out, fmt::format("Executing {} group command failed due to {}", type, out.one_line(error.message)));
  session.err.write(error.stack_trace());
}

bool is_usage_error(const JavaError& error) {
  return error.java_class == illegal_argument("").java_class;
}

JavaError runtime_execution(const client::Failure& failure) {
  return execution_exception(failure).wrapped("java.lang.RuntimeException");
}

std::optional<std::string> find_unavailable_options(const Options& options) {
  const bool describe = options.has("describe");
  const bool list = options.has("list");
  const std::pair<std::string_view, bool> availability[] = {
      {"members", describe},  {"offsets", describe}, {"state", describe || list},
      {"topology", describe}, {"type", list},        {"verbose", describe}};
  // Not every tool has all of these options.
  const std::vector<std::string_view> given = options.given();
  std::vector<std::string_view> unavailable;
  for (const auto& [name, is_available] : availability) {
    if (!is_available && std::ranges::find(given, name) != given.end()) unavailable.push_back(name);
  }
  if (unavailable.empty()) return std::nullopt;
  return fmt::format("Option(s) [{}] are unavailable given other options on the command line",
                     fmt::join(unavailable, ", "));
}

std::optional<std::string> find_conflict(const Options& options, std::string_view used,
                                         std::span<const std::string_view> others) {
  if (!options.has(used)) return std::nullopt;
  for (const std::string_view other : others) {
    if (other == used || !options.has(other)) continue;
    return fmt::format(R"(Option "[{}]" can't be used with option "[{}]")", used, other);
  }
  return std::nullopt;
}

std::optional<std::string> find_conflict(const Options& options, std::span<const std::string_view> exclusive) {
  for (const std::string_view used : exclusive) {
    if (auto conflict = find_conflict(options, used, exclusive)) return conflict;
  }
  return std::nullopt;
}

std::optional<std::string> find_describe_error(const Options& options, std::span<const std::string_view> views) {
  if (!options.has("describe")) return std::nullopt;
  if (!options.has("group") && !options.has("all-groups")) {
    return "Option [describe] takes one of these options: [all-groups], [group]";
  }
  if (count_given(options, views) > 1) {
    return fmt::format("Option [describe] takes at most one of these options: [{}]", fmt::join(views, "], ["));
  }
  if (!options.values("state").empty()) return "Option [describe] does not take a value for [state]";
  return std::nullopt;
}

std::optional<std::string> find_reset_mode_error(const Options& options) {
  if (options.has("dry-run") != options.has("execute")) return std::nullopt;
  return options.has("execute") ? "Option [reset-offsets] only accepts one of [execute] and [dry-run]"
                                : "Option [reset-offsets] takes the option: [execute] or [dry-run]";
}

std::size_t count_given(const Options& options, std::span<const std::string_view> names) {
  return static_cast<std::size_t>(
      std::ranges::count_if(names, [&](std::string_view name) { return options.has(name); }));
}

Tried<std::vector<std::string>> read_list_filter(const Options& options, std::string_view option,
                                                 std::span<const std::string_view> names) {
  const std::string value = TRY(tried(options.value(option))).value_or("");
  std::vector<std::string> found;
  if (value.empty()) return found;
  for (const std::string_view part : split_at(value, ',')) {
    const auto name = std::ranges::find(names, to_ascii_lower(trim_characters(part, " ")), to_ascii_lower);
    if (name == names.end()) {
      return illegal_argument(fmt::format("Invalid {} list '{}'. Valid {}s are: {}",
                                          option == "type" ? "types" : option, value, option, fmt::join(names, ", ")));
    }
    if (std::ranges::find(found, *name) == found.end()) found.emplace_back(*name);
  }
  return found;
}

JavaError listing_error(const client::Failure& failure) {
  if (!failure.message.ends_with("Call: findAllBrokers") && !client::is_authentication_failure(failure.code)) {
    return java_error(failure);
  }
  return with_cause({"org.apache.kafka.common.KafkaException", "Failed to find brokers to send ListGroups"},
                    java_error(failure));
}

Tried<std::vector<client::GroupListing>> list_groups_of_type(GroupsCommand& command, const std::string& type,
                                                             const std::vector<std::string>& states) {
  auto groups = command.groups.list(states, {type}, command.deadline());
  if (!groups) return listing_error(groups.error());
  // Brokers before Kafka 3.8 ignore the filter.
  std::erase_if(*groups, [&](const client::GroupListing& group) { return !equals_ignoring_case(group.type, type); });
  return in_java_order(*std::move(groups), [](const auto& group) { return java_hash_code(group.group_id); });
}

void print_group_list(GroupsCommand& command, const std::vector<client::GroupListing>& groups) {
  Output& out = command.session.out;
  if (!command.options.has("state") && !command.options.has("json")) {
    for (const client::GroupListing& group : groups) out.print("{}\n", out.one_line(group.group_id));
    return;
  }
  Table table({Table::growing("GROUP"), Table::last("STATE")});
  for (const client::GroupListing& group : groups) table.add({group.group_id, group.state});
  table.print(command, Table::Spacing::none);
}

std::vector<std::string> selected_groups(const Options& options, const std::vector<client::GroupListing>& listed) {
  std::vector<std::string> groups = options.values("group");
  if (!options.has("all-groups")) return groups;
  for (const client::GroupListing& group : listed) groups.push_back(group.group_id);
  return groups;
}

std::vector<std::string> as_java_set(std::vector<std::string> names) {
  std::set<std::string> seen;
  std::erase_if(names, [&](const std::string& name) { return !seen.insert(name).second; });
  return in_java_order(std::move(names), [](const std::string& name) { return java_hash_code(name); });
}

}  // namespace cordwood::cli
