// `cordwood --brokers N`: runs a local cluster until the process is told to stop.
#pragma once

#include "base/result.h"
#include "server/process_run.h"
#include "server/settings/broker_settings.h"

namespace cordwood::server {

// Returns the exit code.
Result<int> run_cluster(ProcessRun& process, const BrokerSettings& settings);

}  // namespace cordwood::server
