#include "cli/support/print_metrics.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "cli/support/json_rows.h"

namespace cordwood::cli {
namespace {

// Names the metrics of one group.
struct MetricGroup {
  NamedMetrics& into;
  std::string_view group;

  void number(std::string_view name, std::int64_t value) const {
    into[fmt::format("{}:{}", group, name)] = static_cast<double>(value);
  }
  void average(std::string_view name, const client::Tally& tally) const {
    into[fmt::format("{}:{}-avg", group, name)] =
        tally.count == 0 ? NAN : static_cast<double>(tally.total) / static_cast<double>(tally.count);
  }
  void average_and_max(std::string_view name, const client::Tally& tally) const {
    average(name, tally);
    into[fmt::format("{}:{}-max", group, name)] = tally.count == 0 ? NAN : static_cast<double>(tally.most);
  }
};

}  // namespace

NamedMetrics named_metrics(const client::ProducerMetrics& metrics) {
  NamedMetrics named;
  const MetricGroup producer{named, "producer-metrics"};
  producer.average_and_max("batch-size", metrics.batch_bytes);
  producer.average_and_max("produce-throttle-time", metrics.throttle_time_ms);
  producer.average_and_max("record-queue-time", metrics.queue_time_ms);
  producer.average_and_max("request-latency", metrics.request_latency_ms);
  producer.average("records-per-request", metrics.records_per_request);
  producer.number("batch-split-total", metrics.batches_split);
  producer.number("record-error-total", metrics.records_failed);
  producer.number("record-retry-total", metrics.records_retried);
  producer.number("record-send-total", metrics.records_per_request.total);
  return named;
}

NamedMetrics named_metrics(const client::ConsumerMetrics& metrics) {
  NamedMetrics named;
  const MetricGroup member{named, "consumer-coordinator-metrics"};
  member.number("assigned-partitions", metrics.assigned_partitions);
  member.average_and_max("rebalance-latency", metrics.rebalance_latency_ms);
  member.number("rebalance-latency-total", metrics.rebalance_latency_ms.total);
  member.number("rebalance-total", metrics.rebalance_latency_ms.count);
  const MetricGroup fetches{named, "consumer-fetch-manager-metrics"};
  fetches.average_and_max("fetch-latency", metrics.fetch_latency_ms);
  fetches.average_and_max("fetch-throttle-time", metrics.throttle_time_ms);
  fetches.number("fetch-total", metrics.fetch_latency_ms.count);
  fetches.number("records-consumed-total", metrics.records_consumed);
  return named;
}

NamedMetrics named_metrics(const client::ShareConsumerMetrics& metrics) {
  NamedMetrics named;
  const MetricGroup fetches{named, "consumer-share-fetch-manager-metrics"};
  fetches.number("acknowledgements-error-total", metrics.acknowledgements_failed);
  fetches.number("acknowledgements-send-total", metrics.acknowledgements_sent);
  fetches.average_and_max("fetch-latency", metrics.fetch_latency_ms);
  fetches.average_and_max("fetch-throttle-time", metrics.throttle_time_ms);
  fetches.number("fetch-total", metrics.fetch_latency_ms.count);
  fetches.number("records-consumed-total", metrics.records_consumed);
  return named;
}

std::string metrics_table(const NamedMetrics& metrics, std::string_view client_id) {
  const std::string tags = fmt::format(":{{client-id={}}}", client_id);
  std::size_t width = 0;
  for (const auto& [name, value] : metrics) width = std::max(width, name.size() + tags.size());
  std::string text = fmt::format("\n{:<{}}   Value\n", "Metric Name", width);
  for (const auto& [name, value] : metrics) {
    text += fmt::format("{:<{}} : {}\n", name + tags, width, std::isnan(value) ? "NaN" : fmt::format("{:.3f}", value));
  }
  return text;
}

std::string metrics_json(const NamedMetrics& metrics) {
  std::vector<Figure> figures;
  for (const auto& [name, value] : metrics) figures.emplace_back(name, value);
  return figures_as_json_line("metrics", figures);
}

}  // namespace cordwood::cli
