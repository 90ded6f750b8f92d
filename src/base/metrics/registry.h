// Counters, gauges and histograms, and the registry that owns and prints them.
//
//   Counter& errors = registry.add_counter({"errors_total", "Errors.", {{"api", {"Produce", "Fetch"}}}});
//   errors.add(1);  // the series errors_total{api="Fetch"}
//
// All values of a label are listed when its metric is added, so clients cannot create series. A series is addressed
// by number. With labels A and B, the number is `index_in_a * b.values.size() + index_in_b`; without labels it is 0.
//
// Thread safety: safe for all threads. Updating a metric takes no lock and allocates no memory.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/metrics/thread_cells.h"
#include "base/mutex.h"

namespace cordwood {
class Clock;
}

namespace cordwood::metrics {

class RecentQuantiles;
class TextWriter;

struct Label {
  std::string name;
  std::vector<std::string> values;
};

struct Description {
  std::string name;
  std::string help;
  std::vector<Label> labels;
};

// A family of series that differ in their labels.
class Metric {
 public:
  explicit Metric(Description description);
  virtual ~Metric() = default;

  const std::string& name() const { return description_.name; }
  virtual void write(TextWriter& writer) const = 0;

 protected:
  std::size_t series_count() const { return series_count_; }
  bool has_labels() const { return !description_.labels.empty(); }
  std::size_t checked(std::size_t series) const {
    CHECK(series < series_count_, "{} has no series {}", name(), series);
    return series;
  }
  void write_family(TextWriter& writer, const char* type) const;
  std::string labels_of(std::size_t series) const;

 private:
  Description description_;
  std::size_t series_count_ = 1;
};

// A total that only grows. A series with labels is printed once it is above zero, unless print_from_zero() names it.
class Counter final : public Metric {
 public:
  explicit Counter(Description description);

  void add(std::size_t series, std::uint64_t amount = 1) { cells_.add(checked(series), amount); }
  std::uint64_t value(std::size_t series) const { return cells_.sum(checked(series)); }
  // For a series whose first increase must show, as one that an alert watches. Call it before the first write().
  void print_from_zero(std::size_t series) { printed_from_zero_.insert(checked(series)); }
  void write(TextWriter& writer) const override;

 private:
  ThreadCells cells_;
  std::set<std::size_t> printed_from_zero_;
};

// A current value. All threads share one atomic per series, because set() must replace the whole value.
class Gauge final : public Metric {
 public:
  explicit Gauge(Description description);

  void set(std::size_t series, std::int64_t value) { values_[checked(series)].store(value, std::memory_order_relaxed); }
  void add(std::size_t series, std::int64_t delta) {
    values_[checked(series)].fetch_add(delta, std::memory_order_relaxed);
  }
  std::int64_t value(std::size_t series) const { return values_[checked(series)].load(std::memory_order_relaxed); }
  void write(TextWriter& writer) const override;

 private:
  std::vector<std::atomic<std::int64_t>> values_;
};

struct Buckets {
  std::vector<std::uint64_t> upper_bounds;  // inclusive and ascending; a bucket for larger values is implied
  double units_per_printed_unit = 1;        // 1000 records microseconds and prints milliseconds
};

// A distribution of values. A series with labels is printed once it has a value.
class Histogram final : public Metric {
 public:
  Histogram(Description description, Buckets buckets);

  void record(std::size_t series, std::uint64_t value, std::uint64_t times = 1);
  // Also prints series with a `quantile` label under the histogram's own name, as the JMX exporter does for Kafka's
  // histograms (see recent_quantiles.h). Call it before the first write(). `clock` must outlive the last one.
  void print_quantiles(const Clock& clock);
  void write(TextWriter& writer) const override;

 private:
  void write_quantiles(TextWriter& writer, std::size_t series, std::span<const std::uint64_t> cumulative) const;

  // The cells of a series are one count per bucket, followed by the sum of the values.
  std::size_t bucket_count() const { return buckets_.upper_bounds.size() + 1; }
  std::size_t first_cell(std::size_t series) const { return series * (bucket_count() + 1); }
  double printed(std::uint64_t value) const { return static_cast<double>(value) / buckets_.units_per_printed_unit; }

  Buckets buckets_;
  ThreadCells cells_;
  std::shared_ptr<RecentQuantiles> quantiles_;  // null without print_quantiles()
};

class Registry {
 public:
  // The returned metric lives as long as the registry. Its name must be new (checked).
  Counter& add_counter(Description description);
  Gauge& add_gauge(Description description);
  Histogram& add_histogram(Description description, Buckets buckets);

  // Writes all metrics, in the order in which they were added.
  void write(TextWriter& writer) const;

 private:
  Metric& add(std::unique_ptr<Metric> metric);

  mutable Mutex mu_;
  std::vector<std::unique_ptr<Metric>> metrics_ GUARDED_BY(mu_);
};

}  // namespace cordwood::metrics
