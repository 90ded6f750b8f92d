#include "node/http/http_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/random.h"
#include "base/text/log_escape.h"
#include "base/text/strings.h"
#include "broker/config.h"
#include "broker/configs/cluster_settings.h"
#include "broker/configs/listeners.h"
#include "broker/configs/security/listener_settings.h"
#include "broker/security/acl/standard_authorizer.h"
#include "node/http_endpoint.h"
#include "security/tls/tls_context.h"

namespace cordwood::node {
namespace {

constexpr std::string_view kInspectorPrefix = "cordwood.inspector.";
constexpr std::string_view kInspectorTlsPrefix = "cordwood.inspector.ssl.";
constexpr std::string_view kKeyStorePrefix = "ssl.key";
constexpr auto kHttpsKeys = std::to_array<std::string_view>(
    {"ssl.keystore.type", "ssl.keystore.location", "ssl.keystore.password", "ssl.key.password", "ssl.keystore.key",
     "ssl.keystore.certificate.chain", "ssl.enabled.protocols", "ssl.cipher.suites"});

bool has_key_with_prefix(const broker::Config& config, std::string_view prefix) {
  const auto next = config.given.lower_bound(std::string(prefix));
  return next != config.given.end() && next->first.starts_with(prefix);
}

std::string_view given_value(const broker::Config& config, const std::string& key) {
  const auto found = config.given.find(key);
  return found == config.given.end() ? std::string_view() : java_trimmed(found->second);
}

Result<void> check_token_setting(std::string_view key, std::string_view token) {
  const Result<void> checked = check_token(token);
  if (checked) return {};
  return Error{Errc::invalid, fmt::format("{}: {}", key, checked.error().what)};
}

// The inspector's key store is never mixed with the broker's, whose type and passwords belong to another file.
Result<security::Settings> https_settings(const broker::Config& config) {
  const bool has_own_store = has_key_with_prefix(config, fmt::format("{}{}", kInspectorPrefix, kKeyStorePrefix));
  security::Settings settings;
  for (const auto& [key, value] : config.given) {
    if (!is_https_key(key) || (has_own_store && key.starts_with(kKeyStorePrefix))) continue;
    const auto origin = config.origins.find(key);
    settings.set(key, value, origin == config.origins.end() ? std::string() : origin->second);
    if (key.starts_with(kInspectorPrefix) && std::ranges::count(kHttpsKeys, key.substr(kInspectorPrefix.size())) == 0) {
      return Error{Errc::invalid,
                   fmt::format("{} is not supported; remove it", escape_for_log(settings.describe(key)))};
    }
  }
  broker::add_java_options(config, settings);
  return settings.with_prefix(kInspectorPrefix);
}

Result<std::shared_ptr<const security::TlsContext>> load_https_context(const broker::Config& config,
                                                                       const security::Environment& environment) {
  const security::Settings settings = TRY(https_settings(config));
  Error no_key{Errc::invalid, "it has no private key; set cordwood.inspector.ssl.keystore.location"};
  const auto is_set = [&](std::string_view key) { return settings.find(key).has_value(); };
  if (!is_set("ssl.keystore.location") && !is_set("ssl.keystore.key")) return no_key;
  auto context = TRY(security::TlsContext::for_server(settings, environment));
  if (context->certificates().chains.empty()) return no_key;
  return context;
}

}  // namespace

Result<HttpSettings> HttpSettings::read(const broker::Config& config) {
  constexpr std::string_view kHttps = "https://";
  const std::string metrics_key = "cordwood.inspector.metrics.token";
  std::string listener = config.inspector_listener.value_or(HttpEndpoint::kDefaultListener);
  HttpSettings settings;
  if (listener.empty()) return settings;

  settings.uses_tls = has_key_with_prefix(config, kInspectorTlsPrefix);
  if (listener.starts_with(kHttps)) {
    listener.erase(0, kHttps.size());
    settings.uses_tls = true;
  }
  if (settings.uses_tls && listener.starts_with("http://")) {
    return Error{Errc::invalid,
                 "cordwood.inspector.listener starts with http://, but cordwood.inspector.ssl.* is set; use https://"};
  }
  Result<net::HttpAddress> address = net::HttpAddress::parse(listener);
  if (!address) return Error{Errc::invalid, "cordwood.inspector.listener: " + address.error().what};
  settings.address = *std::move(address);

  if (config.inspector_token) TRY(check_token_setting("cordwood.inspector.token", *config.inspector_token));
  if (config.given.contains(metrics_key)) {
    settings.metrics_token = given_value(config, metrics_key);
    TRY(check_token_setting(metrics_key, settings.metrics_token));
  }
  return settings;
}

bool is_secured_broker(const broker::Config& config) {
  const auto is_secured = [](const broker::ListenerAddress& listener) {
    return broker::configs::security_protocol_of(listener) != protocol::SecurityProtocol::plaintext;
  };
  // A single node opens no controller port.
  return broker::has_authorizer_class(config) || std::ranges::any_of(config.listeners, is_secured) ||
         (broker::configs::connects_to_other_nodes(config) && is_secured(config.controller_listener));
}

std::string generate_token() {
  SystemRandom random;
  return fmt::format("{:016x}{:016x}", random.next(), random.next());
}

bool is_https_key(std::string_view key) {
  return key.starts_with(kInspectorTlsPrefix) || std::ranges::count(kHttpsKeys, key) > 0;
}

Result<std::shared_ptr<const security::TlsContext>> open_https_context(const broker::Config& config,
                                                                       const security::Environment& environment) {
  auto context = load_https_context(config, environment);
  if (context) return context;
  return Error{Errc::invalid, "the inspector cannot use HTTPS: " + context.error().message()};
}

Result<std::shared_ptr<const security::TlsContext>> open_https_context_if_set(
    const broker::Config& config, const security::Environment& environment) {
  const HttpSettings settings = TRY(HttpSettings::read(config));
  if (!settings.uses_tls) return std::shared_ptr<const security::TlsContext>();
  return open_https_context(config, environment);
}

}  // namespace cordwood::node
