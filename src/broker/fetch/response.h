// Turns the readings of a fetch into its response, and sends it.
#pragma once

#include <span>

#include "broker/exchange.h"
#include "broker/fetch/dependencies.h"
#include "broker/fetch/reading.h"
#include "broker/replication/fetch_session.h"

namespace cordwood::broker {

// `readings` is parallel to plan.partitions, and its ranges are moved into the response. This also updates the session,
// the metrics and the quotas. A consumer that exceeds a quota gets a response without topics, and fetches again.
void respond_to_fetch(const FetchDependencies& deps, Exchange& exchange, const FetchParams& params,
                      const FetchPlan& plan, std::span<FetchReading> readings);

}  // namespace cordwood::broker
