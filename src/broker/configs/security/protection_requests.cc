#include "broker/configs/security/protection_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/text/edit_distance.h"
#include "base/text/strings.h"
#include "broker/configs/broker_configs.h"
#include "broker/configs/cluster_settings.h"
#include "broker/configs/listeners.h"
#include "broker/configs/security/listener_settings.h"

namespace cordwood::broker::configs {
namespace {

// How a value asks for protection, and what satisfies it.
enum class Demand : std::uint8_t {
  any_value,            // Any value of the key satisfies it, because paths and secrets are often given indirectly.
  same_value,           // Only the same value does.
  trust_store,          // Any store does, and a listener that checks no certificates needs none.
  client_certificates,  // "required" or "requested".
  denial,               // "false", which is also the default.
  secured_listeners,    // A list of addresses, or a protocol.
  secured_protocols,    // NAME:PROTOCOL pairs.
};

using ProtocolTest = bool (*)(protocol::SecurityProtocol);

struct ProtectiveKey {
  std::string_view key;
  Demand demand = Demand::any_value;
  ProtocolTest applies_to = nullptr;  // The listeners that read the key. Null for a key of the whole broker.
  std::string_view other_name;        // A name for it that is too far from the key to count as a misspelling.
};

constexpr ProtectiveKey kProtectiveKeys[] = {
    {"listeners", Demand::secured_listeners},
    {"advertised.listeners", Demand::secured_listeners},
    {"security.inter.broker.protocol", Demand::secured_listeners},
    {"listener.security.protocol.map", Demand::secured_protocols, nullptr, "security.protocol.map"},
    {"authorizer.class.name", Demand::any_value, nullptr, "authorizer.class"},
    {"allow.everyone.if.no.acl.found", Demand::denial},
    {"principal.builder.class", Demand::same_value},
    {"create.topic.policy.class.name"},
    {"alter.config.policy.class.name"},
    {"client.quota.callback.class"},
    {"cordwood.inspector.token"},
    {"cordwood.inspector.metrics.token"},
    {"cordwood.inspector.ssl.keystore.location"},
    {"cordwood.inspector.ssl.keystore.key"},
    {"ssl.client.auth", Demand::client_certificates, protocol::uses_tls, "client.auth"},
    {"ssl.truststore.location", Demand::trust_store, protocol::uses_tls, "ssl.truststore.file"},
    {"ssl.truststore.location", Demand::trust_store, protocol::uses_tls, "ssl.truststore.filename"},
    {"ssl.truststore.certificates", Demand::trust_store, protocol::uses_tls},
    {"ssl.enabled.protocols", Demand::same_value, protocol::uses_tls},
    {"ssl.cipher.suites", Demand::same_value, protocol::uses_tls},
    {"ssl.principal.mapping.rules", Demand::any_value, protocol::uses_tls},
    {"ssl.engine.factory.class", Demand::any_value, protocol::uses_tls},
    {"sasl.enabled.mechanisms", Demand::same_value, protocol::uses_sasl},
    // Without these, OAUTHBEARER accepts unsigned tokens, or tokens that are meant for another service.
    {"sasl.server.callback.handler.class", Demand::any_value, protocol::uses_sasl},
    {"sasl.oauthbearer.jwks.endpoint.url", Demand::any_value, protocol::uses_sasl},
    {"sasl.oauthbearer.expected.audience", Demand::any_value, protocol::uses_sasl},
    {"sasl.oauthbearer.expected.issuer", Demand::any_value, protocol::uses_sasl},
    {"connections.max.reauth.ms", Demand::any_value, protocol::uses_sasl},
};

constexpr std::string_view kMechanismPrefixes[] = {"", "plain.", "scram-sha-256.", "scram-sha-512.", "oauthbearer."};

// Keeps the letters and digits, in lower case, and gives synonyms one spelling.
std::string squashed(std::string_view text) {
  std::string letters = to_ascii_lower(text);
  std::erase_if(letters, [](char c) { return (c < 'a' || c > 'z') && (c < '0' || c > '9'); });
  boost::replace_all(letters, "tls", "ssl");
  boost::replace_all(letters, "authentication", "auth");
  return letters;
}

std::string_view without_start(std::string_view text, std::string_view start) {
  return text.starts_with(start) ? text.substr(start.size()) : text;
}

struct ProtectiveSpelling {
  std::string letters;
  const ProtectiveKey* rule = nullptr;
};

const std::vector<ProtectiveSpelling>& protective_spellings() {
  static const std::vector<ProtectiveSpelling> kSpellings = [] {
    std::vector<ProtectiveSpelling> spellings;
    for (const ProtectiveKey& rule : kProtectiveKeys) {
      spellings.push_back({squashed(rule.key), &rule});
      if (!rule.other_name.empty()) spellings.push_back({squashed(rule.other_name), &rule});
    }
    return spellings;
  }();
  return kSpellings;
}

// The limit is stricter than that of a hint, because many variables belong to other programs.
const ProtectiveKey* find_protective_key(std::string_view letters) {
  constexpr std::size_t kMaxWrongLetters = 3;
  constexpr std::size_t kLettersPerWrongLetter = 6;
  const ProtectiveKey* nearest = nullptr;
  std::size_t least = std::min(kMaxWrongLetters, letters.size() / kLettersPerWrongLetter) + 1;
  for (const auto& [known, rule] : protective_spellings()) {
    if (std::max(known.size(), letters.size()) - std::min(known.size(), letters.size()) >= least) continue;
    if (const std::size_t distance = edit_distance(letters, known); distance < least) {
      least = distance;
      nearest = rule;
    }
  }
  if (nearest == nullptr || least == 0) return nearest;
  const auto is_meant = [&](const BrokerKey& key) { return squashed(key.name) == letters; };
  return std::ranges::any_of(broker_keys(), is_meant) ? nullptr : nearest;
}

std::string_view given_text(const Config& config, const std::string& key) {
  const auto found = config.given.find(key);
  return found == config.given.end() ? std::string_view() : trim(found->second);
}

std::string_view text_for_listener(const Config& config, const ListenerAddress& listener, std::string_view key,
                                   std::string_view mechanism = "") {
  for (const std::string_view infix : {mechanism, std::string_view()}) {
    const std::string name = fmt::format("{}{}{}", listener_prefix(listener.name), infix, key);
    if (config.given.contains(name)) return given_text(config, name);
  }
  if (key == "ssl.client.auth" && listener.protocol == "SASL_SSL") return {};
  return given_text(config, std::string(key));
}

// Other programs write "true", "need" or "want" for these levels.
int client_certificate_level(std::string_view value) {
  const std::string word = squashed(value);
  if (word == "requested" || word == "want" || word == "optional") return 1;
  return word.starts_with("req") || word == "need" || word == "true" || word == "yes" ? 2 : 0;
}

bool is_same_value(std::string_view wanted, std::string_view present) {
  return squashed(wanted) == squashed(present) || (wanted.contains("${") && !present.empty());
}

bool satisfies(const ProtectiveKey& rule, std::string_view wanted, std::string_view present) {
  if (rule.demand == Demand::client_certificates) {
    return client_certificate_level(present) >= client_certificate_level(wanted);
  }
  if (rule.demand == Demand::denial) return squashed(wanted) != "false" || squashed(present) != "true";
  if (present.empty()) {
    const char* usual = find_broker_key(rule.key)->default_value;
    return usual != nullptr && wanted == usual;
  }
  return rule.demand != Demand::same_value || is_same_value(wanted, present);
}

bool is_read_by(const Config& config, const ListenerAddress& listener, const ProtectiveKey& rule) {
  if (!rule.applies_to(security_protocol_of(listener))) return false;
  return rule.demand != Demand::trust_store || connects_to_other_nodes(config) ||
         client_certificate_level(text_for_listener(config, listener, "ssl.client.auth")) > 0;
}

bool is_met_by_listener(const Config& config, const ListenerAddress& listener, const ProtectiveKey& rule,
                        std::string_view wanted) {
  if (!is_read_by(config, listener, rule)) return true;
  if (rule.demand == Demand::trust_store) {
    return !text_for_listener(config, listener, "ssl.truststore.location").empty() ||
           !text_for_listener(config, listener, "ssl.truststore.certificates").empty();
  }
  return std::ranges::any_of(kMechanismPrefixes, [&](std::string_view mechanism) {
    return satisfies(rule, wanted, text_for_listener(config, listener, rule.key, mechanism));
  });
}

bool has_listeners_for(const Config& config, std::string_view protocol_name) {
  const auto wanted = protocol::parse_security_protocol(to_ascii_upper(trim(protocol_name)));
  return !wanted || ((!protocol::uses_tls(*wanted) || has_listener_that(config, protocol::uses_tls)) &&
                     (!protocol::uses_sasl(*wanted) || has_listener_that(config, protocol::uses_sasl)));
}

// A protocol map often lists the four protocols under their own names, which asks for nothing.
bool has_mapped_protocol(const Config& config, std::string_view entry) {
  const std::size_t colon = entry.rfind(':');
  if (colon == std::string_view::npos) return true;
  const std::string name = to_ascii_upper(trim(entry.substr(0, colon)));
  const std::string wanted = to_ascii_upper(trim(entry.substr(colon + 1)));
  if (name == wanted || wanted == "PLAINTEXT") return true;
  const auto listener = std::ranges::find(config.listeners, name, &ListenerAddress::name);
  if (listener != config.listeners.end()) return listener->protocol == wanted;
  return name == config.controller_listener.name || has_listeners_for(config, wanted);
}

bool is_met_by_broker(const Config& config, const ProtectiveKey& rule, std::string_view wanted) {
  const std::string_view present = given_text(config, std::string(rule.key));
  if (wanted == present) return true;
  if (rule.demand == Demand::secured_listeners) {
    return std::ranges::all_of(split_list(wanted), [&](std::string_view address) {
      const std::string_view name = address.substr(0, address.find(':'));
      return name == config.controller_listener.name || has_listeners_for(config, name);
    });
  }
  if (rule.demand == Demand::secured_protocols) {
    return std::ranges::all_of(split_list(wanted),
                               [&](std::string_view entry) { return has_mapped_protocol(config, entry); });
  }
  if (satisfies(rule, wanted, present)) return true;
  if (rule.applies_to == nullptr) return false;
  // Clients have most of these keys too, and their variables must not stop a plaintext broker.
  if (!has_listener_that(config, rule.applies_to)) {
    return rule.demand != Demand::client_certificates || !squashed(wanted).starts_with("req");
  }
  return std::ranges::all_of(config.listeners, [&](const ListenerAddress& listener) {
    return is_met_by_listener(config, listener, rule, wanted);
  });
}

// One wrong letter, or two that are swapped. INTERNAL and EXTERNAL must stay apart.
bool is_misspelled_listener_name(std::string_view written, std::string_view name) {
  constexpr std::size_t kMinLength = 4;
  if (name.size() < kMinLength) return false;
  return edit_distance(written, name) <= (std::ranges::is_permutation(written, name) ? 2U : 1U);
}

// `start` is a squashed name without the mechanism and the key. Bitnami writes TLS_NAME_CLIENT_AUTH.
const ListenerAddress* find_named_listener(const Config& config, std::string_view start) {
  const ListenerAddress* misspelled = nullptr;
  for (const std::string_view prefix : {"listenername", "listenersname", "listeners", "listener", "", "ssl"}) {
    if (!start.starts_with(prefix)) continue;
    const std::string_view written = start.substr(prefix.size());
    for (const ListenerAddress& listener : config.listeners) {
      const std::string name = squashed(listener.name);
      if (written == name) return &listener;
      if (prefix.starts_with("listener") && is_misspelled_listener_name(written, name)) misspelled = &listener;
    }
    if (written == squashed(config.controller_listener.name)) return &config.controller_listener;
  }
  return misspelled;
}

struct ListenerRequest {
  const ListenerAddress* listener = nullptr;
  std::string_view mechanism;  // one of kMechanismPrefixes
  const ProtectiveKey* rule = nullptr;
};

// A demand for certificates on a listener that does not exist was probably meant for one that lets everyone in.
std::optional<ListenerRequest> guess_listener_request(const Config& config, std::string_view letters) {
  if (!letters.ends_with("clientauth") || !(letters.starts_with("listener") || letters.starts_with("ssl"))) return {};
  const ProtectiveKey* rule = find_protective_key("sslclientauth");
  const auto open = std::ranges::find_if(config.listeners, [&](const ListenerAddress& listener) {
    return listener.protocol == "SSL" && client_certificate_level(text_for_listener(config, listener, rule->key)) == 0;
  });
  if (open == config.listeners.end()) return {};
  return ListenerRequest{&*open, "", rule};
}

std::optional<ListenerRequest> find_listener_request(const Config& config, std::string_view letters) {
  for (const auto& [known, rule] : protective_spellings()) {
    if (rule->applies_to == nullptr || !letters.ends_with(known)) continue;
    const std::string_view start = letters.substr(0, letters.size() - known.size());
    for (const std::string_view mechanism : kMechanismPrefixes) {
      const std::string end = squashed(mechanism);
      if (!start.ends_with(end)) continue;
      const ListenerAddress* listener = find_named_listener(config, start.substr(0, start.size() - end.size()));
      if (listener != nullptr) return ListenerRequest{listener, rule->key.starts_with("ssl.") ? "" : mechanism, rule};
    }
  }
  return guess_listener_request(config, letters);
}

}  // namespace

std::optional<std::string> find_unmet_protection(const Config& config, std::string_view name, std::string_view value) {
  const std::string_view wanted = java_trimmed(value);
  if (wanted.empty()) return std::nullopt;
  const std::string all_letters = squashed(name);
  const std::string_view letters = without_start(without_start(all_letters, "kafka"), "cfg");
  if (const ProtectiveKey* rule = find_protective_key(letters)) {
    if (is_met_by_broker(config, *rule, wanted)) return std::nullopt;
    return std::string(rule->key);
  }
  const std::optional<ListenerRequest> request = find_listener_request(config, letters);
  if (!request) return std::nullopt;
  const auto& [listener, mechanism, rule] = *request;
  const bool is_idle = listener == &config.controller_listener && !connects_to_other_nodes(config);
  if (is_idle || !is_read_by(config, *listener, *rule)) return std::nullopt;
  // Another value that the listener inherits from the broker is not what a setting for this listener asks for.
  const std::string_view present = text_for_listener(config, *listener, rule->key, mechanism);
  const bool is_level = rule->demand == Demand::client_certificates;
  if (is_level ? satisfies(*rule, wanted, present) : is_same_value(wanted, present)) return std::nullopt;
  return fmt::format("{}{}{}", listener_prefix(listener->name), mechanism, rule->key);
}

bool has_listener_that(const Config& config, bool (*test)(protocol::SecurityProtocol)) {
  return std::ranges::any_of(config.listeners, test, security_protocol_of);
}

std::string variable_of_key(std::string_view key) {
  std::string name = to_ascii_upper(key);
  boost::replace_all(name, "_", "__");
  boost::replace_all(name, "-", "___");
  std::ranges::replace(name, '.', '_');
  return "KAFKA_" + name;
}

}  // namespace cordwood::broker::configs
