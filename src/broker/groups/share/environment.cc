#include "broker/groups/share/environment.h"

#include "base/metrics/registry.h"
#include "broker/broker.h"
#include "broker/share_state/coordinator.h"

namespace cordwood::broker::groups::share {

Environment Environment::of(Broker& broker) {
  return {
      broker.config(),
      broker.clock(),
      broker.logger(),
      [&broker] { return broker.image(); },
      [&broker]() -> share_state::Persister& { return broker.share_coordinator().persister(); },
      broker.metrics_registry().add_counter(
          {"cordwood_share_group_rebalances_total", "Number of times that a share group's epoch was increased.", {}}),
      broker.is_cluster_member()};
}

}  // namespace cordwood::broker::groups::share
