// The readiness protocol of systemd, sd_notify(3): one datagram to the Unix socket that NOTIFY_SOCKET names.
#pragma once

#include <string_view>

#include "base/result.h"

namespace cordwood::server {

// Sends `state`, such as "READY=1". `socket_name` is an absolute path, or '@' followed by an abstract name.
// Waits at most a few seconds for a receiver whose queue is full. Errors: invalid, io.
Result<void> notify_service_manager(std::string_view socket_name, std::string_view state);

}  // namespace cordwood::server
