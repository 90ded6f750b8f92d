// Counts throttled requests by the quota that they exceeded. Clients choose their names, so no label holds one.
//
// Thread safety: safe for all threads.
#pragma once

#include "base/metrics/registry.h"
#include "broker/security/quotas/quota_names.h"

namespace cordwood::broker {

class QuotaMetrics {
 public:
  explicit QuotaMetrics(metrics::Registry& registry)
      : violations_(registry.add_counter({"cordwood_quota_throttled_requests_total",
                                          "Requests that exceeded a quota of their user or client id.",
                                          {{"quota", {kClientQuotaKeys.begin(), kClientQuotaKeys.end()}}}})) {}

  void count_violation(QuotaType type) { violations_.add(index_of(type)); }

 private:
  metrics::Counter& violations_;
};

}  // namespace cordwood::broker
