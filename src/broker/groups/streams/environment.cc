#include "broker/groups/streams/environment.h"

#include "base/metrics/registry.h"
#include "broker/common/service_environment.h"

namespace cordwood::broker::groups::streams {

Environment Environment::of(const ServiceEnvironment& env) {
  return {env.config, env.clock, env.logger, [&env] { return env.image(); },
          env.metrics.add_counter({"cordwood_streams_group_rebalances_total",
                                   "Number of times that a streams group's epoch was increased.",
                                   {}})};
}

}  // namespace cordwood::broker::groups::streams
