#include "broker/security/quotas/rates.h"

#include <algorithm>
#include <cmath>

namespace cordwood::broker {
namespace {

constexpr double kQuotaMsPerSecond = 1000;

std::int64_t quota_clock_ms(MonotonicNs time) {
  constexpr std::int64_t kNsPerMs = 1'000'000;
  return time.value / kNsPerMs;
}

// A response has 32 bits for the pause.
DurationMs rounded_pause(double milliseconds) {
  return {std::llround(std::clamp<double>(milliseconds, 0, INT32_MAX))};
}

}  // namespace

double QuotaWindows::free_seconds() const {
  return (count - 1) * static_cast<double>(size.value) / kQuotaMsPerSecond;
}

double QuotaWindows::total_seconds() const {
  return count * static_cast<double>(size.value) / kQuotaMsPerSecond;
}

void SampledRate::record(const QuotaWindows& windows, double amount, MonotonicNs now) {
  const std::int64_t now_ms = quota_clock_ms(now);
  if (samples_.empty()) samples_.push_back({now_ms, now_ms});
  if (now_ms - samples_[current_].start_ms >= windows.size.value) {
    current_ = (current_ + 1) % (static_cast<std::size_t>(windows.count) + 1);
    if (current_ == samples_.size()) samples_.emplace_back();
    samples_[current_] = {now_ms, now_ms};
  }
  samples_[current_].sum += amount;
  samples_[current_].last_ms = now_ms;
}

DurationMs SampledRate::pause(const QuotaWindows& windows, double per_second, MonotonicNs now) {
  const std::int64_t now_ms = quota_clock_ms(now);
  double sum = 0;
  std::int64_t elapsed_ms = 0;
  for (Sample& sample : samples_) {
    if ((now_ms - sample.last_ms) / windows.size.value >= windows.count) sample = {now_ms, now_ms};
    sum += sample.sum;
    elapsed_ms = std::max(elapsed_ms, now_ms - sample.start_ms);
  }
  const std::int64_t missing_windows = std::max<std::int64_t>(0, windows.count - 1 - (elapsed_ms / windows.size.value));
  const double padding_ms = static_cast<double>(missing_windows) * static_cast<double>(windows.size.value);
  const double span_ms = std::max(1.0, static_cast<double>(elapsed_ms) + padding_ms);
  const double rate = sum / (span_ms / kQuotaMsPerSecond);
  return rate > per_second ? rounded_pause((rate - per_second) / per_second * span_ms) : DurationMs{0};
}

void TokenBucket::refill(const QuotaWindows& windows, double per_second, MonotonicNs now) {
  const std::int64_t now_ms = quota_clock_ms(now);
  const double burst = windows.total_seconds() * per_second;
  const double seconds = static_cast<double>(now_ms - refilled_ms_.value_or(now_ms)) / kQuotaMsPerSecond;
  tokens_ = refilled_ms_ ? std::min(burst, tokens_ + (per_second * seconds)) : burst;
  refilled_ms_ = now_ms;
}

void TokenBucket::take(const QuotaWindows& windows, double per_second, double tokens, MonotonicNs now) {
  refill(windows, per_second, now);
  tokens_ -= tokens;
}

std::optional<DurationMs> TokenBucket::debt(const QuotaWindows& windows, double per_second, MonotonicNs now) {
  refill(windows, per_second, now);
  if (tokens_ >= 0) return std::nullopt;
  return rounded_pause(-tokens_ / per_second * kQuotaMsPerSecond);
}

}  // namespace cordwood::broker
