#include "inspector/cluster/peers.h"

#include "broker/config.h"
#include "broker/configs/topic_configs.h"

namespace cordwood::inspector {

bool Peers::look_at(NodeId id, const Look& look) const {
  if (own == nullptr || own->config().node_id != id) return cluster != nullptr && cluster->look_at(id, look);
  look(*own);
  return true;
}

void Peers::look_at_all(const Look& look) const {
  if (own != nullptr) look(*own);
  for (const node::LocalBroker& other : local_brokers()) {
    if (own == nullptr || own->config().node_id != other.id) cluster->look_at(other.id, look);
  }
}

std::vector<node::LocalBroker> Peers::local_brokers() const {
  return cluster == nullptr ? std::vector<node::LocalBroker>() : cluster->brokers();
}

std::int32_t Peers::min_insync_replicas(const broker::metadata::Image& image, const std::string& topic) const {
  if (config != nullptr) return broker::configs::make_log_config(*config, image, topic).min_insync_replicas;
  return broker::configs::make_log_config(broker::Config(), image, topic).min_insync_replicas;
}

}  // namespace cordwood::inspector
