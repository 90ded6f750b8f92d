// Sends an admin request to a group's coordinator, and follows the coordinator when it moves.
#pragma once

#include <string>
#include <string_view>

#include "client/cluster.h"

namespace cordwood::client {

inline bool has_coordinator_moved(protocol::ErrorCode code) {
  return code == protocol::ErrorCode::NOT_COORDINATOR || code == protocol::ErrorCode::COORDINATOR_NOT_AVAILABLE;
}

// Whether Kafka's admin client repeats a group request after this error.
inline bool is_transient_group_error(protocol::ErrorCode code) {
  return has_coordinator_moved(code) || code == protocol::ErrorCode::COORDINATOR_LOAD_IN_PROGRESS ||
         code == protocol::ErrorCode::NETWORK_EXCEPTION;
}

// Calls `ask` with the link to the coordinator until its outcome is no transient error. `call` names the operation in a
// timeout message.
template <class T, class Ask>
Outcome<T> ask_coordinator(Cluster& cluster, const std::string& group, std::string_view call, MonotonicNs deadline,
                           Ask ask) {
  const std::string finding = std::string(call) + "(api=FIND_COORDINATOR)";
  for (int attempt = 0;; ++attempt) {
    Link* link = TRY(cluster.coordinator(CoordinatorType::group, group, finding, deadline));
    Outcome<T> outcome = ask(*link);
    if (outcome || !is_transient_group_error(outcome.error().code)) return outcome;
    if (has_coordinator_moved(outcome.error().code) || link->broken()) {
      cluster.forget_coordinator(CoordinatorType::group, group);
    }
    TRY(cluster.back_off(attempt, call, deadline));
  }
}

}  // namespace cordwood::client
