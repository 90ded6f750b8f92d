// Creates the topics of the --topic flags.
#pragma once

#include <vector>

#include "base/result.h"
#include "broker/broker.h"
#include "server/command_line.h"

namespace cordwood::server {

// Returns once all topics exist and have leaders. An existing topic is never changed, because more partitions would
// move keys; if its partition count differs, the broker logs a warning. Fails with the first topic that is rejected.
Result<void> create_startup_topics(broker::Broker& broker, const std::vector<StartupTopic>& topics);

}  // namespace cordwood::server
