// The parts of a broker that consumer groups use. All shards share one Environment, which must outlive them.
//
// Thread safety: everything that it refers to is safe for all threads.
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
struct ServiceEnvironment;
}  // namespace cordwood::broker

namespace cordwood::broker::groups::consumer {

class RegexResolver;

struct Environment {
  // Registers the metrics of consumer groups, so call it once per broker.
  static Environment of(const ServiceEnvironment& env);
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
