#include "node/monitoring/busy_window.h"

#include <algorithm>

#include "base/clock.h"

namespace cordwood::node {

double BusyWindow::update(MonotonicNs now, DurationNs busy_total) {
  // This bounds the number of samples, however often the broker is scraped.
  constexpr DurationMs kMinSpacing{1000};
  if (!samples_.empty() && busy_total < samples_.back().busy_total) samples_.clear();
  if (samples_.empty() || now - samples_.back().at >= to_ns(kMinSpacing)) samples_.push_back({now, busy_total});
  while (samples_.size() > 1 && now - samples_[1].at >= to_ns(kLength)) samples_.pop_front();

  const Sample& first = samples_.front();
  if (now <= first.at) return 0;
  const auto busy = static_cast<double>(busy_total.value - first.busy_total.value);
  return std::min(busy / static_cast<double>((now - first.at).value), 1.0);
}

}  // namespace cordwood::node
