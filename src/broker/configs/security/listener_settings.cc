#include "broker/configs/security/listener_settings.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text/strings.h"
#include "broker/config.h"
#include "broker/configs/security/security_settings.h"
#include "broker/metadata/image.h"
#include "security/java_options.h"
#include "security/oauth/oauth_settings.h"
#include "security/sasl/jaas_lookup.h"

namespace cordwood::broker {
namespace {

constexpr const char* kOwnJaasFileKey = "cordwood.sasl.jaas.file";

constexpr std::string_view kJwksUrlSetting = "sasl.oauthbearer.jwks.endpoint.url";

// Without a list of allowed URLs, the operator's own are the only ones that a client may make the broker read.
void allow_only_static_urls(const Config& config, security::Settings& settings) {
  if (settings.find(security::oauth::kAllowedUrlsKey)) return;
  std::string urls;
  for (const auto& [key, value] : config.given) {
    if (key.ends_with(kJwksUrlSetting)) urls += value + ",";
  }
  settings.set(std::string(security::oauth::kAllowedUrlsKey), urls, "not set, so only static URLs are allowed");
}

// AlterConfigs stores any unknown key, but a client must not be able to choose the JAAS file or the allowed URLs.
void add_dynamic_settings(const Config& config, const metadata::Image& image, const std::string& broker,
                          security::Settings& settings) {
  for (const auto& [name, value] : image.config({metadata::ResourceType::broker, broker})) {
    const configs::BrokerKey* key = configs::find_prefixed_key(name);
    if (key == nullptr || key->type == configs::ConfigType::unknown) continue;
    if (key->name == name && key->scope == configs::Scope::read_only) continue;
    if (key->name == kJwksUrlSetting) allow_only_static_urls(config, settings);
    settings.set(name, value,
                 broker.empty() ? "dynamic setting of all brokers" : "dynamic setting of broker " + broker);
  }
}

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

void add_java_options(const Config& config, security::Settings& settings) {
  security::JavaVariables variables = config.java_variables;
  if (!config.java_options.empty()) variables["KAFKA_OPTS"] = config.java_options;
  security::add_java_variables(settings, variables);
}

security::Settings broker_settings(const Config& config, const metadata::Image* image) {
  security::Settings settings;
  for (const auto& [key, value] : config.given) {
    const auto origin = config.origins.find(key);
    settings.set(key, value, origin == config.origins.end() ? std::string() : origin->second);
  }
  if (const auto file = config.given.find(kOwnJaasFileKey); file != config.given.end()) {
    settings.set(std::string(security::kJaasFileKey), file->second, "from " + settings.describe(kOwnJaasFileKey));
  }
  add_java_options(config, settings);
  if (image == nullptr) return settings;
  add_dynamic_settings(config, *image, "", settings);
  add_dynamic_settings(config, *image, std::to_string(config.node_id.value), settings);
  return settings;
}

security::Settings listener_settings(const Config& config, const metadata::Image* image,
                                     std::string_view listener_name) {
  security::Settings settings = broker_settings(config, image);
  if (is_sasl_ssl_listener(config, listener_name)) settings.erase("ssl.client.auth");
  return settings.with_prefix(listener_prefix(listener_name));
}

}  // namespace cordwood::broker
