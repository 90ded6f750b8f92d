// The parts of a broker that consumer, share and streams groups use.
//
// All shards share one Environment of each type, which must outlive them. create() registers the metrics of its type of
// group, so call it once per broker. Thread safety: everything that an Environment refers to is safe for all threads.
#pragma once

#include <functional>
#include <memory>

#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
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

namespace cordwood::broker::groups::consumer {

class RegexResolver;

struct Environment {
  static Environment create(const ServiceEnvironment& env);
  // For released programs (compat/).
  static Environment of(Broker& broker);

  const Config& config;
  const Clock& clock;
  Random& random;
  Logger& logger;
  std::function<std::shared_ptr<const metadata::Image>()> image;  // the current one
  std::shared_ptr<RegexResolver> regex_resolver;
  metrics::Counter& rebalances;
};

}  // namespace cordwood::broker::groups::consumer

namespace cordwood::broker::groups::share {

struct Environment {
  static Environment create(const ServiceEnvironment& env, const ClusterRole& role, share_state::Persister& persister);
  // For released programs (compat/).
  static Environment of(Broker& broker);

  const Config& config;
  const Clock& clock;
  Logger& logger;
  std::function<std::shared_ptr<const metadata::Image>()> image;
  std::function<share_state::Persister&()> persister;
  metrics::Counter& rebalances;
  bool is_cluster_member = false;  // ClusterRole::can_fail_over()
};

}  // namespace cordwood::broker::groups::share

namespace cordwood::broker::groups::streams {

struct Environment {
  static Environment create(const ServiceEnvironment& env);
  // For released programs (compat/).
  static Environment of(Broker& broker);

  const Config& config;
  const Clock& clock;
  Logger& logger;
  std::function<std::shared_ptr<const metadata::Image>()> image;
  metrics::Counter& rebalances;
};

}  // namespace cordwood::broker::groups::streams
