#include "broker/groups/share/environment.h"

#include "base/metrics/registry.h"
#include "broker/common/service_environment.h"
#include "broker/role/cluster_role.h"

namespace cordwood::broker::groups::share {

Environment Environment::of(const ServiceEnvironment& env, const ClusterRole& role, share_state::Persister& persister) {
  return {
      env.config,
      env.clock,
      env.logger,
      [&env] { return env.image(); },
      [&persister]() -> share_state::Persister& { return persister; },
      env.metrics.add_counter(
          {"cordwood_share_group_rebalances_total", "Number of times that a share group's epoch was increased.", {}}),
      role.can_fail_over()};
}

}  // namespace cordwood::broker::groups::share
