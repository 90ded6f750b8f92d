// Stops the start if a variable or a file that the broker does not read would have protected it, or is part of a
// configuration for Bitnami's image.
#pragma once

#include "base/result.h"
#include "broker/config.h"
#include "server/command_line.h"
#include "server/settings/broker_settings.h"

namespace cordwood::server {

// `config` is the result of all the sources that the broker does read. A request that it already meets is no error.
// An error names the variable, or the file and line, and the right way to give the setting. It contains no value.
//
// Outside a container, most variables belong to other programs. Only KAFKA_* names count there, and only for a broker
// that has no properties file and is not ephemeral.
Result<void> check_unread_settings(const RunBroker& command, const SettingSources& sources,
                                   const broker::Config& config);

}  // namespace cordwood::server
