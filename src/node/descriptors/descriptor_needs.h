// Counts the descriptors that brokers need for themselves: event loops, listeners, locks and connections to other
// nodes.
#pragma once

#include <cstdint>

#include "base/log.h"
#include "base/resources/descriptor_budget.h"
#include "base/resources/memory_budget.h"
#include "base/result.h"
#include "broker/config.h"

namespace cordwood::node {

// The event loops, listeners and directory locks of one broker. `memory` may be null.
std::int64_t fixed_descriptors(const broker::Config& config, const MemoryBudget* memory);

// What a cluster member opens to reach the controller and `peers` other brokers, if it works with all of them.
std::int64_t outgoing_descriptors(const broker::Config& config, std::int64_t peers);

enum class HttpPorts : bool { none, one_per_broker };

// Takes the needs of a local cluster and its controller out of `budget`. Fails with Errc::limit if the brokers could
// not replicate at all, and warns if they cannot all replicate from each other. Both name a sufficient limit.
Result<DescriptorBudget> budget_for_local_cluster(const DescriptorBudget& budget, const broker::Config& config,
                                                  const MemoryBudget* memory, HttpPorts http, Logger& logger);

}  // namespace cordwood::node
