#include "broker/security/tls_alteration.h"

#include <algorithm>
#include <string>

#include "broker/configs/cluster_settings.h"
#include "broker/configs/listeners.h"
#include "broker/security/tls/listener_tls.h"

namespace cordwood::broker {

bool alters_tls_settings(const Config& config, const configs::ResourceChange& resource) {
  if (resource.type != static_cast<std::int8_t>(metadata::ResourceType::broker) || resource.name.empty()) return false;
  return std::ranges::any_of(config.listeners, protocol::uses_tls, configs::security_protocol_of) ||
         (configs::connects_to_other_nodes(config) &&
          uses_tls(configs::security_protocol_of(config.controller_listener)));
}

metadata::Refusal validate_tls_alteration(const Config& config, const ListenerTls& tls, const metadata::Image& image,
                                          const std::vector<metadata::ConfigRecord>& records) {
  const metadata::ConfigResource all{metadata::ResourceType::broker, ""};
  const metadata::ConfigResource own{metadata::ResourceType::broker, std::to_string(config.node_id.value)};
  metadata::Image proposed;
  proposed.configs = {{all, image.config(all)}, {own, image.config(own)}};
  for (const metadata::ConfigRecord& record : records) {
    if (record.value) {
      proposed.configs[own][record.name] = *record.value;
    } else {
      proposed.configs[own].erase(record.name);
    }
  }
  const Result<void> valid = tls.validate(proposed);
  return valid ? metadata::Refusal{} : metadata::invalid_request(valid.error().message());
}

}  // namespace cordwood::broker
