// The metrics of replica states, repairs and scrubbing. A single node has the same families as a cluster member.
#pragma once

#include "base/metrics/text_writer.h"
#include "broker/view.h"

namespace cordwood::node {

// A family with a series for each partition has at most kMostSeries.
void write_integrity_metrics(metrics::TextWriter& text, const broker::View& view);

}  // namespace cordwood::node
