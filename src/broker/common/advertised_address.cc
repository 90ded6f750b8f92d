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

std::optional<std::pair<std::string, std::int32_t>> address_for_client(const Config& config, const protocol::Peer& peer,
                                                                       const metadata::BrokerRegistration& broker) {
  if (broker.id == config.node_id) return advertised_address(config, peer);
  for (const metadata::Endpoint& endpoint : broker.endpoints) {
    if (endpoint.name == peer.listener_name) return std::pair(endpoint.host, std::int32_t{endpoint.port});
  }
  return std::nullopt;
}

std::optional<std::pair<std::string, std::int32_t>> live_address(const Config& config, const protocol::Peer& peer,
                                                                 const metadata::Image& image, NodeId node) {
  if (node == config.node_id) return advertised_address(config, peer);
  const auto registration = image.brokers.find(node);
  if (registration == image.brokers.end() || registration->second.fenced) return std::nullopt;
  return address_for_client(config, peer, registration->second);
}

}  // namespace cordwood::broker
