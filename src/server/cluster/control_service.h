// The HTTP port through which a test fixture stops and starts the brokers of `cordwood --brokers N --ephemeral`.
//
//   POST /brokers/ID/stop, /brokers/ID/kill, /brokers/ID/start
//
// The response is 200 once LocalCluster::run() has returned, or an error with its message as plain text. The port is on
// loopback and requires a random token. It is separate from the inspectors, which close while their broker restarts.
#pragma once

#include <memory>

#include "base/result.h"
#include "node/cluster/local_cluster.h"
#include "node/http_endpoint.h"

namespace cordwood::server {

// `cluster` and `environment` must outlive the endpoint.
Result<std::unique_ptr<node::HttpEndpoint>> serve_cluster_control(node::LocalCluster& cluster,
                                                                  const storage::LogEnvironment& environment);

}  // namespace cordwood::server
