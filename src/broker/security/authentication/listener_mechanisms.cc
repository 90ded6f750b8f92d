#include "broker/security/authentication/listener_mechanisms.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/log.h"
#include "base/text/java_order.h"
#include "base/text/strings.h"
#include "security/oauth/oauthbearer.h"
#include "security/sasl/jaas_lookup.h"
#include "security/sasl/plain.h"

namespace cordwood::broker {
namespace {

constexpr std::string_view kEnabledMechanismsKey = "sasl.enabled.mechanisms";
constexpr std::int64_t kDefaultFailedAuthenticationDelayMs = 100;
constexpr std::int64_t kDefaultSaslServerMaxReceiveSize = 524'288;

bool has_plain_users(const security::JaasEntry& entry) {
  const auto is_user = [](const auto& option) { return option.first.starts_with("user_"); };
  return security::is_entry_for(entry, "PLAIN") && std::ranges::any_of(entry.options, is_user);
}

// `settings` have the prefixes of the listener and of the mechanism applied.
Result<std::shared_ptr<const security::SaslServerFactory>> open_server_factory(
    const std::string& mechanism, const std::vector<security::JaasEntry>& entries, const security::Settings& settings,
    const ScramAccounts& accounts, const security::Environment& environment) {
  if (mechanism == security::kOAuthBearerMechanism) {
    const security::JaasEntry entry = TRY(security::choose_jaas_entry(entries, mechanism));
    return TRY(security::open_oauthbearer_server(settings, entry.options, environment));
  }
  TRY(security::check_default_class(settings, "sasl.server.callback.handler.class"));
  TRY(security::check_default_class(settings, "sasl.login.callback.handler.class"));
  TRY(security::check_default_class(settings, "sasl.login.class"));
  if (const std::optional<security::ScramMechanism> scram = security::scram_mechanism_named(mechanism)) {
    return security::make_scram_server(
        {.mechanism = *scram, .find_user = accounts.find_user, .find_token = accounts.find_token});
  }
  if (std::ranges::none_of(entries, has_plain_users)) {
    environment.logger.warn(R"({}: nobody can log in with PLAIN. Add user_NAME="PASSWORD" to PlainLoginModule)",
                            entries.front().origin);
  }
  return security::make_plain_server(entries);
}

Result<std::vector<std::string>> enabled_mechanism_names(const security::Settings& settings) {
  std::vector<std::string> names;
  for (std::string& name : settings.list(kEnabledMechanismsKey, "GSSAPI")) {
    TRY(security::check_mechanism(settings, kEnabledMechanismsKey, name));
    if (std::ranges::find(names, name) == names.end()) names.push_back(std::move(name));
  }
  if (names.empty()) return settings.error(kEnabledMechanismsKey, "a SASL listener needs at least one mechanism");
  order_as_java(names, [](const std::string& name) { return java_hash_code(name); });
  return names;
}

}  // namespace

Result<ListenerMechanisms> ListenerMechanisms::open(const std::string& listener, const security::Settings& settings,
                                                    const ScramAccounts& accounts,
                                                    const security::Environment& environment) {
  ListenerMechanisms result;
  result.listener = listener;
  result.failed_authentication_delay_ms.value =
      TRY(settings.number("connection.failed.authentication.delay.ms", kDefaultFailedAuthenticationDelayMs));
  const std::int64_t max_size = TRY(settings.number("sasl.server.max.receive.size", kDefaultSaslServerMaxReceiveSize));
  // With -1, only the transport's socket.request.max.bytes applies.
  result.sasl_server_max_receive_size = max_size == -1 ? INT32_MAX : max_size;
  for (const std::string& name : TRY(enabled_mechanism_names(settings))) {
    const std::vector<security::JaasEntry> entries =
        TRY(security::find_server_jaas(settings, listener, name, environment));
    const security::Settings own = settings.with_prefix(to_ascii_lower(name) + ".");
    EnabledMechanism& mechanism = result.mechanisms.emplace_back();
    mechanism.name = name;
    const std::int64_t max_reauth_ms = TRY(own.number("connections.max.reauth.ms", 0));
    mechanism.connections_max_reauth_ms.value = std::max<std::int64_t>(max_reauth_ms, 0);
    mechanism.factory = TRY(open_server_factory(name, entries, own, accounts, environment));
  }
  return result;
}

const EnabledMechanism* ListenerMechanisms::find(std::string_view name) const {
  const auto found = std::ranges::find(mechanisms, name, &EnabledMechanism::name);
  return found == mechanisms.end() ? nullptr : &*found;
}

std::vector<std::string> ListenerMechanisms::names() const {
  std::vector<std::string> result;
  result.reserve(mechanisms.size());
  for (const EnabledMechanism& mechanism : mechanisms) result.push_back(mechanism.name);
  return result;
}

}  // namespace cordwood::broker
