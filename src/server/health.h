// `cordwood health`: checks that a broker responds to a Kafka request.
//
// It does not ask /ready, because the HTTP port may be turned off, and because clients depend on the Kafka port.
#pragma once

#include "command/command.h"

namespace cordwood::server {

const cli::Command& health_command();

}  // namespace cordwood::server
