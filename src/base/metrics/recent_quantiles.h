// Estimates the quantiles of a histogram's recent values from its bucket counts, at the time of a scrape.
//
// As in Kafka's histograms, a value loses half of its weight in 46 seconds, and the quantiles stay as they are while no
// value arrives. Values count from the scrape that first sees them. Within a bucket they are assumed to be spread
// evenly. Thread safety: safe for all threads.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "base/clock.h"
#include "base/mutex.h"

namespace cordwood::metrics {

class RecentQuantiles {
 public:
  struct Quantile {
    double rank;
    const char* label;  // as the JMX exporter spells it
  };
  static constexpr std::array<Quantile, 6> kQuantiles{
      {{0.5, "0.50"}, {0.75, "0.75"}, {0.95, "0.95"}, {0.98, "0.98"}, {0.99, "0.99"}, {0.999, "0.999"}}};
  using Values = std::array<double, kQuantiles.size()>;

  // `clock` must outlive this object. `upper_bounds` are those of the histogram, and must not be empty.
  RecentQuantiles(const Clock& clock, std::vector<std::uint64_t> upper_bounds);

  // `cumulative` has the count up to each bound, and then the total, which must be above 0. A quantile beyond the last
  // bound is reported as that bound.
  Values update(std::size_t series, std::span<const std::uint64_t> cumulative);

 private:
  struct Series {
    std::vector<std::uint64_t> seen;  // the last `cumulative`
    std::vector<double> weights;      // cumulative too
    MonotonicNs weighed_at;
  };

  double value_at(double rank, std::span<const double> weights) const;

  const Clock& clock_;
  const std::vector<std::uint64_t> upper_bounds_;
  Mutex mu_;
  std::map<std::size_t, Series> series_ GUARDED_BY(mu_);
};

}  // namespace cordwood::metrics
