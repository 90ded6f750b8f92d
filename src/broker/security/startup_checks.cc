#include "broker/security/startup_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "base/text/log_escape.h"
#include "base/text/strings.h"
#include "broker/configs/listeners.h"
#include "broker/configs/security/listener_settings.h"
#include "broker/configs/security/security_settings.h"
#include "security/java_options.h"

namespace cordwood::broker {
namespace {

bool is_read_by_sasl_listener(const Config& config, const std::string& name) {
  const configs::BrokerKey* key = configs::find_prefixed_key(name);
  if (key == nullptr || key->effect == configs::Effect::ignored) return false;
  if (!configs::needs_secured_listener(*key) || key->name.starts_with("ssl.")) return false;
  return std::ranges::any_of(config.listeners, [&](const ListenerAddress& listener) {
    return uses_sasl(configs::security_protocol_of(listener)) &&
           (key->name == name ? key->scope != configs::Scope::read_only
                              : name.starts_with(listener_prefix(listener.name)));
  });
}

}  // namespace

Result<void> reject_settings_in_java_options(const Config& config) {
  security::Settings options;
  add_java_options(config, options);
  for (const std::string& option : options.starting_with(security::kJavaOptionPrefix).keys()) {
    const std::string name = option.substr(security::kJavaOptionPrefix.size());
    const configs::BrokerKey* key = configs::find_prefixed_key(name);
    if (key == nullptr || (key->name != "ssl.client.auth" && key->name != "authorizer.class.name")) continue;
    const std::string wanted = options.text(option);
    if (wanted.empty() || equals_ignoring_case(wanted, "none")) continue;
    const auto given = config.given.find(name);
    if (given != config.given.end() && equals_ignoring_case(java_trimmed(given->second), wanted)) continue;
    return options.error(option, fmt::format("a JVM option cannot set this, so the broker would lack the protection; "
                                             "set {} as a broker setting",
                                             escape_for_log(name)));
  }
  return {};
}

metadata::ConfigValues stored_sasl_settings(const Config& config, const metadata::Image& image) {
  metadata::ConfigValues stored;
  for (const std::string& broker : {std::string(), std::to_string(config.node_id.value)}) {
    for (const auto& [name, value] : image.config({metadata::ResourceType::broker, broker})) {
      if (is_read_by_sasl_listener(config, name)) stored[name] = value;
    }
  }
  return stored;
}

void warn_about_stored_sasl_settings(const Config& config, const metadata::ConfigValues& stored, Logger& logger) {
  for (const auto& [name, value] : stored) {
    if (const auto given = config.given.find(name); given != config.given.end() && given->second == value) continue;
    logger.warn(
        "the dynamic setting {} replaces the static one; to undo that, delete it with `cordwood configs "
        "--alter --broker {} --delete-config` and restart",
        escape_for_log(name), config.node_id);
  }
}

}  // namespace cordwood::broker
