// The line that a broker prints on standard output once it serves requests.
#pragma once

#include <string>

#include "base/clock.h"
#include "node/cluster/local_cluster.h"
#include "node/node.h"
#include "server/control/control_port.h"

namespace cordwood::server {

// A URL that a browser on this machine can open, also if the port is bound to a wildcard.
std::string inspector_url(const node::HttpEndpoint& http);

// For people. `took` is the time since the process started. `token_file` holds the inspector's token, or is empty.
std::string ready_line(DurationNs took, node::Node& node, const std::string& token_file);

// For programs: a JSON object with bootstrap_servers, inspector_url, cluster_id, data_dir, pid and version, and
// with inspector_token_file if there is such a file. It also has control_url and control_token unless `control` is
// null.
std::string json_ready_line(node::Node& node, const ControlPort* control, const std::string& token_file);

// The same for `--brokers`. The JSON object also has brokers, control_url and control_token. `control` may be null.
std::string ready_line(DurationNs took, const node::LocalCluster& cluster, const std::string& data_dir,
                       const std::string& token_file);
std::string json_ready_line(const node::LocalCluster& cluster, const std::string& data_dir, const ControlPort* control,
                            const std::string& token_file);

}  // namespace cordwood::server
