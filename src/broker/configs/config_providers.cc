#include "broker/configs/config_providers.h"

#include <fmt/format.h>

#include <cstdlib>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "broker/configs/broker_configs.h"
#include "broker/configs/security/security_settings.h"
#include "broker/configs/tiering/plugin_settings.h"

namespace cordwood::broker::configs {
namespace {

Result<Setting> resolve_setting(const Setting& setting, security::ConfigProviders& providers) {
  Setting resolved{setting.key, {}, setting.origin, {}};
  std::size_t copied = 0;
  for (const security::Placeholder& placeholder : providers.placeholders_in(setting.value)) {
    Result<std::string> text = providers.text_of(placeholder);
    if (!text) {
      return Error{Errc::invalid, fmt::format("cannot resolve {} in {}{}: {}", placeholder.text, setting.key,
                                              setting.origin.empty() ? "" : fmt::format(" ({})", setting.origin),
                                              text.error().message())};
    }
    resolved.value += setting.value.substr(copied, placeholder.position - copied) + *text;
    copied = placeholder.position + placeholder.text.size();
    resolved.substitutions.push_back({std::string(placeholder.text), *std::move(text)});
  }
  resolved.value += setting.value.substr(copied);
  return resolved;
}

}  // namespace

std::optional<std::string> process_variable(std::string_view name) {
  const char* value = std::getenv(std::string(name).c_str());
  if (value == nullptr) return std::nullopt;
  return value;
}

Result<void> resolve_placeholders(std::vector<Setting>& settings, const ProviderSources& sources) {
  std::map<std::string, std::string> given;
  for (const Setting& setting : settings) given[setting.key] = setting.value;
  security::ConfigProviders providers(given, sources);
  std::set<std::string> seen;
  std::optional<Error> security_error;
  for (auto setting = settings.rbegin(); setting != settings.rend(); ++setting) {
    if (!seen.insert(setting->key).second || setting->key.starts_with("config.providers")) continue;
    Result<Setting> resolved = resolve_setting(*setting, providers);
    const BrokerKey* key = find_prefixed_key(setting->key);
    if (resolved) {
      *setting = *std::move(resolved);
    } else if (is_used_plugin_key(given, setting->key)) {
      return resolved.error();
    } else if (key != nullptr && key->effect != Effect::ignored) {
      if (!needs_secured_listener(*key)) return resolved.error();
      security_error = resolved.error();
    }
  }
  if (!security_error) return {};
  for (const Setting& setting : settings) given[setting.key] = setting.value;
  if (has_secured_listener(given)) return *security_error;
  return {};
}

}  // namespace cordwood::broker::configs
