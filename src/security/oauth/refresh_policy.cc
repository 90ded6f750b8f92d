#include "security/oauth/refresh_policy.h"

#include <fmt/format.h>

#include <algorithm>

#include "security/oauth/oauth_settings.h"

namespace cordwood::security::oauth {
namespace {

Result<double> real_between(const Settings& settings, std::string_view key, double fallback, double min, double max) {
  if (!settings.find(key)) return fallback;
  const std::optional<double> value = parse_real(settings.text(key));
  if (!value || *value < min || *value > max) {
    return settings.error(key, fmt::format("the value must be a number from {} to {}", min, max));
  }
  return *value;
}

}  // namespace

Result<RefreshPolicy> RefreshPolicy::from(const Settings& settings) {
  RefreshPolicy policy;
  policy.window_factor = TRY(real_between(settings, "sasl.login.refresh.window.factor", policy.window_factor, 0.5, 1));
  policy.window_jitter = TRY(real_between(settings, "sasl.login.refresh.window.jitter", policy.window_jitter, 0, 0.25));
  policy.min_period.value = 1000 * TRY(number_between(settings, "sasl.login.refresh.min.period.seconds", 60, 0, 900));
  policy.buffer.value = 1000 * TRY(number_between(settings, "sasl.login.refresh.buffer.seconds", 300, 0, 3600));
  return policy;
}

TimestampMs RefreshPolicy::refresh_time(TimestampMs issued, TimestampMs expires, TimestampMs now, double jitter) const {
  const double factor = std::min(window_factor + (window_jitter * jitter), 1.0);
  const auto after = [&](TimestampMs start) {
    return start + DurationMs{static_cast<std::int64_t>(static_cast<double>((expires - start).value) * factor)};
  };
  if (now + min_period + buffer > expires) return after(now);
  return std::clamp(after(issued), now + min_period, expires - buffer);
}

}  // namespace cordwood::security::oauth
