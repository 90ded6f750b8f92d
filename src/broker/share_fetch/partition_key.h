// A topic partition as ShareFetch and ShareAcknowledge name it.
#pragma once

#include <compare>

#include "base/types.h"
#include "base/uuid.h"

namespace cordwood::broker::share_fetch {

struct PartitionKey {
  Uuid topic_id;
  PartitionId partition;
  auto operator<=>(const PartitionKey&) const = default;
};

}  // namespace cordwood::broker::share_fetch
