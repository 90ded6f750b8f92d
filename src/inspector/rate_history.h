// The write rates of the last five minutes, so that a chart is already filled when the page opens.
//
// A sample reads two counters per partition and takes no partition's lock. Memory is used only for topics that have
// been written to: 16 bytes per topic and sample.
// Thread safety: safe for all threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/mutex.h"
#include "broker/view.h"
#include "inspector/api.h"

namespace cordwood::inspector {

class RateHistory {
 public:
  static constexpr DurationMs kSampleInterval{5'000};
  static constexpr std::size_t kMaxSamples = 60;

  // The broker and `clock` must outlive this object. Traffic from before this call is not counted.
  RateHistory(broker::View view, const Clock& clock);

  // Adds one point to each series. Call it every kSampleInterval, from one thread.
  void sample();

  // Returns the series of one topic, or the sum of all topics. An unknown topic has only zeros.
  api::RateSeries series(const std::optional<std::string>& topic) const;

 private:
  struct Counters {
    std::uint64_t records = 0;
    std::uint64_t bytes = 0;
  };
  struct Point {
    double records_per_second = 0;
    double bytes_per_second = 0;
  };
  struct TopicSeries {
    Counters counters;          // at the last sample
    std::vector<Point> points;  // the last one belongs to the last of `times_`
  };

  std::map<std::string, Counters> read_counters() const;

  const broker::View view_;
  const Clock& clock_;
  mutable Mutex mu_;
  MonotonicNs sampled_ GUARDED_BY(mu_);
  std::vector<TimestampMs> times_ GUARDED_BY(mu_);
  std::vector<Point> all_topics_ GUARDED_BY(mu_);
  std::map<std::string, TopicSeries> topics_ GUARDED_BY(mu_);
};

}  // namespace cordwood::inspector
