#include "broker/groups/environments.h"

#include "base/metrics/registry.h"
#include "broker/common/service_environment.h"
#include "broker/groups/consumer/regex_resolver.h"
#include "broker/role/cluster_role.h"

namespace cordwood::broker::groups {

consumer::Environment consumer::Environment::create(const ServiceEnvironment& env) {
  auto& counter = env.metrics.add_counter(
      {"cordwood_consumer_group_rebalances_total", "Number of times that a consumer group's epoch was increased.", {}});
  const auto resolver = std::make_shared<RegexResolver>(env.clock, env.timers, env.io_pool);
  return {env.config, env.clock, env.random, env.logger, [&env] { return env.image(); }, resolver, counter};
}

share::Environment share::Environment::create(const ServiceEnvironment& env, const ClusterRole& role,
                                              share_state::Persister& persister) {
  auto& counter = env.metrics.add_counter(
      {"cordwood_share_group_rebalances_total", "Number of times that a share group's epoch was increased.", {}});
  const auto current_image = [&env] { return env.image(); };
  const auto get_persister = [&persister]() -> share_state::Persister& { return persister; };
  return {env.config, env.clock, env.logger, current_image, get_persister, counter, role.can_fail_over()};
}

streams::Environment streams::Environment::create(const ServiceEnvironment& env) {
  auto& counter = env.metrics.add_counter(
      {"cordwood_streams_group_rebalances_total", "Number of times that a streams group's epoch was increased.", {}});
  return {env.config, env.clock, env.logger, [&env] { return env.image(); }, counter};
}

}  // namespace cordwood::broker::groups
