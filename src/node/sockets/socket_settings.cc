#include "node/sockets/socket_settings.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "broker/configs/broker_configs.h"
#include "security/transport/socket_buffers.h"

namespace cordwood::node {
namespace {

std::int64_t socket_setting(const broker::Config& config, const std::string& key) {
  const auto value = broker::configs::effective_broker_value(config, broker::metadata::Image(), key);
  return value ? value->integer : 0;
}

std::optional<ByteCount> fixed_buffer_size(const storage::LogEnvironment& environment, const broker::Config& config,
                                           const std::string& key, net::SocketBuffer buffer) {
  if (!config.given.contains(key)) return std::nullopt;
  const ByteCount wanted{socket_setting(config, key)};
  const auto limits = net::SocketBufferLimits::read(*environment.fs, buffer);
  const ByteCount granted = std::min(wanted, limits.max_requested);
  if (limits.exceeds_automatic(wanted) && granted < wanted) {
    environment.logger->warn("{}={} exceeds the kernel's limit of {} bytes; raise net.core.{}", key, wanted, granted,
                             buffer == net::SocketBuffer::send ? "wmem_max" : "rmem_max");
  }
  return limits.exceeds_automatic(granted) ? std::optional(granted) : std::nullopt;
}

}  // namespace

void apply_socket_settings(const storage::LogEnvironment& environment, const broker::Config& config,
                           std::span<net::ListenerOptions> listeners) {
  const auto send = fixed_buffer_size(environment, config, "socket.send.buffer.bytes", net::SocketBuffer::send);
  const auto receive =
      fixed_buffer_size(environment, config, "socket.receive.buffer.bytes", net::SocketBuffer::receive);
  const auto backlog = static_cast<int>(socket_setting(config, "socket.listen.backlog.size"));
  for (net::ListenerOptions& listener : listeners) {
    listener.send_buffer = send;
    listener.receive_buffer = receive;
    listener.backlog = std::max(listener.backlog, backlog);
  }
}

std::optional<ByteCount> replica_receive_buffer(const storage::LogEnvironment& environment,
                                                const broker::Config& config) {
  return fixed_buffer_size(environment, config, "replica.socket.receive.buffer.bytes", net::SocketBuffer::receive);
}

}  // namespace cordwood::node
