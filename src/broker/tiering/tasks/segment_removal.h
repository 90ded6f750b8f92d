// Deletes remote segments in Kafka's three steps: DELETE_SEGMENT_STARTED, the objects, DELETE_SEGMENT_FINISHED.
// It is the only code of the broker that removes objects. It skips those of a segment that a restored broker has
// inherited (remote_log/shared_store_mark.h).
//
// The segments of one call belong to one partition, and are at most kMaxSegmentsPerWrite.
// Thread safety: call these on the control thread. `done` runs there, and may do so before the call returns.
#pragma once

#include <cstddef>
#include <span>
#include <stop_token>
#include <vector>

#include "broker/tiering/tasks/task_context.h"
#include "remote_log/remote_segment.h"

namespace cordwood::broker::tiering {

inline constexpr std::size_t kMaxSegmentsPerWrite = 100;

// The first step alone. It skips the segments whose deletion has begun.
void begin_removal(const TaskContext& context, std::span<const remote_log::RemoteSegment> segments,
                   CatalogLog::Done done);
// All three steps. It ends at the first failure, and a later call can finish the rest.
void remove_segments(const TaskContext& context, std::vector<remote_log::RemoteSegment> segments,
                     const std::stop_token& stop, CatalogLog::Done done);

}  // namespace cordwood::broker::tiering
