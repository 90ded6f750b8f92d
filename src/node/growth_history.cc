#include "node/growth_history.h"

#include <algorithm>
#include <cstdint>
#include <iterator>

#include "base/clock.h"

namespace cordwood::node {

void GrowthHistory::add(MonotonicNs time, ByteCount size) {
  samples_.push_back({time, size});
  while (time.value - samples_.front().time.value > to_ns(kWindow).value) samples_.pop_front();
}

std::optional<double> GrowthHistory::bytes_per_second() const {
  if (samples_.empty()) return std::nullopt;
  const std::int64_t end_ns = samples_.back().time.value;
  const std::int64_t span_ns = end_ns - samples_.front().time.value;
  if (span_ns < to_ns(kMinHistory).value) return std::nullopt;

  const MonotonicNs split{end_ns - std::min(to_ns(kRecent).value, span_ns / 2)};
  const auto first_recent = std::ranges::upper_bound(samples_, split, {}, &Sample::time);
  const auto earlier = std::ranges::minmax_element(samples_.begin(), first_recent, {}, &Sample::size);
  const auto recent = std::ranges::minmax_element(first_recent, samples_.end(), {}, &Sample::size);
  const double seconds = static_cast<double>(end_ns - std::prev(first_recent)->time.value) / 1e9;

  // Sampling misses a peak by up to the growth between two samples, so equal teeth appear to differ by that much.
  std::int64_t max_step = 0;
  std::int64_t max_drop = 0;
  for (auto sample = std::next(samples_.begin()); sample != samples_.end(); ++sample) {
    const std::int64_t step = sample->size.value - std::prev(sample)->size.value;
    max_step = std::max(max_step, step);
    max_drop = std::max(max_drop, -step);
  }
  // That error cannot exceed the height of a tooth, and it is 0 without a sawtooth.
  const std::int64_t tolerance = std::min(max_step, max_drop);

  const std::int64_t peak_change = recent.max->size.value - earlier.max->size.value;
  if (peak_change > tolerance) return static_cast<double>(peak_change) / seconds;
  const std::int64_t trough_change = recent.min->size.value - earlier.min->size.value;
  if (trough_change < -tolerance) return static_cast<double>(trough_change) / seconds;
  return 0.0;
}

}  // namespace cordwood::node
