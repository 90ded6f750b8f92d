#include "datadir/remote/tiering_settings.h"

#include <string>
#include <string_view>
#include <vector>

#include "base/text/strings.h"
#include "broker/configs/config_providers.h"
#include "remote_log/settings/plugin_properties.h"
#include "security/java_options.h"

namespace cordwood::offline {
namespace {

// The other keys are left out, so that their placeholders need not be resolvable where the tool runs.
std::vector<broker::Setting> keep_store_settings(std::vector<broker::Setting> settings) {
  std::string plugin_prefix(remote_log::kDefaultPluginPrefix);
  for (const broker::Setting& setting : settings) {
    if (setting.key == remote_log::kPluginPrefixKey) plugin_prefix = java_trimmed(setting.value);
  }
  std::erase_if(settings, [&](const broker::Setting& setting) {
    return setting.key != remote_log::kRemoteStorageKey && !setting.key.starts_with("remote.log.") &&
           !setting.key.starts_with(plugin_prefix) && !setting.key.starts_with("config.providers");
  });
  return settings;
}

}  // namespace

bool enables_remote_storage(std::span<const broker::Setting> settings) {
  bool has_url = false;
  bool is_enabled = false;
  for (const broker::Setting& setting : settings) {
    if (setting.key == remote_log::kRemoteStorageKey) has_url = !java_trimmed(setting.value).empty();
    if (setting.key == remote_log::kSystemEnableKey) {
      is_enabled = to_ascii_lower(java_trimmed(setting.value)) != "false";
    }
  }
  return has_url || is_enabled;
}

Result<std::optional<remote_log::StoreSettings>> read_store_settings(const StoreProcess& process,
                                                                     const StoreChoice& choice) {
  std::vector<broker::Setting> settings;
  if (choice.config_file) {
    const ByteVector text = TRY(io::read_file(process.fs, *choice.config_file));
    settings = keep_store_settings(TRY(broker::read_settings(as_text(text), *choice.config_file)));
  }
  if (choice.url) settings.push_back({std::string(remote_log::kRemoteStorageKey), *choice.url, "--remote-storage"});
  TRY(broker::configs::resolve_placeholders(settings, {process.fs, process.variable}));
  security::Settings properties;
  for (const broker::Setting& setting : settings) properties.set(setting.key, setting.value, setting.origin);
  security::add_java_variables(properties,
                               security::find_java_variables(security::JavaProgram::broker, process.variable));
  return remote_log::parse_store_settings(properties, remote_log::find_aws_variables(process.variable));
}

}  // namespace cordwood::offline
