// The metrics of copying and deleting, summed over the partitions that this broker leads.
//
// Thread safety: safe for all threads.
#pragma once

#include <span>

#include "base/metrics/registry.h"
#include "broker/tiering/tiering_status.h"

namespace cordwood::broker::tiering {

struct TieringMetrics {
  explicit TieringMetrics(metrics::Registry& registry);

  void set_gauges(std::span<const TieringStatus> partitions) const;

  metrics::Counter& copy_requests;
  metrics::Counter& copy_errors;
  metrics::Counter& copy_bytes;
  metrics::Counter& delete_requests;
  metrics::Counter& delete_errors;
  metrics::Gauge& copy_lag_bytes;
  metrics::Gauge& copy_lag_segments;
  metrics::Gauge& copy_lag_seconds;
  metrics::Gauge& delete_lag_bytes;
  metrics::Gauge& delete_lag_segments;
  metrics::Gauge& remote_bytes;
  metrics::Gauge& remote_segments;
  metrics::Gauge& partitions_without_catalog;
};

}  // namespace cordwood::broker::tiering
