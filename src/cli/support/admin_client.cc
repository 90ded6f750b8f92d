#include "cli/support/admin_client.h"

#include <poll.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <span>

#include "base/text/properties.h"
#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "cli/security/client_settings.h"

namespace cordwood::cli {
namespace {

constexpr ByteCount kLargestPropertiesFile{4 * MiB};

client::ClusterOptions with_pause(client::ClusterOptions options, Session& session) {
  options.pause = [&session](DurationMs wait) {
    if (pause(session, wait)) return true;
    // The user ended the program. That the call came to nothing is no news.
    session.out.end();
    session.err.end();
    return false;
  };
  return options;
}

// Kafka's ConfigDef trims every value, so a space at the end of a line is harmless.
std::string trimmed_property(const Properties& properties, std::string_view key, std::string_view otherwise = "") {
  return std::string(trim_blanks(property(properties, key, otherwise)));
}

// `type` is Kafka's: INT or LONG.
Result<void> read_number(const Properties& properties, std::string_view key, std::string_view type, DurationMs& into) {
  std::string text = trimmed_property(properties, key);
  if (text.empty()) return {};
  std::int64_t value = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size() || (type == "INT" && value != static_cast<std::int32_t>(value))) {
    return Error{Errc::invalid, fmt::format("Invalid value {} for configuration {}: Not a number of type {}", text, key, type)};
  }
  if (value < 0) {
    return Error{Errc::invalid, fmt::format("Invalid value {} for configuration {}: Value must be at least 0", text, key)};
  }
  into = {value};
  return {};
}

Result<void> check_choice(const Properties& properties, std::string_view key, std::span<const std::string_view> choices) {
  const std::string value = trimmed_property(properties, key, choices.front());
  if (std::ranges::find(choices, value) != choices.end()) return {};
  return Error{Errc::invalid, fmt::format("Invalid value {} for configuration {}: String must be one of: {}", value, key, fmt::join(choices, ", "))};
}

}  // namespace

bool pause(const Session& session, DurationMs wait) {
  constexpr std::int64_t kLongest = 1'000'000;
  MonotonicNs until = session.clock.monotonic() + to_ns({std::min(wait.value, kLongest)});
  while (!session.interrupted) {
    std::int64_t left = ((until - session.clock.monotonic()).value + 999'999) / 1'000'000;
    if (left <= 0) return true;
    (void)::poll(nullptr, 0, static_cast<int>(left));  // a signal ends it early
  }
  return false;
}

Result<Properties> read_properties_file(Session& session, const std::string& path) {
  auto bytes = io::read_file(session.files, path, kLargestPropertiesFile);
  if (!bytes && bytes.error().code == Errc::not_found) return Error{Errc::not_found, path};
  if (!bytes) return bytes.error();
  auto properties = parse_properties(as_text(*bytes));
  if (!properties) return Error{Errc::invalid, fmt::format("{} {}", path, properties.error().what)};
  return properties;
}

std::string property(const Properties& properties, std::string_view key, std::string_view otherwise) {
  for (auto pair = properties.rbegin(); pair != properties.rend(); ++pair) {
    if (pair->first == key) return pair->second;
  }
  return std::string(otherwise);
}

Result<client::ClusterOptions> cluster_options(const Properties& properties, client::ClusterOptions options) {
  std::string security = trimmed_property(properties, "security.protocol", "PLAINTEXT");
  security = to_ascii_upper(security);
  constexpr std::string_view kSecurity[] = {"SASL_SSL", "PLAINTEXT", "SSL", "SASL_PLAINTEXT"};  // in the order of Java's set
  if (std::ranges::find(kSecurity, security) == std::end(kSecurity)) {
    return Error{Errc::invalid, fmt::format("Invalid value {} for configuration security.protocol: String must be one of (case insensitive): {}",
                                            property(properties, "security.protocol"), fmt::join(kSecurity, ", "))};
  }
  constexpr std::string_view kLookups[] = {"use_all_dns_ips", "resolve_canonical_bootstrap_servers_only"};
  constexpr std::string_view kLevels[] = {"INFO", "DEBUG", "TRACE"};
  TRY(check_choice(properties, "client.dns.lookup", kLookups));
  TRY(check_choice(properties, "metrics.recording.level", kLevels));
  options.client_id = trimmed_property(properties, "client.id", options.client_id);
  TRY(read_number(properties, "request.timeout.ms", "INT", options.request_timeout));
  TRY(read_number(properties, "default.api.timeout.ms", "INT", options.api_timeout));
  TRY(read_number(properties, "retry.backoff.ms", "LONG", options.retry_backoff));
  TRY(read_number(properties, "reconnect.backoff.ms", "LONG", options.reconnect_backoff));
  TRY(read_number(properties, "reconnect.backoff.max.ms", "LONG", options.reconnect_backoff_max));
  return options;
}

Result<client::ClusterOptions> admin_options(Properties properties, Session& session, client::ClusterOptions defaults) {
  TRY(resolve_config_providers(properties, session));
  client::ClusterOptions options = TRY(cluster_options(properties, std::move(defaults)));
  options.security = TRY(open_client_security(properties, session));
  if (options.api_timeout >= options.request_timeout) return options;
  if (!property(properties, "default.api.timeout.ms").empty()) {
    return Error{Errc::invalid, "The specified value of default.api.timeout.ms must be no smaller than the value of request.timeout.ms."};
  }
  options.api_timeout = options.request_timeout;
  return options;
}

Result<std::vector<client::HostPort>> bootstrap_servers(Session& session, std::string_view text) {
  std::vector<std::string_view> given;
  std::vector<std::string_view> once;
  for (std::string_view rest = text;;) {
    std::string_view server = rest.substr(0, rest.find(','));
    rest.remove_prefix(server.size());
    while (server.starts_with(' ')) server.remove_prefix(1);
    while (server.ends_with(' ')) server.remove_suffix(1);
    given.push_back(server);
    if (std::ranges::find(once, server) == once.end()) once.push_back(server);
    if (rest.empty()) break;
    rest.remove_prefix(1);
  }
  if (once.size() < given.size()) {
    log_line(session, Level::warn,
             fmt::format("Configuration key \"bootstrap.servers\" contains duplicate values. Duplicates will be removed. The original value is: "
                         "[{}], the updated value is: [{}]", fmt::join(given, ", "), fmt::join(once, ", ")));
  }
  return client::parse_bootstrap_servers(text);
}

void ConnectionLog::cannot_connect(const client::Node& node, const std::string& address) {
  log_line(session_, Level::warn,
           fmt::format("[{}] Connection to node {} ({}) could not be established. Node may not be available.", who_, node.id,
                       address));
  log_disconnected_bootstrap(node);
}

void ConnectionLog::authentication_failed(const client::Node& node, const std::string& address,
                                          const client::Failure& failure, const std::string& tls_cause) {
  log_line(session_, Level::error,
           fmt::format("[{}] Connection to node {} ({}) failed authentication due to: {}", who_, node.id, address,
                       failure.message));
  if (bootstrap_ == Bootstrap::quiet) wrong_endpoint(failure);
  if (!tls_cause.empty()) session_.err.print("Caused by: javax.net.ssl.SSLHandshakeException: {}\n", tls_cause);
  log_disconnected_bootstrap(node);
}

void ConnectionLog::tls_handshake_ended(const client::Node& node, const std::string& address) {
  log_line(session_, Level::warn,
           fmt::format("[{}] Connection to node {} ({}) terminated during authentication. This may happen due to any of "
                       "the following reasons: (1) Firewall blocking Kafka TLS traffic (eg it may only allow HTTPS "
                       "traffic), (2) Transient network issue.",
                       who_, node.id, address));
  log_disconnected_bootstrap(node);
}

void ConnectionLog::leader_lookup_denied(const std::string& topic) {
  log_line(session_, Level::error,
           fmt::format("[{}] Received authorization failure for topic {} in `Metadata` response", who_, topic));
  session_.err.print("{}\n", client::to_java(client::failure_of(protocol::ErrorCode::TOPIC_AUTHORIZATION_FAILED)));
}

void ConnectionLog::hint(const std::string& text) {
  if (!hints_.insert(text).second) return;
  session_.err.print("Hint: {}\n", text);
  session_.err.flush();
}

void ConnectionLog::log_disconnected_bootstrap(const client::Node& node) {
  if (bootstrap_ == Bootstrap::told && node.id < 0) {
    log_line(session_, Level::warn,
             fmt::format("[{}] Bootstrap broker {}:{} (id: {} rack: null isFenced: false) disconnected", who_, node.host,
                         node.port, node.id));
  }
  session_.err.flush();
}

void ConnectionLog::unresolvable(const client::HostPort& server) {
  log_line(session_, Level::warn,
           fmt::format("Couldn't resolve server {} from bootstrap.servers as DNS resolution failed for {}", server.to_string(),
                       server.host));
}

void ConnectionLog::wrong_endpoint(const client::Failure& failure) {
  log_line(session_, Level::warn, fmt::format("[{}] Fatal error during metadata update", who_));
  session_.err.print("{}: {}\n", client::java_class_of(failure.code), failure.message);
}

AdminClient::AdminClient(Session& session, client::ClusterOptions options)
    : log(session, fmt::format("AdminClient clientId={}", options.client_id)),
      cluster(with_pause(std::move(options), session), session.clock, log) {}

}  // namespace cordwood::cli
