// The state with which a tiered log continues when all its local segments are removed.
#pragma once

#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "storage/checkpoint_file.h"
#include "storage/producer/producer_state.h"

namespace cordwood::storage {

struct RemotePrefix;

struct RestartPoint {
  Offset log_start;
  Offset next_offset;                    // of the empty segment; at or above log_start
  std::vector<EpochEntry> epochs;        // ascending, and below next_offset
  std::vector<ProducerEntry> producers;  // at next_offset
};

// Errors: corrupt if a companion is malformed or does not belong to that offset; invalid for the offsets.
Result<RestartPoint> decode_restart_point(const RemotePrefix& prefix);

}  // namespace cordwood::storage
