// Creates the topics of the --topic flags.
#pragma once

#include <functional>
#include <vector>

#include "base/result.h"
#include "broker/broker.h"
#include "server/command_line.h"

namespace cordwood::server {

// Returns once the controller has all topics. An existing topic is never changed, because more partitions would move
// keys; if its partition count differs, the broker logs a warning. Fails with the first topic that is rejected.
Result<void> create_startup_topics(broker::Broker& broker, const std::vector<StartupTopic>& topics);

// Returns once this broker knows the topics and has created its replicas of them. A cluster member learns of a topic
// after its controller. Fails with Errc::closed when `stop_requested`, which is polled, returns true.
Result<void> wait_for_startup_topics(broker::Broker& broker, const std::vector<StartupTopic>& topics,
                                     const std::function<bool()>& stop_requested);

}  // namespace cordwood::server
