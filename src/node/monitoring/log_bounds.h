// The offsets of a partition against which the lag of a group is measured.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/types.h"

namespace cordwood::node {

struct LogBounds {
  Offset start;
  Offset expiring_end;  // see storage/log/retention_outlook.h; at most `start` if nothing is known to expire
  Offset high_watermark;
};

// By topic and partition. A value is absent while it is unknown.
using TopicBounds = std::map<PartitionId, std::optional<LogBounds>>;
using BoundsTable = std::map<std::string, TopicBounds, std::less<>>;

}  // namespace cordwood::node
