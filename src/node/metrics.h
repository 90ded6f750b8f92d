// node/metrics.h — the numbers of a broker, or of a directory, in the text format of Prometheus.
//
// Names are those that the usual rules of the JMX exporter give to Apache Kafka's beans, so that dashboards go on working; what
// Kafka does not have begins with cordwood_. Rates are left to whoever scrapes. Bounded: of more than kMostSeries partitions (or
// topics) the first by name have series of their own, and cordwood_metrics_left_out says how many have none. The largest topics always
// have series.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "broker/totals.h"
#include "broker/view.h"
#include "io/file_system.h"
#include "node/replication_metrics.h"
#include "node/storage_usage.h"

namespace cordwood::node {

struct GroupLags;

inline constexpr std::size_t kMostSeries = 2000;

// Returns the state of the process and of the broker, followed by the broker's metrics registry. /proc is read from `files`.
// The lag of groups covers only the partitions that have a replica here.
std::string broker_metrics_text(const broker::View& view, std::span<const DirectoryUsage> directories, io::FileSystem& files,
                                const Clock& clock, std::string_view version, TimestampMs started);
// The same without growth rates.
std::string broker_metrics_text(const broker::View& view, io::FileSystem& files, const Clock& clock, std::string_view version,
                                TimestampMs started);

// Internal: the same, for a caller that has measured the lags and adds families of its own (monitoring/node_metrics.h).
struct ScrapeInputs {
  std::string_view version;
  TimestampMs started;
  std::span<const DirectoryUsage> directories;
  const GroupLags& lags;
  ControllerLocation controller = ControllerLocation::elsewhere;
};
void write_broker_metrics(metrics::TextWriter& text, const broker::View& view, io::FileSystem& files, const Clock& clock,
                          const ScrapeInputs& inputs);

// Returns the metrics that exist without a running broker. `topics` must be in name order.
std::string directory_metrics_text(std::span<const broker::DirectoryTotals> directories, std::span<const broker::TopicTotals> topics,
                                   io::FileSystem& files, std::string_view version);

}  // namespace cordwood::node
