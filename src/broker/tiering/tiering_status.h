// What the inspector and the metrics show of a tiered partition.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/types.h"
#include "broker/tiering/catalog_source.h"
#include "remote_log/catalog/partition_catalog.h"
#include "remote_log/remote_segment.h"

namespace cordwood::broker::tiering {

// The closed local segments that have no copy yet.
struct CopyLag {
  std::int64_t segments = 0;
  ByteCount size;
  // For how long a segment has been due without any upload finishing. Segments that wait for remote.copy.lag.* or for
  // an open transaction are not due, and none is while copying is disabled.
  DurationMs age;
};

struct TaskFailure {
  std::string message;  // contains no secret
  TimestampMs time;
};

struct TieringStatus {
  remote_log::TopicIdPartition partition;
  bool is_leader = false;
  CatalogState catalog = CatalogState::loading;
  remote_log::CatalogTotals totals;  // zero unless the catalog is ready
  CopyLag lag;                       // zero on a follower
  // Why the catalog is not ready, or why the last copy or deletion failed. It is cleared by the next success.
  std::optional<TaskFailure> last_error;
};

}  // namespace cordwood::broker::tiering
