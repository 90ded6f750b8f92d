// Turns Kafka's settings for socket buffers and the listen backlog into socket options.
//
// A setting applies only if it gives a socket more than it would have without the setting.
#pragma once

#include <optional>
#include <span>

#include "broker/config.h"
#include "net/listener.h"
#include "storage/log/partition_log.h"

namespace cordwood::node {

// Both functions log a warning if the kernel caps a large buffer.
void apply_socket_settings(const storage::LogEnvironment& environment, const broker::Config& config,
                           std::span<net::ListenerOptions> listeners);
std::optional<ByteCount> replica_receive_buffer(const storage::LogEnvironment& environment,
                                                const broker::Config& config);

}  // namespace cordwood::node
