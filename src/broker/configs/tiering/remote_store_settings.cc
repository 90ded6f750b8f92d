#include "broker/configs/tiering/remote_store_settings.h"

#include "broker/configs/security/listener_settings.h"

namespace cordwood::broker::configs {

Result<std::optional<remote_log::StoreSettings>> remote_store_settings(const Config& config) {
  return remote_log::parse_store_settings(broker_settings(config, nullptr), config.remote_log.environment);
}

void read_store_variables(Config& config,
                          const std::function<std::optional<std::string>(std::string_view name)>& variable) {
  if (config.remote_log.is_enabled) config.remote_log.environment = remote_log::find_aws_variables(variable);
}

}  // namespace cordwood::broker::configs
