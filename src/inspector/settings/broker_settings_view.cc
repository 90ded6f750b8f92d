#include "inspector/settings/broker_settings_view.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/configs/broker_configs.h"
#include "broker/configs/hints/key_documentation.h"
#include "broker/configs/security/provided_values.h"
#include "inspector/sources/settings_text.h"

namespace cordwood::inspector {
namespace {

// A password may contain "/" or "#", so this does not try to find the end of the host. A query may hold an API key.
bool may_hold_url_credentials(std::string_view name, std::string_view value) {
  const std::size_t start = name.ends_with(".url") ? 0 : value.find("://");
  return value.find_first_of("@?", start) != std::string_view::npos;
}

std::optional<std::string> why_setting_is_withheld(const broker::Config& config,
                                                   const broker::configs::ConfigEntry& entry) {
  using broker::configs::ConfigSource;
  if (entry.source == ConfigSource::default_value) return std::nullopt;
  if (entry.type == broker::configs::ConfigType::password) return "It is a secret.";
  if (entry.sensitive) return "The type of this key is unknown, so the value may be a secret.";
  if (entry.source == ConfigSource::static_broker && broker::configs::has_provided_value(config, entry.name)) {
    return "It comes from a config provider.";
  }
  if (entry.value && may_hold_url_credentials(entry.name, *entry.value)) return "The URL may contain credentials.";
  return std::nullopt;
}

api::BrokerSetting broker_setting_row(const broker::Config& config, const broker::configs::ConfigEntry& entry) {
  using broker::configs::ConfigSource;
  api::BrokerSetting row;
  row.name = entry.name;
  row.withheld = why_setting_is_withheld(config, entry);
  if (!row.withheld) row.value = entry.value;
  row.source =
      entry.source == ConfigSource::static_broker ? startup_source(config, entry.name) : source_words(entry.source);
  row.is_default = entry.source == ConfigSource::default_value;
  if (const broker::configs::BrokerKey* key = broker::configs::find_broker_key_of_any_listener(entry.name)) {
    row.ignored = key->effect == broker::configs::Effect::ignored;
    constexpr auto kBrokerResource = static_cast<std::int8_t>(broker::metadata::ResourceType::broker);
    if (const auto text = broker::configs::documentation_of(kBrokerResource, key->name)) row.says = std::string(*text);
  }
  return row;
}

}  // namespace

api::BrokerSettings view_broker_settings(const broker::Config& config, const broker::metadata::Image& image) {
  api::BrokerSettings settings;
  for (const broker::configs::ConfigEntry& entry : broker::configs::describe_broker_configs(config, image)) {
    settings.rows.push_back(broker_setting_row(config, entry));
  }
  std::ranges::sort(settings.rows, {}, &api::BrokerSetting::name);
  return settings;
}

api::BrokerSettings view_stored_broker_settings(const broker::Config& config, const broker::metadata::Image& image) {
  api::BrokerSettings settings = view_broker_settings(config, image);
  std::erase_if(settings.rows, [](const api::BrokerSetting& row) { return row.is_default; });
  settings.limits =
      "A data directory stores only the dynamic settings. With --config FILE, `cordwood inspect` also lists that "
      "file's log settings.";
  return settings;
}

}  // namespace cordwood::inspector
