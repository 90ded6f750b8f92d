#include "server/health.h"

#include <fmt/format.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

#include "base/log.h"
#include "cli/security/client_settings.h"
#include "client/cluster.h"
#include "client/connection.h"
#include "command/help.h"
#include "net/admission/full_signal.h"
#include "protocol/messages/metadata.h"
#include "security/client_security.h"
#include "server/running_brokers.h"
#include "server/settings/broker_settings.h"

namespace cordwood::server {
namespace {

constexpr DurationMs kDefaultHealthTimeout{5'000};

// A container's health check gets neither the broker's arguments nor the variables that a start script exported, so it
// reads both from the broker's process.
RunBroker arguments_of_container_broker(io::FileSystem& files, Variables& variables) {
  const Result<std::vector<BrokerProcess>> brokers = running_brokers(files);
  if (!brokers) return {};
  for (const BrokerProcess& process : *brokers) {
    std::error_code error;
    if (!std::filesystem::equivalent(process.directory + "/root", "/", error)) continue;
    Result<RunBroker> command = broker_arguments_of(process.command_line);
    if (!command) continue;
    std::string& file = command->properties_file;
    if (!file.empty() && !file.starts_with('/')) file = fmt::format("{}/cwd/{}", process.directory, file);
    variables = variables_of_process(process.directory).value_or(variables);
    return *std::move(command);
  }
  return {};
}

struct CheckedListener {
  client::HostPort address;
  protocol::SecurityProtocol security = protocol::SecurityProtocol::plaintext;
};

Result<CheckedListener> listener_to_check(const cli::Options& options, cli::Session& session) {
  if (options.has("bootstrap-server")) {
    const auto servers = TRY(client::parse_bootstrap_servers(options.values("bootstrap-server").back()));
    if (servers.size() != 1 || options.has("port") || !options.words().empty()) {
      return Error{Errc::invalid, "--bootstrap-server takes one HOST:PORT, and cannot be combined with FILE or --port"};
    }
    return CheckedListener{servers.front()};
  }
  Variables variables = own_variables();
  RunBroker command;
  if (!options.words().empty()) {
    command.properties_file = options.words().front();
  } else if (is_in_container(variables)) {
    command = arguments_of_container_broker(session.files, variables);
  }
  if (options.has("port")) command.port = TRY(parse_port(options.values("port").back()));
  const broker::ListenerAddress listener = TRY(first_client_listener(command, {session.files, variables}));
  if (listener.port == 0) return Error{Errc::invalid, "the broker picks a free port; pass that port with --port"};
  return CheckedListener{
      {local_host_of(listener), listener.port},
      protocol::parse_security_protocol(listener.protocol).value_or(protocol::SecurityProtocol::plaintext)};
}

Result<DurationMs> health_timeout(const cli::Options& options) {
  const auto timeout = options.int_value("timeout-ms");
  if (!timeout || timeout->value_or(1) < 1) return Error{Errc::invalid, "--timeout-ms must be a positive number"};
  return *timeout ? DurationMs{**timeout} : kDefaultHealthTimeout;
}

// Without credentials, the only request that a secured listener serves is ApiVersions.
Result<void> probe_without_credentials(client::Connection& connection, const CheckedListener& listener,
                                       cli::Session& session) {
  if (protocol::uses_tls(listener.security)) {
    MemoryLogger unread;
    const auto context = TRY(security::TlsContext::for_client({}, {session.files, session.clock, unread}));
    TRY(connection.start_tls({context, listener.address.host, net::CertificateCheck::skip}));
  }
  TRY(connection.call<protocol::ApiVersionsResponse>(protocol::ApiVersionsRequest{}, 0));
  return {};
}

Result<void> present_credentials(client::Connection& connection, const security::ClientSecurity& credentials,
                                 const std::string& host, const Clock& clock) {
  if (credentials.tls) TRY(connection.start_tls({credentials.tls, host}));
  if (credentials.sasl) TRY(connection.log_in(credentials.sasl, clock));
  return {};
}

Result<std::shared_ptr<const security::ClientSecurity>> health_credentials(const cli::Options& options,
                                                                           cli::Session& session) {
  if (!options.has("command-config")) return std::shared_ptr<const security::ClientSecurity>();
  const std::string path = options.values("command-config").back();
  Result<cli::Properties> properties = cli::read_properties_file(session, path);
  if (!properties && properties.error().code == Errc::not_found) {
    return Error{Errc::not_found, fmt::format("--command-config: {} does not exist", path)};
  }
  if (!properties) return properties.error();
  TRY(cli::resolve_config_providers(*properties, session));
  return cli::open_client_security(*properties, session);
}

// A broker that is still starting accepts the connection but does not respond. `credentials` may be null.
Result<void> probe_broker(const CheckedListener& listener, const security::ClientSecurity* credentials,
                          DurationMs timeout, cli::Session& session) {
  constexpr std::int16_t kMetadataVersion = 4;
  const client::HostPort& address = listener.address;
  client::Connection connection = TRY(client::Connection::open(address.host, address.port, timeout, "cordwood-health"));
  if (credentials != nullptr) {
    TRY(present_credentials(connection, *credentials, address.host, session.clock));
  } else if (listener.security != protocol::SecurityProtocol::plaintext) {
    const Result<void> probed = probe_without_credentials(connection, listener, session);
    // A broker that demands a client certificate is serving, too.
    return connection.stream().has_tls_failed() ? Result<void>() : probed;
  }
  protocol::MetadataRequest request;
  request.topics.emplace();
  const auto response = TRY(connection.call<protocol::MetadataResponse>(request, kMetadataVersion));
  if (response->brokers.empty()) return Error{Errc::closed, "it lists no active broker"};
  return {};
}

Result<int> check_health(const cli::Options& options, cli::Session& session) {
  const DurationMs timeout = TRY(health_timeout(options));
  const CheckedListener listener = TRY(listener_to_check(options, session));
  const client::HostPort& address = listener.address;
  const auto credentials = TRY(health_credentials(options, session));
  const auto is_full = [&] { return net::is_listener_full(address.host, address.port, timeout); };
  const auto report_full = [&] {
    session.out.print("The broker at {} is ready, but all of its connection slots are in use.\n", address.to_string());
    return 0;
  };
  // Credentials can only be checked over a connection, so they wait for a slot first.
  if (!credentials && is_full()) return report_full();
  if (const Result<void> probed = probe_broker(listener, credentials.get(), timeout, session); !probed) {
    if (probed.error().sys_errno == ETIMEDOUT && is_full()) return report_full();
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
    {.name = "command-config", .argument = "FILE", .help = "client properties with the TLS and SASL settings to use"},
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
        "the broker. In the container image, the command needs no arguments.\nIf that listener uses TLS or SASL, any "
        "response counts, unless --command-config supplies credentials. With --bootstrap-server, such a listener "
        "needs --command-config.",
    .grammar = &kHealthGrammar,
    .run = run_health,
};

}  // namespace

const cli::Command& health_command() {
  return kHealth;
}

}  // namespace cordwood::server
