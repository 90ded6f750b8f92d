// One partition's part of a request to the share coordinator, and its result.
#pragma once

#include <cstdint>
#include <functional>

#include "broker/share_state/partition_state.h"
#include "broker/share_state/persister.h"

namespace cordwood::broker::share_state {

// The methods of Persister.
enum class Action : std::uint8_t { initialize, read, write, read_summary, remove };

struct Command {
  Action action = Action::read_summary;
  Key key;
  PartitionState state;  // an action ignores the fields that its request lacks
};

struct Reply {
  Status status;
  PartitionState state;  // only after a successful read; the fields that its response lacks are not set
};

using ReplyCallback = std::function<void(Reply)>;

}  // namespace cordwood::broker::share_state
