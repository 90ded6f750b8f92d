#include "broker/configs/placeholders.h"

#include <fmt/format.h>

#include "broker/configs/broker_configs.h"
#include "broker/configs/security/security_settings.h"
#include "broker/configs/tiering/plugin_settings.h"

namespace cordwood::broker::configs {

bool has_placeholder(const std::map<std::string, std::string>& given, std::string_view value) {
  return !find_placeholders(given, value).empty();
}

Result<void> reject_placeholders(const std::map<std::string, std::string>& given) {
  if (!given.contains("config.providers")) return {};
  for (const auto& [name, value] : given) {
    const BrokerKey* key = find_prefixed_key(name);
    const bool is_used = key != nullptr ? key->effect != Effect::ignored : is_used_plugin_key(given, name);
    if (!is_used || !has_placeholder(given, value)) continue;
    if (key != nullptr && needs_secured_listener(*key) && !has_secured_listener(given)) continue;
    return Error{Errc::unsupported,
                 fmt::format("{}={}: this function does not resolve placeholders; write the value itself, or call "
                             "resolve_placeholders() and Config::from_settings()",
                             name, key == nullptr || key->type == ConfigType::password ? "[hidden]" : value)};
  }
  return {};
}

}  // namespace cordwood::broker::configs
