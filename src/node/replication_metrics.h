// The metrics of replication and of the cluster. A single node has the same families as a cluster member.
#pragma once

#include <cstdint>

#include "base/metrics/text_writer.h"
#include "base/types.h"
#include "broker/view.h"

namespace cordwood::node {

// The controller of a LocalCluster has no metrics of its own, so one of its brokers reports it as active.
enum class ControllerLocation : std::uint8_t { elsewhere, same_process };

// Only the first kMostSeries partitions by name have series of their own.
void write_replication_metrics(metrics::TextWriter& text, const broker::View& view, TimestampMs now);
void write_replication_metrics(metrics::TextWriter& text, const broker::View& view, TimestampMs now,
                               ControllerLocation controller);

}  // namespace cordwood::node
