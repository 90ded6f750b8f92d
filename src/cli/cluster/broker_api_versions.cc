// kafka-broker-api-versions: what versions of which requests each broker of a cluster takes.
#include <fmt/format.h>

#include "cli/support/api_versions.h"
#include "command/command.h"
#include "cli/support/kafka_tool.h"

namespace cordwood::cli {
namespace {

constexpr std::string_view kAboutApiVersions = "This tool helps to retrieve broker version information.";

constexpr OptionSpec kApiVersionsOptions[] = {
    {.name = "bootstrap-server", .argument = "HOST:PORT,…", .help = "brokers to connect to", .required = true},
    {.name = "command-config", .argument = "FILE", .help = "file with client properties"},
    {.name = "json", .help = "print one JSON object per broker (Cordwood only)"},
    {.name = "version", .help = "print the Kafka version that this command matches"},
    {.name = "help", .help = "show this help"},
};
constexpr Grammar kApiVersionsGrammar{.habit = Habit::joptsimple, .options = kApiVersionsOptions};

JavaError nobody_answers(const std::vector<client::HostPort>& servers) {
  std::vector<std::string> nodes;
  for (std::size_t i = 0; i < servers.size(); ++i) {
    nodes.push_back(node_text({-1 - static_cast<std::int32_t>(i), servers[i].host, servers[i].port, {}}));
  }
  return {"java.lang.RuntimeException", fmt::format("Request METADATA failed on brokers [{}]", fmt::join(nodes, ", "))};
}

Tried<std::monostate> print_versions(const Options& options, Session& session) {
  auto servers = TRY(tried(options.value("bootstrap-server")));
  auto config = TRY(tried(options.value("command-config")));
  // Kafka's tool has an older client, which tries each server once.
  client::ClusterOptions defaults;
  defaults.client_id = "admin-1";
  auto made = make_admin_client(session, *servers, config.value_or(""), defaults);
  if (!made) return made.error().root();
  client::ClusterOptions once = (*made)->cluster.options();
  once.pause = [](DurationMs) { return false; };
  ConnectionLog log(session, fmt::format("LegacyAdminClient clientId={}", once.client_id), ConnectionLog::Bootstrap::told);
  client::Cluster cluster(once, session.clock, log);
  MonotonicNs deadline = cluster.deadline();
  if (const auto metadata = cluster.metadata(std::vector<std::string>(), "METADATA", deadline); !metadata) {
    if (client::is_authentication_failure(metadata.error().code)) return java_error(metadata.error());
    return nobody_answers(once.bootstrap);
  }
  for (const auto& [id, node] : std::map(cluster.nodes())) {
    auto link = cluster.broker(id, "METADATA", deadline);
    if (link && options.has("json")) session.out.print("{}\n", boost::json::serialize(api_versions_json(**link)));
    else if (link) session.out.write(api_versions_text(**link));
    else session.out.print("{} -> ERROR: {}\n", node_text(node), client::to_java(link.error()));
  }
  return std::monostate{};
}

int run_api_versions(const Command& self, const Words& words, Session& session) {
  if (words.empty()) return usage_and_exit_code(self, session, kAboutApiVersions);
  auto options = parse_options(*self.grammar, words);
  if (!options) return print_parse_error(self, session, options.error());
  if (auto code = help_or_version(self, *options, session, kAboutApiVersions)) return *code;
  if (auto code = check_required(self, *options, session, {"bootstrap-server"})) return *code;
  auto done = print_versions(*options, session);
  return done ? 0 : print_with_trace(session, done.error());
}

}  // namespace

extern const Command broker_api_versions_command{
    .name = "broker-api-versions",
    .kafka_name = "kafka-broker-api-versions",
    .summary = "show the API versions that each broker supports",
    .grammar = &kApiVersionsGrammar,
    .run = run_api_versions,
};

}  // namespace cordwood::cli
