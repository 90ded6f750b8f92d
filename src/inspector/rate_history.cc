#include "inspector/rate_history.h"

#include <span>

namespace cordwood::inspector {
namespace {

template <class Value>
void append_sample(std::vector<Value>& samples, Value value) {
  if (samples.size() == RateHistory::kMaxSamples) samples.erase(samples.begin());
  samples.push_back(value);
}

}  // namespace

RateHistory::RateHistory(broker::View view, const Clock& clock)
    : view_(view), clock_(clock), sampled_(clock.monotonic()) {
  for (const auto& [name, counters] : read_counters()) topics_[name].counters = counters;
}

std::map<std::string, RateHistory::Counters> RateHistory::read_counters() const {
  std::map<std::string, Counters> topics;
  for (const auto& partition : view_.partitions()) {
    const broker::Partition::Traffic traffic = partition->traffic();
    if (traffic.bytes_in == 0) continue;
    Counters& counters = topics[partition->name().topic];
    counters.records += traffic.records_in;
    counters.bytes += traffic.bytes_in;
  }
  return topics;
}

void RateHistory::sample() {
  const std::map<std::string, Counters> current = read_counters();
  const MonotonicNs now = clock_.monotonic();
  MutexLock lock(mu_);
  if (now <= sampled_) return;
  const double seconds = static_cast<double>((now - sampled_).value) / 1e9;
  sampled_ = now;
  std::erase_if(topics_, [&](const auto& topic) { return !current.contains(topic.first); });
  Point sum;
  for (const auto& [name, counters] : current) {
    TopicSeries& topic = topics_[name];
    // Counters go back if a partition was replaced. The traffic of this interval is then unknown.
    if (counters.records < topic.counters.records || counters.bytes < topic.counters.bytes) topic.counters = counters;
    const Point point{static_cast<double>(counters.records - topic.counters.records) / seconds,
                      static_cast<double>(counters.bytes - topic.counters.bytes) / seconds};
    topic.counters = counters;
    append_sample(topic.points, point);
    sum.records_per_second += point.records_per_second;
    sum.bytes_per_second += point.bytes_per_second;
  }
  append_sample(all_topics_, sum);
  append_sample(times_, clock_.now());
}

api::RateSeries RateHistory::series(const std::optional<std::string>& topic) const {
  MutexLock lock(mu_);
  std::span<const Point> points = all_topics_;
  if (topic) {
    const auto found = topics_.find(*topic);
    points = found == topics_.end() ? std::span<const Point>() : std::span<const Point>(found->second.points);
  }
  api::RateSeries series;
  const std::size_t first_point = times_.size() - points.size();
  for (std::size_t i = 0; i < times_.size(); ++i) {
    const Point point = i < first_point ? Point{} : points[i - first_point];
    series.at_ms.push_back(times_[i].value);
    series.records_per_second.push_back(point.records_per_second);
    series.bytes_per_second.push_back(point.bytes_per_second);
  }
  return series;
}

}  // namespace cordwood::inspector
