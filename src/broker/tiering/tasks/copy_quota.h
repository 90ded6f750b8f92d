// Limits how fast one broker uploads (KIP-956). As in Kafka, a segment is charged in full before its upload.
//
// Thread safety: none.
#pragma once

#include <cstdint>

#include "base/types.h"
#include "broker/config.h"
#include "broker/security/quotas/rates.h"

namespace cordwood::broker::tiering {

class CopyQuota {
 public:
  explicit CopyQuota(const RemoteLogConfig& settings)
      : windows_{settings.manager_copy_quota_window_num,
                 {std::int64_t{1000} * settings.manager_copy_quota_window_size_seconds}},
        bytes_per_second_(settings.manager_copy_max_bytes_per_second) {}

  void set_limit(std::int64_t bytes_per_second) { bytes_per_second_ = bytes_per_second; }

  // Charges `size` and returns zero, or returns how long the broker is still over its quota.
  DurationMs try_charge(ByteCount size, MonotonicNs now) {
    const DurationMs pause = rate_.pause(windows_, static_cast<double>(bytes_per_second_), now);
    if (pause <= DurationMs{0}) rate_.record(windows_, static_cast<double>(size.value), now);
    return pause;
  }

 private:
  const QuotaWindows windows_;
  std::int64_t bytes_per_second_;
  SampledRate rate_;
};

}  // namespace cordwood::broker::tiering
