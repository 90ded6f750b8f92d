#include "net/admission/connection_rates.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace cordwood::net {

bool ConnectionRates::Meter::expire(const Settings& settings, MonotonicNs now) {
  const std::int64_t window_ns = to_ns(settings.window).value;
  while (!windows_.empty() && (now - windows_.front().start).value / window_ns >= settings.window_count) {
    windows_.pop_front();
  }
  return !windows_.empty();
}

DurationMs ConnectionRates::Meter::delay_of_next(std::int64_t rate, const Settings& settings, MonotonicNs now) {
  constexpr double kNsPerMs = 1e6;
  constexpr double kMsPerSecond = 1e3;
  if (rate <= 0) return settings.window;
  const auto window_ms = static_cast<double>(settings.window.value);
  const double age_ms =
      expire(settings, now) ? static_cast<double>((now - windows_.front().start).value) / kNsPerMs : 0;
  // Kafka counts at least all windows but the current one as elapsed.
  const double elapsed_ms =
      std::max(age_ms, static_cast<double>(settings.window_count - 1) * window_ms + std::fmod(age_ms, window_ms));
  std::int64_t count = 1;
  for (const Window& window : windows_) count += window.count;
  const double needed_ms = static_cast<double>(count) * kMsPerSecond / static_cast<double>(rate);
  return {std::llround(std::clamp(needed_ms - elapsed_ms, 0.0, window_ms))};
}

void ConnectionRates::Meter::add(const Settings& settings, MonotonicNs now) {
  if (windows_.empty() || now - windows_.back().start >= to_ns(settings.window)) windows_.push_back({now, 0});
  ++windows_.back().count;
}

void ConnectionRates::reconfigure(Settings settings) {
  const MutexLock lock(mu_);
  settings_ = std::move(settings);
}

ConnectionRates::Verdict ConnectionRates::record(const std::string& listener, const std::string& address,
                                                 MonotonicNs now) {
  const MutexLock lock(mu_);
  if (const DurationMs delay = record_address(address, now); delay.value > 0) return {delay, true};
  DurationMs delay{0};
  if (settings_.broker && listener != settings_.exempt_listener) {
    delay = broker_.delay_of_next(*settings_.broker, settings_, now);
    broker_.add(settings_, now);
  }
  if (const auto rate = settings_.listeners.find(listener); rate != settings_.listeners.end()) {
    Meter& meter = listeners_[listener];
    delay = std::max(delay, meter.delay_of_next(rate->second, settings_, now));
    meter.add(settings_, now);
  }
  return {delay, false};
}

DurationMs ConnectionRates::record_address(const std::string& address, MonotonicNs now) {
  if (now >= next_sweep_) {
    next_sweep_ = now + to_ns(settings_.window);
    for (auto entry = addresses_.begin(); entry != addresses_.end();) {
      entry = entry->second.expire(settings_, now) ? std::next(entry) : addresses_.erase(entry);
    }
  }
  const auto own = settings_.addresses.find(address);
  const std::optional<std::int64_t> rate =
      own == settings_.addresses.end() ? settings_.default_per_address : own->second;
  if (!rate) return {0};
  Meter& meter = addresses_[address];
  const DurationMs delay = meter.delay_of_next(*rate, settings_, now);
  if (delay.value == 0) meter.add(settings_, now);
  return delay;
}

}  // namespace cordwood::net
