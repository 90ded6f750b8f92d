#include "broker/groups/streams/environment.h"

#include "base/metrics/registry.h"
#include "broker/broker.h"

namespace cordwood::broker::groups::streams {

Environment Environment::of(Broker& broker) {
  return {broker.config(), broker.clock(), broker.logger(), [&broker] { return broker.image(); },
          broker.metrics_registry().add_counter({"cordwood_streams_group_rebalances_total",
                                                 "Number of times that a streams group's epoch was increased.",
                                                 {}})};
}

}  // namespace cordwood::broker::groups::streams
