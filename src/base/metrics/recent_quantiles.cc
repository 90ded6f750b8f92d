#include "base/metrics/recent_quantiles.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace cordwood::metrics {
namespace {

// The `alpha` of the reservoir behind Kafka's histograms.
constexpr double kDecayPerSecond = 0.015;

}  // namespace

RecentQuantiles::RecentQuantiles(const Clock& clock, std::vector<std::uint64_t> upper_bounds)
    : clock_(clock), upper_bounds_(std::move(upper_bounds)) {}

RecentQuantiles::Values RecentQuantiles::update(std::size_t series, std::span<const std::uint64_t> cumulative) {
  const MutexLock lock(mu_);
  const MonotonicNs now = clock_.monotonic();
  Series& state = series_[series];
  if (state.seen.empty()) {
    state = {std::vector<std::uint64_t>(cumulative.size()), std::vector<double>(cumulative.size()), now};
  }
  if (cumulative.back() > state.seen.back()) {
    const double seconds = static_cast<double>((now - std::exchange(state.weighed_at, now)).value) / 1e9;
    const double decay = std::exp(-kDecayPerSecond * seconds);
    for (std::size_t i = 0; i < cumulative.size(); ++i) {
      const std::uint64_t before = std::exchange(state.seen[i], std::max(state.seen[i], cumulative[i]));
      state.weights[i] = state.weights[i] * decay + static_cast<double>(state.seen[i] - before);
    }
  }
  Values values{};
  for (std::size_t i = 0; i < values.size(); ++i) values[i] = value_at(kQuantiles[i].rank, state.weights);
  return values;
}

double RecentQuantiles::value_at(double rank, std::span<const double> weights) const {
  const double wanted = rank * weights.back();
  double bound_below = 0;
  double weight_below = 0;
  for (std::size_t i = 0; i < upper_bounds_.size(); ++i) {
    const auto bound = static_cast<double>(upper_bounds_[i]);
    if (weights[i] >= wanted) {
      return bound_below + (bound - bound_below) * (wanted - weight_below) / (weights[i] - weight_below);
    }
    bound_below = bound;
    weight_below = weights[i];
  }
  return bound_below;
}

}  // namespace cordwood::metrics
