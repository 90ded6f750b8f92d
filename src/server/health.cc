#include "server/health.h"

#include <fmt/format.h>

#include <filesystem>
#include <system_error>

#include "client/cluster.h"
#include "client/connection.h"
#include "command/help.h"
#include "protocol/messages/metadata.h"
#include "server/running_brokers.h"
#include "server/settings/broker_settings.h"

namespace cordwood::server {
namespace {

constexpr DurationMs kDefaultHealthTimeout{5'000};

// A container's health check does not get the broker's arguments, so it reads them from the broker's process.
RunBroker arguments_of_container_broker(io::FileSystem& files) {
  const Result<std::vector<BrokerProcess>> brokers = running_brokers(files);
  if (!brokers) return {};
  for (const BrokerProcess& process : *brokers) {
    std::error_code error;
    if (!std::filesystem::equivalent(process.directory + "/root", "/", error)) continue;
    Result<RunBroker> command = broker_arguments_of(process.command_line);
    if (!command) continue;
    std::string& file = command->properties_file;
    if (!file.empty() && !file.starts_with('/')) file = fmt::format("{}/cwd/{}", process.directory, file);
    return *std::move(command);
  }
  return {};
}

Result<client::HostPort> address_to_check(const cli::Options& options, cli::Session& session) {
  if (options.has("bootstrap-server")) {
    const auto servers = TRY(client::parse_bootstrap_servers(options.values("bootstrap-server").back()));
    if (servers.size() != 1 || options.has("port") || !options.words().empty()) {
      return Error{Errc::invalid, "--bootstrap-server takes one HOST:PORT, and cannot be combined with FILE or --port"};
    }
    return servers.front();
  }
  const Variables variables = own_variables();
  RunBroker command;
  if (!options.words().empty()) {
    command.properties_file = options.words().front();
  } else if (is_in_container(variables)) {
    command = arguments_of_container_broker(session.files);
  }
  if (options.has("port")) command.port = TRY(parse_port(options.values("port").back()));
  const broker::ListenerAddress listener = TRY(first_client_listener(command, {session.files, variables}));
  if (listener.port == 0) return Error{Errc::invalid, "the broker picks a free port; pass that port with --port"};
  return client::HostPort{local_host_of(listener), listener.port};
}

Result<DurationMs> health_timeout(const cli::Options& options) {
  const auto timeout = options.int_value("timeout-ms");
  if (!timeout || timeout->value_or(1) < 1) return Error{Errc::invalid, "--timeout-ms must be a positive number"};
  return *timeout ? DurationMs{**timeout} : kDefaultHealthTimeout;
}

// A broker that is still starting accepts the connection but does not respond.
Result<void> probe_broker(const client::HostPort& address, DurationMs timeout) {
  constexpr std::int16_t kMetadataVersion = 4;
  client::Connection connection = TRY(client::Connection::open(address.host, address.port, timeout, "cordwood-health"));
  protocol::MetadataRequest request;
  request.topics.emplace();
  const auto response = TRY(connection.call<protocol::MetadataResponse>(request, kMetadataVersion));
  if (response->brokers.empty()) return Error{Errc::closed, "it lists no active broker"};
  return {};
}

Result<int> check_health(const cli::Options& options, cli::Session& session) {
  const DurationMs timeout = TRY(health_timeout(options));
  const client::HostPort address = TRY(address_to_check(options, session));
  if (const Result<void> probed = probe_broker(address, timeout); !probed) {
    return Error{probed.error().code,
                 fmt::format("the broker at {} is not ready ({}); check that it is running and read its log",
                             address.to_string(), probed.error().message())};
  }
  session.out.print("The broker at {} is ready.\n", address.to_string());
  return 0;
}

int run_health(const cli::Command& self, const cli::Words& words, cli::Session& session) {
  return cli::run_own(self, words, session, check_health);
}

constexpr cli::OptionSpec kHealthOptions[] = {
    {.name = "port", .argument = "N", .help = "check the broker on this port"},
    {.name = "bootstrap-server", .argument = "HOST:PORT", .help = "check the broker at this address"},
    {.name = "timeout-ms", .argument = "MS", .help = "how long to wait for the broker", .default_text = "5000"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::Positional kHealthFile[] = {
    {.name = "FILE", .help = "the broker's server.properties file", .required = false}};
constexpr cli::Grammar kHealthGrammar{.options = kHealthOptions, .positionals = kHealthFile};
constexpr cli::Command kHealth{
    .name = "health",
    .summary = "check that the local broker is ready for clients",
    .details =
        "Sends a metadata request to the broker's first listener. The exit code is 0 if the broker responds, and 1 "
        "otherwise.\nWithout options, the address comes from FILE or from the KAFKA_* variables, as it does for "
        "the broker. In the container image, the command needs no arguments.",
    .grammar = &kHealthGrammar,
    .run = run_health,
};

}  // namespace

const cli::Command& health_command() {
  return kHealth;
}

}  // namespace cordwood::server
