// The metrics of share sessions, share fetches and acknowledgements. docs/reference/monitoring.md describes them.
//
// Thread safety: safe for all threads.
#pragma once

#include "base/metrics/registry.h"

namespace cordwood::broker::share_fetch {

struct Metrics {
  explicit Metrics(metrics::Registry& registry);

  metrics::Gauge& sessions;
  metrics::Gauge& session_partitions;
  metrics::Counter& session_evictions;
  // These four count each topic of a request once.
  metrics::Counter& fetches;
  metrics::Counter& failed_fetches;
  metrics::Counter& acknowledgements;
  metrics::Counter& failed_acknowledgements;
  metrics::Counter& expired_fetches;
  metrics::Counter& acknowledged_records;  // the series is the AcknowledgeType minus 1; gaps are not counted
  metrics::Counter& lock_timeouts;
};

}  // namespace cordwood::broker::share_fetch
