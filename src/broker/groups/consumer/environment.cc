#include "broker/groups/consumer/environment.h"

#include "base/metrics/registry.h"
#include "broker/broker.h"
#include "broker/groups/consumer/regex_resolver.h"

namespace cordwood::broker::groups::consumer {

Environment Environment::of(Broker& broker) {
  return {broker.config(),
          broker.clock(),
          broker.random(),
          broker.logger(),
          [&broker] { return broker.image(); },
          std::make_shared<RegexResolver>(broker.clock(), broker.timers(), broker.io_pool()),
          broker.metrics_registry().add_counter({"cordwood_consumer_group_rebalances_total",
                                                 "Number of times that a consumer group's epoch was increased.",
                                                 {}})};
}

}  // namespace cordwood::broker::groups::consumer
