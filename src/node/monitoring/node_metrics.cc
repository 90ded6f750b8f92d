#include "node/monitoring/node_metrics.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <utility>

#include "broker/broker.h"
#include "broker/role/cluster_role.h"
#include "net/server.h"
#include "node/metrics.h"
#include "storage/log/retention_outlook.h"

namespace cordwood::node {
namespace {

constexpr DurationMs kTimestampLoadInterval{60'000};

double in_seconds(DurationNs time) {
  return static_cast<double>(time.value) / 1e9;
}

}  // namespace

NodeMetrics::NodeMetrics(broker::Broker& broker, const net::Server& server, Options options)
    : broker_(broker),
      server_(server),
      options_(std::move(options)),
      devices_(*broker.environment().fs, broker.clock()),
      timestamps_loaded_at_(broker.clock().monotonic()),
      leaders_(broker.cluster_role().has_other_brokers() ? std::make_unique<LeaderOffsets>(broker) : nullptr) {
  measure_loops();
}

void NodeMetrics::sample() {
  measure_loops();
  measure_devices();
  if (broker_.clock().monotonic() - timestamps_loaded_at_ < to_ns(kTimestampLoadInterval)) return;
  for (const auto& partition : broker_.partitions().all()) {
    if (partition->leadership().is_leader) storage::load_expiring_timestamps(*partition->log(), broker_.clock().now());
  }
  timestamps_loaded_at_ = broker_.clock().monotonic();
}

std::string NodeMetrics::text(std::span<const DirectoryUsage> directories) {
  const GroupLags lags = measure_lags();
  metrics::TextWriter writer;
  write_broker_metrics(writer, broker::View(broker_), *broker_.environment().fs, broker_.clock(),
                       {options_.version, options_.started, directories, lags, options_.controller});
  write_network(writer);
  write_devices(writer);
  return writer.take();
}

NodeMetrics::LoopActivity NodeMetrics::measure_loops() {
  const MutexLock lock(loops_mu_);
  const std::vector<DurationNs> totals = server_.loop_busy_times();
  loop_totals_.resize(totals.size());
  DurationNs mean{0};
  for (std::size_t i = 0; i < totals.size(); ++i) {
    // A reading can be slightly too high, and Prometheus would take the drop after it for a restart.
    loop_totals_[i] = std::max(loop_totals_[i], totals[i]);
    mean.value += loop_totals_[i].value / std::ssize(totals);
  }
  return {loop_totals_, loop_window_.update(broker_.clock().monotonic(), mean)};
}

std::vector<DeviceMonitor::Reading> NodeMetrics::measure_devices() {
  std::vector<io::Path> paths;
  const io::Path& metadata_dir = broker_.metadata_source().metadata_dir();
  bool is_metadata_separate = true;
  for (const storage::LogDirectory& directory : broker_.logs().directories()) {
    if (directory.path == metadata_dir) is_metadata_separate = false;
    if (!directory.offline) paths.push_back(directory.path);
  }
  // It is spelled as in the other metrics of the directory.
  if (is_metadata_separate) paths.emplace_back(io::parent_of(broker_.metadata_source().metadata_log()->directory()));
  return devices_.measure(paths);
}

GroupLags NodeMetrics::measure_lags() {
  return measure_group_lags(broker::View(broker_), broker_.clock().now(), [this](BoundsTable& table) {
    const MutexLock lock(leaders_mu_);
    if (leaders_) leaders_->fill(table);
  });
}

void NodeMetrics::write_network(metrics::TextWriter& text) {
  const LoopActivity loops = measure_loops();
  text.family("cordwood_event_loop_busy_seconds_total", "counter", "Time that an event loop did not wait for events.");
  for (std::size_t i = 0; i < loops.busy_totals.size(); ++i) {
    text.sample(fmt::format(R"(loop="{}")", i), in_seconds(loops.busy_totals[i]));
  }
  // The event loops do the work of both of Kafka's thread pools.
  for (const char* name : {"kafka_network_socketserver_networkprocessoravgidle_percent",
                           "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent"}) {
    text.family(name, "gauge", "Share of the last 30 seconds that the event loops were idle, from 0 to 1.");
    text.sample("", 1 - loops.busy_ratio);
  }
  text.family("kafka_server_socket_server_metrics_connection_count", "gauge", "Open connections of a listener.");
  for (const net::Server::Bound& listener : server_.bound()) {
    text.sample(fmt::format(R"(listener="{}",networkProcessor="0")", metrics::escape_label(listener.name)),
                server_.connections(listener.name));
  }
}

void NodeMetrics::write_devices(metrics::TextWriter& text) {
  const std::vector<DeviceMonitor::Reading> readings = measure_devices();
  const auto labels = [](const DeviceMonitor::Reading& reading) {
    return fmt::format(R"(directory="{}",device="{}")", metrics::escape_label(reading.directory),
                       metrics::escape_label(reading.device.name));
  };
  text.family("cordwood_log_directory_device_busy_ratio", "gauge",
              "Share of the last 30 seconds that the directory's device had requests in progress, from 0 to 1.");
  for (const DeviceMonitor::Reading& reading : readings) text.sample(labels(reading), reading.busy_ratio);
  text.family("cordwood_log_directory_device_busy_seconds_total", "counter",
              "Time that the directory's device had requests in progress, since the machine started.");
  for (const DeviceMonitor::Reading& reading : readings) {
    text.sample(labels(reading), in_seconds(reading.device.busy_total));
  }
}

}  // namespace cordwood::node
