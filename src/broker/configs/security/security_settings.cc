#include "broker/configs/security/security_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/text/strings.h"
#include "broker/configs/cluster_settings.h"
#include "broker/configs/hints/key_suggestion.h"
#include "broker/configs/listeners.h"
#include "broker/configs/security/listener_settings.h"
#include "broker/configs/security/protection_requests.h"
#include "broker/configs/setting_messages.h"

namespace cordwood::broker::configs {
namespace {

constexpr std::string_view kServedMechanisms[] = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"};
constexpr std::string_view kEnabledMechanismsKey = "sasl.enabled.mechanisms";

struct PluginKey {
  std::string_view name;
  std::string_view kafka_class;  // the only value that is accepted besides the empty one
  std::string_view advice;
};
constexpr PluginKey kPluginKeys[] = {
    {"principal.builder.class", "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
     "remove the setting, and map certificate names with ssl.principal.mapping.rules"},
    {"client.quota.callback.class", "", "remove the setting, and set quotas with `cordwood configs`"},
    {"security.providers", "", "remove the setting, because Cordwood uses OpenSSL"},
};

std::string_view without_first_word(std::string_view name) {
  const std::size_t dot = name.find('.');
  return dot == std::string_view::npos ? std::string_view() : name.substr(dot + 1);
}

std::string prefix_of(const ListenerAddress& listener) {
  return listener_prefix(listener.name);
}

bool is_secured(const ListenerAddress& listener) {
  return security_protocol_of(listener) != protocol::SecurityProtocol::plaintext;
}

std::string place_of(const Config& config, const std::string& name) {
  const auto origin = config.origins.find(name);
  return origin == config.origins.end() ? "" : " in " + origin->second;
}

// A setting of one listener.
struct ListenerValue {
  std::string name;                 // as it was written
  std::optional<std::string> text;  // absent if it is not set
};

ListenerValue listener_value(const Config& config, const ListenerAddress& listener, std::string_view key) {
  for (const std::string& name : {prefix_of(listener) + std::string(key), std::string(key)}) {
    const auto found = config.given.find(name);
    if (found != config.given.end()) return {name, std::string(trim(found->second))};
  }
  return {std::string(key), std::nullopt};
}

// Returns the mechanisms in `setting`, all of which Cordwood has. `subject` says who needs them.
Result<std::vector<std::string>> read_mechanisms(const ListenerValue& setting, std::string_view subject) {
  const std::string choices = fmt::format("{}", fmt::join(kServedMechanisms, ", "));
  if (!setting.text) {
    return Error{Errc::unsupported,
                 fmt::format("{} uses SASL, but {} is not set. Its default is GSSAPI, and Cordwood does not support "
                             "Kerberos; choose from {}",
                             subject, setting.name, choices)};
  }
  std::vector<std::string> mechanisms = split_list(*setting.text);
  if (mechanisms.empty()) {
    return Error{Errc::invalid,
                 fmt::format("{} uses SASL, but {} is empty; choose from {}", subject, setting.name, choices)};
  }
  for (const std::string& mechanism : mechanisms) {
    if (std::ranges::count(kServedMechanisms, mechanism) > 0) continue;
    return Error{Errc::unsupported, fmt::format("{}: Cordwood does not support {}; choose from {}", setting.name,
                                                mechanism == "GSSAPI" ? "GSSAPI (Kerberos)" : mechanism, choices)};
  }
  return mechanisms;
}

Result<void> check_sasl_mechanisms(const Config& config) {
  for (const ListenerAddress& listener : config.listeners) {
    if (!uses_sasl(security_protocol_of(listener))) continue;
    const std::vector<std::string> enabled =
        TRY(read_mechanisms(listener_value(config, listener, kEnabledMechanismsKey), "the listener " + listener.name));
    if (!connects_to_other_nodes(config) || listener.name != config.inter_broker_listener_name) continue;
    const ListenerValue own = listener_value(config, listener, "sasl.mechanism.inter.broker.protocol");
    TRY(read_mechanisms(own, "the inter-broker listener"));
    if (std::ranges::count(enabled, *own.text) == 0) {
      return Error{Errc::invalid,
                   "sasl.mechanism.inter.broker.protocol must be included in sasl.enabled.mechanisms when SASL is used "
                   "for inter-broker communication"};
    }
  }
  if (connects_to_other_nodes(config) && uses_sasl(security_protocol_of(config.controller_listener))) {
    TRY(read_mechanisms(listener_value(config, config.controller_listener, "sasl.mechanism.controller.protocol"),
                        "the controller listener"));
  }
  return {};
}

// A misspelled key could leave a secured listener unprotected, so it stops the start as it does without a prefix.
Result<void> reject_misspelled_key(const ListenerAddress& listener, std::string_view name) {
  if (!is_secured(listener)) return {};
  const std::string_view base = name.substr(prefix_of(listener).size());
  for (const std::string_view tail : {base, without_first_word(base)}) {
    const auto near = nearest_broker_key(tail) == nullptr ? std::nullopt : suggest_broker_key(tail, "");
    if (!near) continue;
    const std::string spelling = fmt::format("{}{}", name.substr(0, name.size() - tail.size()), near->key);
    return Error{Errc::invalid, fmt::format("unknown key '{}' ({})", name, near->question(spelling, "'"))};
  }
  return {};
}

// Nobody can tell what an unknown TLS or SASL key of a secured listener was meant to prevent. The exceptions are common
// mistakes that protect nothing: a client's key, and the image's variables for the key store.
Result<void> reject_unknown_security_key(const ListenerAddress& listener, std::string_view name) {
  constexpr std::string_view kHarmlessKeys[] = {"sasl.mechanism", "ssl.keystore.filename", "ssl.keystore.credentials",
                                                "ssl.key.credentials", "ssl.truststore.credentials"};
  const std::string base = "." + to_ascii_lower(name.substr(prefix_of(listener).size()));
  const bool is_about_security = base.contains(".ssl.") || base.contains(".tls.") || base.contains(".sasl.");
  const auto is_harmless = [&](std::string_view key) { return base.ends_with(key); };
  if (!is_secured(listener) || !is_about_security || std::ranges::any_of(kHarmlessKeys, is_harmless)) return {};
  return Error{Errc::invalid, fmt::format("unknown key '{}' may ask for protection that the listener {} would not "
                                          "give, so it must be corrected or removed",
                                          name, listener.name)};
}

Result<void> reject_unread_protection(const Config& config, const std::string& name, const std::string& value) {
  const auto reads_it = [&](const ListenerAddress& listener) {
    const std::string prefix = prefix_of(listener);
    return name.starts_with(prefix) && find_broker_key(name.substr(prefix.size())) != nullptr;
  };
  if (find_broker_key(name) != nullptr || std::ranges::any_of(config.listeners, reads_it)) return {};
  const std::optional<std::string> key = find_unmet_protection(config, name, value);
  if (!key || *key == name) return {};
  const bool is_variable = place_of(config, name).starts_with(" in KAFKA_");
  return Error{Errc::invalid, fmt::format("key '{}' asks for protection, but the broker reads it only as {}", name,
                                          is_variable ? variable_of_key(*key) : *key)};
}

Result<void> check_listener_key(const Config& config, const std::vector<ListenerAddress>& listeners,
                                const std::string& name, const std::string& value, Logger& logger) {
  const auto listener =
      std::ranges::find_if(listeners, [&](const ListenerAddress& each) { return name.starts_with(prefix_of(each)); });
  if (listener == listeners.end()) {
    std::vector<std::string> prefixes;
    std::ranges::transform(listeners, std::back_inserter(prefixes), prefix_of);
    logger.warn("key '{}'{} is ignored, because it belongs to no listener; the prefixes are {}", name,
                place_of(config, name), fmt::join(prefixes, " "));
    return {};
  }
  // The name of a listener may contain dots.
  const BrokerKey* key = find_prefixed_key("listener.name.x." + name.substr(prefix_of(*listener).size()));
  if (key == nullptr) {
    TRY(reject_misspelled_key(*listener, name));
    if (!trim(value).empty()) TRY(reject_unknown_security_key(*listener, name));
    logger.warn("unknown key '{}'{} is ignored", name, place_of(config, name));
    return {};
  }
  TRY(check_plugin_class(name, value));
  if (!is_read_per_listener(*key)) {
    logger.warn("key '{}'{} has no effect in Cordwood", name, place_of(config, name));
    return {};
  }
  if (needs_secured_listener(*key) && !is_secured(*listener)) {
    logger.warn("key '{}'{} has no effect, because the listener uses PLAINTEXT", name, place_of(config, name));
    return {};
  }
  KeyDefinition definition = *key;
  definition.name = name;
  TRY(read_config_value(definition, value));
  return {};
}

// These settings look like protection, but give none unless another one is set too.
void warn_about_idle_settings(const Config& config, Logger& logger) {
  const auto is_set = [&](const std::string& name) {
    const auto found = config.given.find(name);
    return found != config.given.end() && !trim(found->second).empty();
  };
  const auto has_listener = [&](bool (*uses)(protocol::SecurityProtocol)) {
    return uses(security_protocol_of(config.controller_listener)) ||
           std::ranges::any_of(config.listeners, uses, security_protocol_of);
  };
  for (const auto& [name, value] : config.given) {
    const BrokerKey* key = find_broker_key(name);
    if (key == nullptr || key->effect != Effect::acted) continue;
    if (key->default_value != nullptr && trim(value) == key->default_value) continue;
    std::string_view missing;
    if (name.starts_with("ssl.") && !has_listener(protocol::uses_tls)) missing = "no listener uses SSL or SASL_SSL";
    if (name.starts_with("sasl.") && !has_listener(protocol::uses_sasl)) missing = "no listener uses SASL";
    if ((name == "super.users" || name == "allow.everyone.if.no.acl.found") && !is_set("authorizer.class.name")) {
      missing = "authorizer.class.name is not set";
    }
    if (!missing.empty()) logger.warn("key '{}'{} has no effect, because {}", name, place_of(config, name), missing);
  }
  for (const ListenerAddress& listener : config.listeners) {
    const ListenerValue client_auth = listener_value(config, listener, "ssl.client.auth");
    if (listener.protocol != "SASL_SSL" || client_auth.name != "ssl.client.auth") continue;
    if (client_auth.text.value_or("none") == "none") continue;
    logger.warn("ssl.client.auth does not apply to the SASL_SSL listener {}; to ask for certificates there, set {}{}",
                listener.name, prefix_of(listener), client_auth.name);
  }
}

}  // namespace

const BrokerKey* find_prefixed_key(std::string_view name) {
  if (const BrokerKey* key = find_broker_key_of_any_listener(name)) return key;
  const std::optional<std::string_view> base = without_listener_prefix(name);
  if (!base) return nullptr;
  const std::string mechanism = to_ascii_upper(base->substr(0, base->find('.')));
  if (mechanism != "GSSAPI" && std::ranges::count(kServedMechanisms, mechanism) == 0) return nullptr;
  return find_broker_key(without_first_word(*base));
}

bool needs_secured_listener(const BrokerKey& key) {
  return key.name.starts_with("ssl.") || key.name.starts_with("sasl.") || key.name == "connections.max.reauth.ms" ||
         key.name == "connection.failed.authentication.delay.ms";
}

bool is_read_per_listener(const BrokerKey& key) {
  if (key.effect == Effect::ignored) return false;
  return needs_secured_listener(key) || key.name == "principal.builder.class" || key.name == "max.connections" ||
         key.name == "max.connection.creation.rate";
}

bool has_secured_listener(const std::map<std::string, std::string>& given) {
  Config config;
  return !read_listeners(given, config) || is_secured(config.controller_listener) ||
         std::ranges::any_of(config.listeners, is_secured);
}

Result<void> check_plugin_class(std::string_view name, std::string_view value) {
  const BrokerKey* key = find_prefixed_key(name);
  if (key == nullptr) return {};
  const auto* const plugin = std::ranges::find(kPluginKeys, key->name, &PluginKey::name);
  const std::string_view wanted = trim(value);
  if (plugin == std::end(kPluginKeys) || wanted.empty() || wanted == plugin->kafka_class) return {};
  return Error{Errc::unsupported,
               fmt::format("{}={}: Cordwood cannot run Java classes; {}", name, wanted, plugin->advice)};
}

Result<void> check_security_settings(const Config& config, Logger& logger) {
  std::vector<ListenerAddress> listeners = config.listeners;
  listeners.push_back(config.controller_listener);
  for (const auto& [name, value] : config.given) {
    TRY(reject_unread_protection(config, name, value));
    TRY(name.starts_with("listener.name.") ? check_listener_key(config, listeners, name, value, logger)
                                           : check_plugin_class(name, value));
  }
  TRY(check_sasl_mechanisms(config));
  warn_about_idle_settings(config, logger);
  return {};
}

}  // namespace cordwood::broker::configs
