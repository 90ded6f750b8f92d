#include "broker/common/advertised_address.h"

#include "broker/configs/cluster_settings.h"

namespace cordwood::broker {

std::pair<std::string, std::int32_t> advertised_address(const Config& config, const protocol::Peer& peer) {
  if (config.advertised_listeners) {
    for (const ListenerAddress& listener : *config.advertised_listeners) {
      if (listener.name != peer.listener_name) continue;
      return {configs::is_wildcard_host(listener.host) ? peer.local_host : listener.host, listener.port};
    }
  }
  // As in Kafka, a listener's host is advertised as it is written.
  for (const ListenerAddress& listener : config.listeners) {
    if (listener.name == peer.listener_name && !configs::is_wildcard_host(listener.host)) {
      return {listener.host, peer.local_port};
    }
  }
  // The client has reached the broker at this address, so it can do so again.
  return {peer.local_host, peer.local_port};
}

}  // namespace cordwood::broker
