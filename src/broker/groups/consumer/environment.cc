#include "broker/groups/consumer/environment.h"

#include "base/metrics/registry.h"
#include "broker/common/service_environment.h"
#include "broker/groups/consumer/regex_resolver.h"

namespace cordwood::broker::groups::consumer {

Environment Environment::of(const ServiceEnvironment& env) {
  return {env.config,
          env.clock,
          env.random,
          env.logger,
          [&env] { return env.image(); },
          std::make_shared<RegexResolver>(env.clock, env.timers, env.io_pool),
          env.metrics.add_counter({"cordwood_consumer_group_rebalances_total",
                                   "Number of times that a consumer group's epoch was increased.",
                                   {}})};
}

}  // namespace cordwood::broker::groups::consumer
