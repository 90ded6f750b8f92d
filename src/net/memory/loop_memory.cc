#include "net/memory/loop_memory.h"

#include <algorithm>
#include <memory>

namespace cordwood::net {

void MemoryAccount::set(ByteCount input, ByteCount response) {
  if (input <= kFreeBytes) input = {0};
  loop_.input_ += input - std::exchange(input_, input);

  const MemoryLimits& limits = loop_.limits();
  if (response <= limits.responses) {
    large_response_ = {};
  } else if (!has_large_response() && limits.large_work) {
    large_response_ = limits.large_work->try_reserve(response).value_or(MemoryReservation());
  }
  if (response <= kFreeBytes || has_large_response()) response = {0};
  const ByteCount change = response - std::exchange(response_, response);
  loop_.responses_.store((loop_.response_bytes() + change).value, std::memory_order_relaxed);
}

MemoryAccount::Verdict MemoryAccount::observe(MonotonicNs now, std::int64_t transferred, ByteCount frame_size) {
  Sample sample{now, transferred};
  for (const std::shared_ptr<MemoryPool>& pool : loop_.limits().large_requests) sample.rejections += pool->rejections();
  if (const auto& pool = loop_.limits().remote_reads) sample.remote_rejections = pool->rejections();
  if (!since_) since_ = sample;
  const DurationNs elapsed = now - since_->time;
  if (elapsed < to_ns(kObservationTime)) return {};

  const std::int64_t min_rate = std::max(kMinBytesPerSecond, frame_size.value * 1000 / kTransferTime.value);
  const double seconds = static_cast<double>(elapsed.value) / 1e9;
  if (static_cast<double>(transferred - since_->transferred) >= static_cast<double>(min_rate) * seconds) {
    since_ = sample;
    return {};
  }
  return {.is_stalled = true,
          .is_large_memory_wanted = sample.rejections != since_->rejections,
          .is_remote_memory_wanted = sample.remote_rejections != since_->remote_rejections};
}

}  // namespace cordwood::net
