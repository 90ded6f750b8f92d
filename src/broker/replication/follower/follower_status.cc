#include "broker/replication/follower/follower_status.h"

namespace cordwood::broker {

const char* to_string(FollowerState state) {
  switch (state) {
    case FollowerState::fetching:
      return "fetching";
    case FollowerState::throttled:
      return "throttled";
    case FollowerState::retrying:
      return "retrying";
    case FollowerState::failed:
      return "failed";
  }
  return "unknown";
}

}  // namespace cordwood::broker
