// The basic things that every service of a broker needs. It holds no service: a constructor names each of those.
//
// The broker's instance outlives its services, which keep a reference to it.
// Thread safety: safe for all threads.
#pragma once

#include <memory>

#include "base/clock.h"
#include "base/executor.h"
#include "base/io_pool.h"
#include "base/log.h"
#include "base/metrics/registry.h"
#include "base/random.h"
#include "base/resources/memory_budget.h"
#include "broker/config.h"
#include "broker/metadata/metadata_source.h"

namespace cordwood::broker {

struct ServiceEnvironment {
  std::shared_ptr<const metadata::Image> image() const { return metadata_source.image(); }

  const Config& config;
  Clock& clock;
  Random& random;
  Logger& logger;
  const MemoryBudget& memory;
  metrics::Registry& metrics;
  Executor& timers;  // Its functions must not wait for a disk, or for a lock that is held across I/O.
  IoPool& io_pool;
  const metadata::MetadataSource& metadata_source;
};

}  // namespace cordwood::broker
