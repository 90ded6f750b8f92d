// The body of a node's /metrics. It adds the figures that need a history, the listeners or other brokers to those of
// node/metrics.h.
//
// It has no thread for sampling; Node calls sample() every StorageMonitor::kSampleInterval.
// Thread safety: safe for all threads, but sample() belongs to one. Both methods may wait for a disk.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/metrics/text_writer.h"
#include "base/mutex.h"
#include "node/monitoring/busy_window.h"
#include "node/monitoring/device_monitor.h"
#include "node/monitoring/group_lag.h"
#include "node/monitoring/leader_offsets.h"
#include "node/replication_metrics.h"
#include "node/storage_usage.h"

namespace cordwood::net {
class Server;
}

namespace cordwood::node {

class NodeMetrics {
 public:
  struct Options {
    std::string version;
    TimestampMs started;
    ControllerLocation controller = ControllerLocation::elsewhere;
  };

  // `broker` and `server` must have started, and must run until this object is destroyed.
  NodeMetrics(broker::Broker& broker, const net::Server& server, Options options);

  void sample();
  // In a cluster, this may wait up to LeaderOffsets::kMaxWait for other brokers.
  std::string text(std::span<const DirectoryUsage> directories);

 private:
  struct LoopActivity {
    std::vector<DurationNs> busy_totals;
    double busy_ratio = 0;  // the mean of all loops
  };

  LoopActivity measure_loops();
  std::vector<DeviceMonitor::Reading> measure_devices();
  GroupLags measure_lags();
  void write_network(metrics::TextWriter& text);
  void write_devices(metrics::TextWriter& text);

  broker::Broker& broker_;
  const net::Server& server_;
  const Options options_;
  DeviceMonitor devices_;
  MonotonicNs timestamps_loaded_at_;

  Mutex loops_mu_;
  std::vector<DurationNs> loop_totals_ GUARDED_BY(loops_mu_);
  BusyWindow loop_window_ GUARDED_BY(loops_mu_);

  Mutex leaders_mu_;
  std::unique_ptr<LeaderOffsets> leaders_ GUARDED_BY(leaders_mu_);  // null on a single node
};

}  // namespace cordwood::node
