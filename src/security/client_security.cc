#include "security/client_security.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/text/strings.h"
#include "security/oauth/oauthbearer.h"
#include "security/sasl/jaas_lookup.h"
#include "security/sasl/plain.h"
#include "security/sasl/scram.h"

namespace cordwood::security {
namespace {

Result<std::string> required_jaas_option(const JaasEntry& entry, std::string_view key, std::string_view mechanism) {
  const std::string_view value = entry.option(key).value_or("");
  if (value.empty()) return entry.error(fmt::format(R"(a login with {} needs the option {}="...")", mechanism, key));
  return std::string(value);
}

Result<std::shared_ptr<SaslLogin>> open_sasl_login(std::string_view mechanism, const JaasEntry& entry,
                                                   const Settings& settings, const Environment& environment) {
  if (mechanism == kOAuthBearerMechanism) return open_oauthbearer_login(settings, entry.options, environment);
  TRY(check_default_class(settings, "sasl.client.callback.handler.class"));
  TRY(check_default_class(settings, "sasl.login.callback.handler.class"));
  TRY(check_default_class(settings, "sasl.login.class"));
  const std::string user = TRY(required_jaas_option(entry, "username", mechanism));
  const std::string password = TRY(required_jaas_option(entry, "password", mechanism));
  const std::optional<ScramMechanism> scram = scram_mechanism_named(mechanism);
  if (!scram) return make_plain_login(user, password);
  const bool is_token = equals_ignoring_case(entry.option("tokenauth").value_or(""), "true");
  return make_scram_login({.mechanism = *scram, .user = user, .password = password, .is_token = is_token});
}

}  // namespace

Result<ClientSecurity> ClientSecurity::open(protocol::SecurityProtocol protocol, std::string_view mechanism,
                                            const Settings& settings, const Environment& environment) {
  ClientSecurity security;
  if (protocol::uses_sasl(protocol)) {
    TRY(check_mechanism(settings, "sasl.mechanism", mechanism));
    const JaasEntry entry = TRY(find_client_jaas(settings, mechanism, environment));
    security.sasl = TRY(open_sasl_login(mechanism, entry, settings, environment));
  }
  if (protocol::uses_tls(protocol)) security.tls = TRY(TlsContext::for_client(settings, environment));
  return security;
}

Result<ClientSecurity> ClientSecurity::open_for_node(protocol::SecurityProtocol protocol, std::string_view listener,
                                                     std::string_view mechanism, const Settings& settings,
                                                     const Environment& environment) {
  ClientSecurity security;
  if (protocol::uses_sasl(protocol)) {
    const std::vector<std::string> controller_listeners = settings.list("controller.listener.names");
    const auto is_this_listener = [listener](const std::string& name) { return equals_ignoring_case(name, listener); };
    const bool is_to_controller = std::ranges::any_of(controller_listeners, is_this_listener);
    TRY(check_mechanism(
        settings, is_to_controller ? "sasl.mechanism.controller.protocol" : "sasl.mechanism.inter.broker.protocol",
        mechanism));
    const std::vector<JaasEntry> entries = TRY(find_server_jaas(settings, listener, mechanism, environment));
    const JaasEntry entry = TRY(choose_jaas_entry(entries, mechanism));
    security.sasl =
        TRY(open_sasl_login(mechanism, entry, settings.with_prefix(to_ascii_lower(mechanism) + "."), environment));
  }
  if (protocol::uses_tls(protocol)) security.tls = TRY(TlsContext::for_client(settings, environment));
  return security;
}

}  // namespace cordwood::security
