// Checks the security settings of a broker without opening a file. docs/contributing/internals/security.md has the
// rules.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "base/log.h"
#include "base/result.h"
#include "broker/config.h"
#include "broker/configs/broker_configs.h"

namespace cordwood::broker::configs {

// Returns the definition of the key that `name` sets, or null. `name` may have the prefix of a listener, and after that
// the prefix of a SASL mechanism: "listener.name.client.plain.sasl.jaas.config".
const BrokerKey* find_prefixed_key(std::string_view name);

// Whether this key is only read for listeners that use TLS or SASL.
bool needs_secured_listener(const BrokerKey& key);

// Whether Cordwood acts on this key if it has the prefix of a listener.
bool is_read_per_listener(const BrokerKey& key);

// Whether a listener in `given`, or the controller listener, uses TLS or SASL. True if the listeners are invalid.
bool has_secured_listener(const std::map<std::string, std::string>& given);

// Fails with Errc::unsupported if the setting names a principal builder, a quota callback or a security provider other
// than Kafka's own.
Result<void> check_plugin_class(std::string_view name, std::string_view value);

// Checks the keys that have a listener prefix, the SASL mechanisms and the plug-in classes. Call it after the listeners
// and the inter-broker listener have been read. Errors: unsupported for Kerberos and custom Java classes; invalid.
Result<void> check_security_settings(const Config& config, Logger& logger);

}  // namespace cordwood::broker::configs
