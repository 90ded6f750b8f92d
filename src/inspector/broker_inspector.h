// inspector/broker_inspector.h — the inspector of a running broker, as the service behind a node's HTTP port.
#pragma once

#include <memory>

#include "base/clock.h"
#include "base/random.h"
#include "broker/config.h"
#include "decoding/settings.h"
#include "node/monitoring_options.h"

namespace cordwood::inspector {

// For node::MonitoringOptions::make_service. `clock` and `random` must outlive the service. `schemas` come from
// read_schema_settings().
//
// cordwood.inspector.actions says whether the service may change anything. By default it may only if the broker was
// started without settings and all its ports are on loopback.
std::unique_ptr<node::MonitoringService> make_broker_inspector(node::ServiceContext context, const Clock& clock, Random& random,
                                                               decoding::DecodingSettings schemas);

// A stopped broker of a cluster that runs in this process. What it points to must outlive the service.
struct StoppedBroker {
  broker::Config config;
  storage::LogEnvironment environment;
  node::GuardRules rules;
  std::string version;
  node::ClusterControl* cluster = nullptr;
  decoding::DecodingSettings schemas;
};

// Shows the broker's directories and the cluster. Its only actions, if cordwood.inspector.actions allows any, are to
// start and stop brokers. It holds no lock on the directories.
std::unique_ptr<node::MonitoringService> make_stopped_broker_inspector(StoppedBroker stopped);

}  // namespace cordwood::inspector
