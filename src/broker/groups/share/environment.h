// The parts of a broker that share groups use. All shards share one Environment, which must outlive them.
//
// Thread safety: everything that it refers to is safe for all threads.
#pragma once

#include <functional>
#include <memory>

#include "base/clock.h"
#include "base/log.h"
#include "broker/config.h"
#include "broker/metadata/image.h"

namespace cordwood::metrics {
class Counter;
}

namespace cordwood::broker {
class Broker;
class ClusterRole;
struct ServiceEnvironment;
namespace share_state {
class Persister;
}
}  // namespace cordwood::broker

namespace cordwood::broker::groups::share {

struct Environment {
  // Registers the metrics of share groups, so call it once per broker.
  static Environment of(const ServiceEnvironment& env, const ClusterRole& role, share_state::Persister& persister);
  // For released programs (compat/).
  static Environment of(Broker& broker);

  const Config& config;
  const Clock& clock;
  Logger& logger;
  std::function<std::shared_ptr<const metadata::Image>()> image;  // the current one
  std::function<share_state::Persister&()> persister;
  metrics::Counter& rebalances;
  bool is_cluster_member = false;  // ClusterRole::can_fail_over()
};

}  // namespace cordwood::broker::groups::share
