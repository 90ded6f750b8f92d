#include "cli/security/client_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "base/log.h"
#include "base/text/strings.h"
#include "security/client_security.h"
#include "security/config_providers.h"
#include "security/java_options.h"

namespace cordwood::cli {
namespace {

bool is_security_property(std::string_view key) {
  return key.starts_with("ssl.") || key.starts_with("sasl.") || key.starts_with("security.");
}

Result<std::string> with_resolved_placeholders(const std::string& key, const std::string& value,
                                               const std::map<std::string, std::string>& properties,
                                               security::ConfigProviders& providers) {
  std::string resolved;
  std::size_t copied = 0;
  for (const security::Placeholder& placeholder : providers.placeholders_in(value)) {
    // Unlike the broker, a client knows no provider without a declaration. The text could be a part of a password.
    if (!properties.contains(fmt::format("config.providers.{}.class", placeholder.provider))) continue;
    const Result<std::string> text = providers.text_of(placeholder);
    if (!text) {
      return Error{Errc::invalid, fmt::format("Invalid value {} for configuration {}: {}", placeholder.text, key,
                                              text.error().message())};
    }
    resolved += value.substr(copied, placeholder.position - copied) + *text;
    copied = placeholder.position + placeholder.text.size();
  }
  return resolved + value.substr(copied);
}

// An OAUTHBEARER login may log from another thread, for as long as it lives. So it cannot use the session's streams.
struct SecurityWithLogger {
  explicit SecurityWithLogger(const Clock& clock) : logger(clock) { logger.set_minimum(Severity::error); }

  StderrLogger logger;
  security::ClientSecurity security;
};

}  // namespace

Result<void> resolve_config_providers(Properties& properties, Session& session) {
  if (property(properties, "config.providers").empty()) return {};
  std::map<std::string, std::string> latest;
  for (const auto& [key, value] : properties) latest[key] = value;
  const security::ProviderSources sources{session.files, session.variable, {}};
  security::ConfigProviders providers(latest, sources);
  Properties resolved;
  for (const auto& [key, value] : latest) {
    const Result<std::string> text = with_resolved_placeholders(key, value, latest, providers);
    if (!text && is_security_property(key)) return text.error();
    resolved.emplace_back(key, text ? *text : value);
  }
  properties = std::move(resolved);
  return {};
}

Result<std::shared_ptr<const security::ClientSecurity>> open_client_security(const Properties& properties,
                                                                             Session& session) {
  const std::string name = to_ascii_upper(java_trimmed(property(properties, "security.protocol", "PLAINTEXT")));
  const auto protocol = protocol::parse_security_protocol(name);
  if (!protocol) return Error{Errc::invalid, "security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL"};
  if (*protocol == protocol::SecurityProtocol::plaintext) return std::shared_ptr<const security::ClientSecurity>();

  security::Settings settings;
  for (const auto& [key, value] : properties) settings.set(key, value);
  security::add_java_variables(settings,
                               security::find_java_variables(security::JavaProgram::command, session.variable));
  const auto opened = std::make_shared<SecurityWithLogger>(session.clock);
  opened->security = TRY(security::ClientSecurity::open(*protocol, settings.text("sasl.mechanism", "GSSAPI"), settings,
                                                        {session.files, session.clock, opened->logger}));
  return std::shared_ptr<const security::ClientSecurity>(opened, &opened->security);
}

std::string without_secret(std::string_view argument) {
  constexpr std::array<std::string_view, 7> kSigns = {"password", "passphrase",   "secret",     "jaas.config",
                                                      "scram-",   "keystore.key", "private key"};
  const std::string lower = to_ascii_lower(argument);
  const bool has_sign = std::ranges::any_of(kSigns, [&](std::string_view sign) { return lower.contains(sign); });
  return has_sign && lower.contains('=') ? "[hidden]" : std::string(argument);
}

}  // namespace cordwood::cli
