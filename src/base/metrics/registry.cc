#include "base/metrics/registry.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/metrics/recent_quantiles.h"
#include "base/metrics/text_writer.h"

namespace cordwood::metrics {

Metric::Metric(Description description) : description_(std::move(description)) {
  for (const Label& label : description_.labels) series_count_ *= label.values.size();
}

void Metric::write_family(TextWriter& writer, const char* type) const {
  writer.family(description_.name, type, description_.help);
}

std::string Metric::labels_of(std::size_t series) const {
  std::string text;
  std::size_t series_per_value = series_count_;
  for (const Label& label : description_.labels) {
    series_per_value /= label.values.size();
    const std::string& value = label.values[series / series_per_value % label.values.size()];
    text += fmt::format("{}{}=\"{}\"", text.empty() ? "" : ",", label.name, escape_label(value));
  }
  return text;
}

Counter::Counter(Description description) : Metric(std::move(description)), cells_(series_count()) {}

void Counter::write(TextWriter& writer) const {
  write_family(writer, "counter");
  for (std::size_t series = 0; series < series_count(); ++series) {
    const std::uint64_t total = value(series);
    if (total > 0 || !has_labels() || printed_from_zero_.contains(series)) writer.sample(labels_of(series), total);
  }
}

Gauge::Gauge(Description description) : Metric(std::move(description)), values_(series_count()) {}

void Gauge::write(TextWriter& writer) const {
  write_family(writer, "gauge");
  for (std::size_t series = 0; series < series_count(); ++series) writer.sample(labels_of(series), value(series));
}

Histogram::Histogram(Description description, Buckets buckets)
    : Metric(std::move(description)), buckets_(std::move(buckets)), cells_(first_cell(series_count())) {
  CHECK(std::ranges::is_sorted(buckets_.upper_bounds), "the buckets of {} are not ascending", name());
}

void Histogram::record(std::size_t series, std::uint64_t value, std::uint64_t times) {
  // Most values are in the first buckets, where a linear search is faster than a binary one.
  std::size_t bucket = 0;
  while (bucket < buckets_.upper_bounds.size() && value > buckets_.upper_bounds[bucket]) ++bucket;
  const std::size_t first = first_cell(checked(series));
  cells_.add(first + bucket, times);
  cells_.add(first + bucket_count(), value * times);
}

void Histogram::write(TextWriter& writer) const {
  write_family(writer, "histogram");
  std::vector<std::uint64_t> cumulative(bucket_count());
  for (std::size_t series = 0; series < series_count(); ++series) {
    // Each bucket is read once, so that the count agrees with the buckets even while values are recorded.
    std::uint64_t count = 0;
    for (std::size_t bucket = 0; bucket < bucket_count(); ++bucket) {
      count += cells_.sum(first_cell(series) + bucket);
      cumulative[bucket] = count;
    }
    if (count == 0 && has_labels()) continue;
    const std::string labels = labels_of(series);
    for (std::size_t bucket = 0; bucket < bucket_count(); ++bucket) {
      const bool is_last = bucket + 1 == bucket_count();
      const std::string bound = is_last ? "+Inf" : fmt::to_string(printed(buckets_.upper_bounds[bucket]));
      writer.sample(fmt::format("{}{}le=\"{}\"", labels, has_labels() ? "," : "", bound), cumulative[bucket],
                    "_bucket");
    }
    writer.sample(labels, printed(cells_.sum(first_cell(series) + bucket_count())), "_sum");
    writer.sample(labels, count, "_count");
    if (quantiles_ && count > 0) write_quantiles(writer, series, cumulative);
  }
}

void Histogram::print_quantiles(const Clock& clock) {
  quantiles_ = std::make_shared<RecentQuantiles>(clock, buckets_.upper_bounds);
}

void Histogram::write_quantiles(TextWriter& writer, std::size_t series,
                                std::span<const std::uint64_t> cumulative) const {
  const RecentQuantiles::Values values = quantiles_->update(series, cumulative);
  const std::string labels = labels_of(series) + (has_labels() ? "," : "");
  for (std::size_t i = 0; i < values.size(); ++i) {
    writer.sample(fmt::format("{}quantile=\"{}\"", labels, RecentQuantiles::kQuantiles[i].label),
                  std::round(values[i]) / buckets_.units_per_printed_unit);
  }
}

Counter& Registry::add_counter(Description description) {
  return static_cast<Counter&>(add(std::make_unique<Counter>(std::move(description))));
}

Gauge& Registry::add_gauge(Description description) {
  return static_cast<Gauge&>(add(std::make_unique<Gauge>(std::move(description))));
}

Histogram& Registry::add_histogram(Description description, Buckets buckets) {
  return static_cast<Histogram&>(add(std::make_unique<Histogram>(std::move(description), std::move(buckets))));
}

Metric& Registry::add(std::unique_ptr<Metric> metric) {
  MutexLock lock(mu_);
  for (const auto& other : metrics_) CHECK(other->name() != metric->name(), "{} is registered twice", metric->name());
  return *metrics_.emplace_back(std::move(metric));
}

void Registry::write(TextWriter& writer) const {
  MutexLock lock(mu_);
  for (const auto& metric : metrics_) metric->write(writer);
}

}  // namespace cordwood::metrics
