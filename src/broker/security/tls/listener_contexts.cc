#include "broker/security/tls/listener_contexts.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "base/clock.h"
#include "base/log.h"
#include "base/text/log_escape.h"
#include "broker/configs/cluster_settings.h"
#include "broker/configs/security/dynamic_placeholders.h"
#include "broker/configs/security/listener_settings.h"
#include "broker/security/tls/reload_checks.h"
#include "security/tls/stores/store_loader.h"

namespace cordwood::broker {
namespace {

using security::TlsContext;

// Returns the settings whose key, without the listener's prefix, starts with "ssl." and passes `keeps`.
BrokerConfigs select_tls_configs(const BrokerConfigs& configs, const TlsListener& listener,
                                 bool (*keeps)(std::string_view key)) {
  const std::string prefix = listener_prefix(listener.name);
  BrokerConfigs selected;
  for (const auto& [resource, values] : configs) {
    for (const auto& [key, value] : values) {
      const std::string_view bare = std::string_view(key).substr(key.starts_with(prefix) ? prefix.size() : 0);
      if (bare.starts_with("ssl.") && keeps(bare)) selected[resource][key] = value;
    }
  }
  return selected;
}

Result<void> check_inter_broker(const TlsListener& listener, const ListenerContexts& connecting,
                                const ListenerContexts& accepting) {
  const Result<void> outcome = TlsContext::try_handshake(*connecting.client, *accepting.server);
  if (outcome) return {};
  return Error{Errc::invalid, fmt::format("brokers could not connect to each other through the inter-broker "
                                          "listener {} with these TLS settings: {}",
                                          listener.name, outcome.error().what)};
}

}  // namespace

std::vector<TlsListener> tls_listeners_of(const Config& config) {
  std::vector<TlsListener> listeners;
  const auto add = [&](const ListenerAddress& address, bool is_served, bool is_inter_broker) {
    if (address.protocol != "SSL" && address.protocol != "SASL_SSL") return;
    // A listener may have two addresses, one for IPv4 and one for IPv6.
    if (std::ranges::count(listeners, address.name, &TlsListener::name) > 0) return;
    listeners.push_back({address.name, address.protocol == "SASL_SSL", is_served, is_inter_broker});
  };
  for (const ListenerAddress& address : config.listeners) {
    add(address, true, address.name == config.inter_broker_listener_name);
  }
  if (configs::connects_to_other_nodes(config)) add(config.controller_listener, false, false);
  return listeners;
}

BrokerConfigs broker_configs_of(const Config& config, const metadata::Image& image) {
  const metadata::ConfigResource own{metadata::ResourceType::broker, std::to_string(config.node_id.value)};
  const metadata::ConfigResource all{metadata::ResourceType::broker, ""};
  return {{own, image.config(own)}, {all, image.config(all)}};
}

BrokerConfigs tls_configs_of(const BrokerConfigs& configs, const TlsListener& listener) {
  return select_tls_configs(configs, listener, [](std::string_view) { return true; });
}

security::Settings ListenerContextBuilder::settings_of(const TlsListener& listener,
                                                       const BrokerConfigs& configs) const {
  metadata::Image image;
  image.configs = configs;
  security::Settings settings = listener_settings(config_, &image, listener.name);
  // There the principal comes from SASL, so a certificate need not match a rule.
  if (listener.uses_sasl) settings.erase("ssl.principal.mapping.rules");
  return settings;
}

Result<ListenerContexts> ListenerContextBuilder::build(const TlsListener& listener, const BrokerConfigs& configs,
                                                       Logger& logger) const {
  const security::Settings settings = settings_of(listener, configs);
  const security::Environment environment{fs_, clock_, logger};
  ListenerContexts contexts{tls_configs_of(configs, listener), nullptr, nullptr};
  for (const auto& [resource, values] : contexts.configs) {
    for (const auto& [key, value] : values) TRY(broker::configs::reject_dynamic_placeholder(key, value));
  }
  if (!listener.is_served) {
    contexts.client = TRY(TlsContext::for_client(settings, environment));
    return contexts;
  }
  contexts.server = TRY(TlsContext::for_server(settings, environment));
  // A single node never connects to itself, so it does not pay for reading the system's CA bundle.
  if (listener.is_inter_broker &&
      (configs::connects_to_other_nodes(config_) || contexts.certificates().has_trust_store)) {
    contexts.client = TRY(contexts.server->as_client(settings, environment));
  }
  return contexts;
}

Result<ListenerContexts> ListenerContextBuilder::build_first(const TlsListener& listener, const BrokerConfigs& configs,
                                                             Logger& logger) const {
  ListenerContexts contexts = TRY(build(listener, configs, logger));
  if (listener.is_inter_broker && configs::connects_to_other_nodes(config_))
    TRY(check_inter_broker(listener, contexts, contexts));
  return contexts;
}

Result<ListenerContexts> ListenerContextBuilder::build_at_startup(const TlsListener& listener,
                                                                  const BrokerConfigs& configs, Logger& logger) const {
  Result<ListenerContexts> wanted = build_first(listener, configs, logger);
  if (tls_configs_of(configs, listener).empty()) return wanted;
  if (wanted) {
    for (const auto& [resource, values] : wanted->configs) {
      for (const auto& [key, value] : values)
        logger.info("listener {} uses the dynamic setting {}", listener.name, escape_for_log(key));
    }
    return wanted;
  }
  struct Fallback {
    std::string_view dropped;
    bool (*keeps)(std::string_view key);
  };
  static constexpr std::array<Fallback, 4> kFallbacks = {{
      {"key store", [](std::string_view key) { return !key.starts_with("ssl.key"); }},
      {"trust store", [](std::string_view key) { return !key.starts_with("ssl.trust"); }},
      {"key store and trust store",
       [](std::string_view key) { return !key.starts_with("ssl.key") && !key.starts_with("ssl.trust"); }},
      {"TLS settings", [](std::string_view key) { return key == "ssl.client.auth"; }},
  }};
  for (const Fallback& fallback : kFallbacks) {
    Result<ListenerContexts> contexts =
        build_first(listener, select_tls_configs(configs, listener, fallback.keeps), logger);
    // Neither a listener without a key nor one that trusts all public authorities replaces what was configured.
    if (!contexts || (listener.is_served && contexts->certificates().chains.empty())) continue;
    if (security::has_trust_store(settings_of(listener, configs)) && !contexts->certificates().has_trust_store)
      continue;
    logger.error("listener {} uses the {} of the static configuration, because its dynamic settings do not work: {}",
                 listener.name, fallback.dropped, wanted.error().what);
    return contexts;
  }
  return wanted;
}

Result<ListenerContexts> ListenerContextBuilder::build_replacement(const TlsListener& listener,
                                                                   const ListenerContexts& before,
                                                                   const BrokerConfigs& configs, Logger& logger) const {
  ListenerContexts after = TRY(build(listener, configs, logger));
  TRY(check_certificate_change(before.certificates(), after.certificates(), settings_of(listener, configs),
                               clock_.now()));
  if (!listener.is_inter_broker || !before.client || !after.client) return after;
  // The brokers of a cluster change one at a time, so old and new settings must work together. If the old ones have
  // stopped working, as after an expiry, only the new ones count.
  if (check_inter_broker(listener, before, before)) {
    TRY(check_inter_broker(listener, before, after));
    TRY(check_inter_broker(listener, after, before));
  } else if (configs::connects_to_other_nodes(config_)) {
    TRY(check_inter_broker(listener, after, after));
  }
  return after;
}

}  // namespace cordwood::broker
