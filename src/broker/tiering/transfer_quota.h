// Limits how fast one broker uploads to the store, or reads from it (KIP-956).
//
// Thread safety: safe for all threads.
#pragma once

#include <cstdint>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/types.h"
#include "broker/security/quotas/rates.h"

namespace cordwood::broker::tiering {

class TransferQuota {
 public:
  // `clock` must outlive the quota. There is no limit until one is set.
  TransferQuota(const Clock& clock, std::int32_t window_num, std::int32_t window_size_seconds)
      : clock_(clock), windows_{window_num, {std::int64_t{1000} * window_size_seconds}} {}

  void set_limit(std::int64_t bytes_per_second) {
    const MutexLock lock(mu_);
    bytes_per_second_ = bytes_per_second;
  }

  // How long the broker is still over its quota, or zero.
  DurationMs pause() {
    const MutexLock lock(mu_);
    return rate_.pause(windows_, static_cast<double>(bytes_per_second_), clock_.monotonic());
  }

  void charge(ByteCount size) {
    const MutexLock lock(mu_);
    rate_.record(windows_, static_cast<double>(size.value), clock_.monotonic());
  }

 private:
  const Clock& clock_;
  const QuotaWindows windows_;
  Mutex mu_;
  std::int64_t bytes_per_second_ GUARDED_BY(mu_) = INT64_MAX;
  SampledRate rate_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker::tiering
