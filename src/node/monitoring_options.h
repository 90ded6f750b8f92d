// Options for the HTTP routes of a Node (Node::serve_http).
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/types.h"
#include "broker/maintenance.h"
#include "broker/view.h"
#include "node/guard.h"
#include "node/http/client_route.h"
#include "node/monitoring_service.h"
#include "node/storage_usage.h"

namespace cordwood::node {

class ClusterControl;  // node/cluster/cluster_control.h

// All that a service gets of a running node. It stays valid until the service is destroyed.
struct ServiceContext {
  broker::View view;
  broker::Maintenance maintenance;
  GuardRules rules;
  bool is_loopback = false;              // whether the HTTP port is bound to a loopback address
  std::function<std::string()> metrics;  // returns the body of /metrics
  std::string version;
  TimestampMs started;
  std::function<StorageUsage()> storage = {};              // may wait for a disk
  ClusterControl* cluster = nullptr;                       // set if the broker is one of several in this process
  std::function<Result<ClientRoute>()> client_route = {};  // for Kafka requests of the service; may read a file
};

using ServiceFactory = std::function<std::unique_ptr<MonitoringService>(ServiceContext)>;

struct MonitoringOptions {
  std::string version;                 // the label of cordwood_build_info
  std::optional<TimestampMs> started;  // process_start_time_seconds; by default the time of Node::serve_http()
  ServiceFactory make_service;         // by default the service is a plain MonitoringService
};

}  // namespace cordwood::node
