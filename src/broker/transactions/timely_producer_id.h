// Gets a producer id for a request that must not wait for an unreachable controller.
#pragma once

#include <functional>
#include <optional>

#include "base/types.h"

namespace cordwood::broker {
class Broker;
class ClusterRole;
class ProducerIdAllocator;
struct ServiceEnvironment;
}  // namespace cordwood::broker

namespace cordwood::broker::transactions {

// Calls `done` once, before this returns or later on any thread. It gets nothing if the next block of ids cannot be
// allocated or exceeds ClusterRole::max_controller_wait(). Respond with COORDINATOR_LOAD_IN_PROGRESS in that case.
void allocate_producer_id_in_time(const ServiceEnvironment& env, const ClusterRole& role,
                                  ProducerIdAllocator& allocator, std::function<void(std::optional<ProducerId>)> done);

// For released programs (compat/).
void allocate_timely_producer_id(Broker& broker, std::function<void(std::optional<ProducerId>)> done);

}  // namespace cordwood::broker::transactions
