// The metrics of replication and of the cluster. A single node has the same families as a cluster member.
#pragma once

#include "base/metrics/text_writer.h"
#include "base/types.h"
#include "broker/view.h"

namespace cordwood::node {

// Only the first kMostSeries partitions by name have series of their own.
void write_replication_metrics(metrics::TextWriter& text, const broker::View& view, TimestampMs now);

}  // namespace cordwood::node
