// The security settings in force on one listener.
//
// A dynamic value of this broker takes precedence over a cluster-wide one, and that over server.properties. After that,
// a key with the prefix "listener.name.<name in lower case>." takes precedence over the same key without it. Kafka's
// defaults are not filled in. The -D options of the JVM's variables count as static settings.
//
// Thread safety: pure functions.
#pragma once

#include <string>
#include <string_view>

#include "security/settings.h"

namespace cordwood::broker {

struct Config;
namespace metadata {
struct Image;
}

// Returns "listener.name.<name in lower case>.".
std::string listener_prefix(std::string_view listener_name);

// Adds the -D options of Config::java_options and Config::java_variables.
void add_java_options(const Config& config, security::Settings& settings);

// Returns the settings of the whole broker. Keys with a listener prefix keep it. A null `image` gives only the static
// settings.
security::Settings broker_settings(const Config& config, const metadata::Image* image);

// Returns broker_settings() with the listener's prefix applied. For the keys of one SASL mechanism, go on with
// with_prefix("plain.").
//
// On a SASL_SSL listener, ssl.client.auth is only present if it was set with the prefix, as in Kafka (KIP-684).
security::Settings listener_settings(const Config& config, const metadata::Image* image,
                                     std::string_view listener_name);

}  // namespace cordwood::broker
