// Checks the security settings that reach a broker outside its properties: JVM options, and stored SASL settings.
#pragma once

#include "base/log.h"
#include "base/result.h"
#include "broker/config.h"
#include "broker/metadata/image.h"

namespace cordwood::broker {

// Fails if a JVM option, such as -Dssl.client.auth=required, has the name of a setting that turns protection on and the
// setting does not agree. No broker reads settings from such options.
Result<void> reject_settings_in_java_options(const Config& config);

// Returns the dynamic settings in `image` that the broker's SASL listeners read at a start.
metadata::ConfigValues stored_sasl_settings(const Config& config, const metadata::Image& image);

// Logs a warning for each of `stored` that differs from the static settings.
void warn_about_stored_sasl_settings(const Config& config, const metadata::ConfigValues& stored, Logger& logger);

}  // namespace cordwood::broker
