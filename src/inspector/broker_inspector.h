// inspector/broker_inspector.h — the inspector of a running broker, as the service behind a node's HTTP port.
#pragma once

#include <memory>

#include "base/clock.h"
#include "base/random.h"
#include "node/monitoring_options.h"

namespace cordwood::inspector {

// For node::MonitoringOptions::make_service. `clock` and `random` must outlive the service.
//
// cordwood.inspector.actions says whether the service may change anything. By default it may only if the broker was
// started without settings and all its ports are on loopback.
std::unique_ptr<node::MonitoringService> make_broker_inspector(node::ServiceContext context, const Clock& clock, Random& random);

}  // namespace cordwood::inspector
