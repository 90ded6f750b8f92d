// The line that a broker prints on standard output once it serves requests.
#pragma once

#include <string>

#include "base/clock.h"
#include "node/node.h"

namespace cordwood::server {

// For people. `took` is the time since the process started.
std::string ready_line(DurationNs took, node::Node& node);

// For programs: a JSON object with bootstrap_servers, inspector_url, cluster_id, data_dir, pid and version.
std::string json_ready_line(node::Node& node);

}  // namespace cordwood::server
