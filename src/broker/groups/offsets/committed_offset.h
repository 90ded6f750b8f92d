#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/types.h"
#include "base/uuid.h"

namespace cordwood::broker::groups {

// The position of a group in one partition.
struct CommittedOffset {
  Offset offset;
  std::int32_t leader_epoch = -1;
  std::string metadata;
  TimestampMs committed_at;
  std::optional<TimestampMs> expires_at;  // set only by the retention time of OffsetCommit v2 to v4
  Uuid topic_id;
  bool operator==(const CommittedOffset&) const = default;
};

}  // namespace cordwood::broker::groups
