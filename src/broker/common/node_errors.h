// Words the error with which another node has rejected a request of this broker.
#pragma once

#include <string>

#include "protocol/error_code.h"

namespace cordwood::broker {

// Returns the name of the error, followed by the remedy if this broker lacks a permission. A leader reports a follower
// without CLUSTER_ACTION as TOPIC_AUTHORIZATION_FAILED.
inline std::string describe_node_error(protocol::ErrorCode error) {
  using protocol::ErrorCode;
  std::string text(protocol::name_of(error));
  if (error == ErrorCode::CLUSTER_AUTHORIZATION_FAILED || error == ErrorCode::TOPIC_AUTHORIZATION_FAILED) {
    text += " (add this broker's principal to super.users on that node, or allow it ClusterAction on the cluster)";
  }
  return text;
}

}  // namespace cordwood::broker
