// The metrics of the group and transaction coordinators that are computed for each scrape. The counters of rebalances
// and offset commits are in the broker's registry. docs/reference/monitoring.md lists them all.
//
// No label depends on a group id or a transactional id, so clients cannot create series.
#pragma once

#include "base/metrics/text_writer.h"
#include "base/types.h"
#include "broker/view.h"

namespace cordwood::node {

// May wait for an append that is under way, so an event loop must not call it.
void write_coordinator_metrics(metrics::TextWriter& text, const broker::View& view, TimestampMs now);

}  // namespace cordwood::node
