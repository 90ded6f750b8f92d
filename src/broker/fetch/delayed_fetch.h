// Takes a fetch from its plan to its response, waiting for records or for the disk where it has to.
#pragma once

#include "broker/exchange.h"
#include "broker/fetch/dependencies.h"
#include "broker/fetch/memory.h"
#include "broker/fetch/reading.h"
#include "broker/replication/fetch_session.h"

namespace cordwood::broker {

// Responds when min_bytes are available, when a partition makes the response due (FetchReading::is_due()), or after
// max_wait_ms. Call it on the event loop of the exchange, with a plan that has no error. `memory` is from
// pools.reserve_for_reading().
void run_fetch(const FetchDependencies& deps, FetchMemory& pools, Exchange exchange, FetchPlan plan, FetchParams params,
               MemoryReservation memory);

}  // namespace cordwood::broker
