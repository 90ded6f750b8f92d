// kafka-client-metrics: manages the subscriptions that tell clients which metrics to push (KIP-714).
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <utility>

#include "base/text/java_order.h"
#include "base/uuid.h"
#include "cli/support/kafka_tool.h"
#include "client/admin/configs.h"
#include "command/command.h"

namespace cordwood::cli {
namespace {

constexpr OptionSpec kClientMetricsOptions[] = {
    {.name = "bootstrap-server", .argument = "HOST:PORT,…", .help = "brokers to connect to", .required = true},
    {.name = "list", .help = "list the subscriptions"},
    {.name = "describe", .help = "show the settings of one subscription, or of all"},
    {.name = "alter", .help = "create or change a subscription"},
    {.name = "delete", .help = "delete a subscription"},
    {.name = "name", .argument = "NAME", .help = "subscription to act on"},
    {.name = "generate-name", .help = "with --alter: use a random UUID as the name"},
    {.name = "interval", .argument = "MS", .help = "with --alter: push interval; an empty value restores the default"},
    {.name = "metrics",
     .argument = "PREFIX,…",
     .help = "with --alter: prefixes of the names of the metrics to push, or * for all",
     .repeatable = true},
    {.name = "match",
     .argument = "KEY=REGEX,…",
     .help = "with --alter: select clients by client_id, client_instance_id, client_software_name, "
             "client_software_version, client_source_address or client_source_port",
     .repeatable = true},
    {.name = "command-config", .argument = "FILE", .help = "file with client properties"},
    {.name = "json", .help = "with --list or --describe: print one JSON object per subscription (Cordwood only)"},
    {.name = "help", .help = "show this help"},
    {.name = "version", .help = "print the Kafka version that this command matches"},
};
constexpr Grammar kClientMetricsGrammar{.habit = Habit::joptsimple, .options = kClientMetricsOptions};

constexpr std::string_view kAboutClientMetrics =
    "This tool helps to manipulate and describe client metrics configurations.";

client::ConfigResource metrics_subscription(std::string name) {
  return {client::ConfigResourceType::client_metrics, std::move(name)};
}

// Joins the values of a list option. Like joptsimple, it drops empty items.
std::string joined_list_items(const std::vector<std::string>& values) {
  std::string joined;
  for (const std::string& value : values) {
    for (const std::string_view item : split_at(value, ',')) {
      if (!item.empty()) joined += fmt::format("{}{}", joined.empty() ? "" : ",", item);
    }
  }
  return joined;
}

Tried<std::vector<client::ConfigEntry>> subscription_settings(client::Cluster& cluster, const std::string& name) {
  auto described = TRY(tried(client::describe_configs(cluster, {metrics_subscription(name)}, client::Synonyms::no)));
  if (described.front().failure.code != protocol::ErrorCode::NONE) return java_error(described.front().failure);
  return in_java_order(std::move(described.front().entries),
                       [](const client::ConfigEntry& entry) { return java_hash_code(entry.name); });
}

Tried<void> alter_subscription(const Options& options, client::Cluster& cluster, Session& session) {
  const std::string name = TRY(tried(options.value("name"))).value_or(Uuid::random(session.random).to_string());
  std::vector<client::ConfigChange> changes;
  for (const auto& [option, key] : {std::pair("interval", "interval.ms"), {"metrics", "metrics"}, {"match", "match"}}) {
    if (!options.has(option)) continue;
    std::string value = joined_list_items(options.values(option));
    using Operation = client::ConfigChange::Operation;
    changes.push_back({key, value.empty() ? Operation::remove : Operation::set, std::move(value)});
  }
  TRY(tried(client::alter_configs(cluster, metrics_subscription(name), changes)));
  session.out.print("Altered client metrics config for {}.\n", session.out.one_line(name));
  return {};
}

Tried<void> delete_subscription(const Options& options, client::Cluster& cluster, Session& session) {
  const std::string name = TRY(tried(options.value("name"))).value_or("");
  std::vector<client::ConfigChange> changes;
  for (const client::ConfigEntry& entry : TRY(subscription_settings(cluster, name))) {
    changes.push_back({entry.name, client::ConfigChange::Operation::remove, entry.value});
  }
  TRY(tried(client::alter_configs(cluster, metrics_subscription(name), changes)));
  session.out.print("Deleted client metrics config for {}.\n", session.out.one_line(name));
  return {};
}

Tried<void> print_subscription(const Options& options, client::Cluster& cluster, const std::string& name, Output& out) {
  const std::vector<client::ConfigEntry> entries = TRY(subscription_settings(cluster, name));
  if (options.has("json")) {
    boost::json::object configs;
    for (const client::ConfigEntry& entry : entries) configs[entry.name] = entry.value.value_or("");
    out.print("{}\n", boost::json::serialize(boost::json::object{{"name", name}, {"configs", configs}}));
    return {};
  }
  out.print("Client metrics configs for {} are:\n", out.one_line(name));
  for (const client::ConfigEntry& entry : entries) {
    out.print("  {}={}\n", out.one_line(entry.name), out.one_line(entry.value.value_or("null")));
  }
  return {};
}

Tried<void> show_subscriptions(const Options& options, client::Cluster& cluster, Session& session) {
  const auto wanted = TRY(tried(options.value("name")));
  auto names = TRY(tried(client::list_config_resources(cluster, client::ConfigResourceType::client_metrics)));
  const bool json = options.has("json");
  Output& out = session.out;
  if (wanted && std::ranges::find(names, *wanted) == names.end()) {
    Output& remarks = json ? session.err : out;
    remarks.print("The client metric resource {} doesn't exist and doesn't have dynamic config.\n",
                  remarks.one_line(*wanted));
    return {};
  }
  if (wanted) names = {*wanted};
  for (const std::string& name : names) {
    if (options.has("describe")) {
      TRY(print_subscription(options, cluster, name, out));
    } else {
      out.print("{}\n", json ? boost::json::serialize(boost::json::object{{"name", name}}) : out.one_line(name));
    }
  }
  if (names.empty() && options.has("list") && !json) out.write("\n");
  return {};
}

Tried<void> check_subscription_arguments(const Options& options) {
  if (options.has("alter")) {
    if (options.has("name") == options.has("generate-name")) {
      return illegal_argument("One of --name or --generate-name must be specified with --alter.");
    }
    const std::string interval = TRY(tried(options.value("interval"))).value_or("");
    if (!interval.empty() && !parse_number<std::int32_t>(interval)) {
      return illegal_argument("Invalid interval value. Enter an integer, or leave empty to reset.");
    }
  }
  if (options.has("delete") && !options.has("name")) {
    return illegal_argument("A client metrics resource name must be specified with --delete.");
  }
  return {};
}

Tried<void> act_on_subscriptions(const Options& options, client::Cluster& cluster, Session& session) {
  if (options.has("alter")) return alter_subscription(options, cluster, session);
  if (options.has("delete")) return delete_subscription(options, cluster, session);
  return show_subscriptions(options, cluster, session);
}

// Returns the exit code. An error is one that Kafka's tool reports with a trace on stderr.
Tried<int> manage_subscriptions(const Options& options, Session& session) {
  TRY(check_subscription_arguments(options));
  const auto config = TRY(tried(options.value("command-config")));
  const auto servers = TRY(tried(options.value("bootstrap-server")));
  auto admin = make_admin_client(session, servers.value_or(""), config.value_or(""));
  if (!admin && !admin.error().java_class.starts_with("org.apache.kafka.")) return admin.error();
  const Tried<void> done = admin ? act_on_subscriptions(options, (*admin)->cluster, session) : admin.error();
  if (done) return 0;
  Output& out = options.has("json") ? session.err : session.out;
  out.print("Error while executing client metrics command : {}\n", out.one_line(done.error().message));
  out.flush();
  log_line(session, Level::error, done.error().stack_trace());
  return 1;
}

int run_client_metrics(const Command& self, const Words& words, Session& session) {
  const auto options = parse_options(kClientMetricsGrammar, words);
  if (!options) {
    usage_and_exit_code(self, session, options.error().message);
    suggest_option(self, session, options.error());
    return 1;
  }
  if (words.empty()) return usage_and_exit_code(self, session, kAboutClientMetrics);
  if (const auto code = help_or_version(self, *options, session, kAboutClientMetrics)) return *code;
  constexpr std::string_view kActions[] = {"alter", "delete", "describe", "list"};
  if (std::ranges::count_if(kActions, [&](std::string_view action) { return options->has(action); }) != 1) {
    return usage_and_exit_code(self, session,
                               "Command must include exactly one action: --alter, --delete, --describe or --list.");
  }
  if (!options->has("bootstrap-server")) {
    return print_with_trace(session, illegal_argument("--bootstrap-server must be specified."));
  }
  constexpr std::string_view kNotWithList[] = {"name", "generate-name", "interval", "match", "metrics"};
  const auto only_with_alter = std::span(kNotWithList).subspan(1);
  if (const auto code = check_invalid(self, *options, session, "delete", only_with_alter)) return *code;
  if (const auto code = check_invalid(self, *options, session, "describe", only_with_alter)) return *code;
  if (const auto code = check_invalid(self, *options, session, "list", kNotWithList)) return *code;
  const Tried<int> code = manage_subscriptions(*options, session);
  return code ? *code : print_with_trace(session, code.error());
}

}  // namespace

extern const Command client_metrics_command{
    .name = "client-metrics",
    .kafka_name = "kafka-client-metrics",
    .summary = "list, describe, alter and delete client metrics subscriptions",
    .grammar = &kClientMetricsGrammar,
    .run = run_client_metrics,
};

}  // namespace cordwood::cli
