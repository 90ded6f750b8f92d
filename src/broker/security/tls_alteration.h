// Connects AlterConfigs and IncrementalAlterConfigs to the TLS contexts of the listeners.
#pragma once

#include "broker/configs/alter_configs.h"

namespace cordwood::broker {

class Broker;
class ListenerTls;

// Whether `resource` holds the settings of one broker, and this broker has a TLS listener. Any such alteration makes
// the broker read its key stores again.
bool alters_tls_settings(const Config& config, const configs::ResourceChange& resource);

// Tries the key stores that `records` would put into force. It reads files, so it must not run on an event loop.
metadata::Refusal validate_tls_alteration(const Config& config, const ListenerTls& tls, const metadata::Image& image,
                                          const std::vector<metadata::ConfigRecord>& records);

// For released programs (compat/).
bool concerns_tls(const Broker& broker, const configs::ResourceChange& resource);
metadata::Refusal check_tls_alteration(const Broker& broker, const metadata::Image& image,
                                       const std::vector<metadata::ConfigRecord>& records);

}  // namespace cordwood::broker
