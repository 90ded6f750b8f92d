#include "broker/security/listener_settings.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text/strings.h"
#include "broker/config.h"
#include "broker/metadata/image.h"

namespace cordwood::broker {
namespace {

bool is_sasl_ssl_listener(const Config& config, std::string_view name) {
  const auto matches = [&](const ListenerAddress& listener) {
    return listener.name == name && listener.protocol == "SASL_SSL";
  };
  return matches(config.controller_listener) || std::ranges::any_of(config.listeners, matches);
}

}  // namespace

std::string listener_prefix(std::string_view listener_name) {
  return fmt::format("listener.name.{}.", to_ascii_lower(listener_name));
}

security::Settings broker_settings(const Config& config, const metadata::Image* image) {
  security::Settings settings;
  for (const auto& [key, value] : config.given) {
    const auto origin = config.origins.find(key);
    settings.set(key, value, origin == config.origins.end() ? std::string() : origin->second);
  }
  if (image == nullptr) return settings;
  for (const auto& [key, value] : image->config({metadata::ResourceType::broker, ""})) {
    settings.set(key, value, "dynamic setting of all brokers");
  }
  const std::string id = std::to_string(config.node_id.value);
  for (const auto& [key, value] : image->config({metadata::ResourceType::broker, id})) {
    settings.set(key, value, "dynamic setting of broker " + id);
  }
  return settings;
}

security::Settings listener_settings(const Config& config, const metadata::Image* image,
                                     std::string_view listener_name) {
  security::Settings settings = broker_settings(config, image);
  if (is_sasl_ssl_listener(config, listener_name)) settings.erase("ssl.client.auth");
  return settings.with_prefix(listener_prefix(listener_name));
}

}  // namespace cordwood::broker
