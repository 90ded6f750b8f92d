#include "broker/configs/log/unclean_elections.h"

#include <optional>

#include "base/text/strings.h"
#include "broker/configs/broker_configs.h"

namespace cordwood::broker::configs {

bool allows_unclean_elections(const Config& config, const metadata::Image& image, const std::string& topic) {
  const std::string key = "unclean.leader.election.enable";
  const metadata::ConfigValues& overrides = image.config({metadata::ResourceType::topic, topic});
  if (const auto own = overrides.find(key); own != overrides.end()) {
    return equals_ignoring_case(java_trimmed(own->second), "true");
  }
  const std::optional<ConfigValue> value = effective_broker_value(config, image, key);
  return value && value->integer != 0;
}

}  // namespace cordwood::broker::configs
