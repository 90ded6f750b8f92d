#include "remote_log/remote_segment.h"

#include <fmt/format.h>

namespace cordwood::remote_log {

const char* to_string(SegmentState state) {
  switch (state) {
    case SegmentState::copy_started:
      return "COPY_SEGMENT_STARTED";
    case SegmentState::copy_finished:
      return "COPY_SEGMENT_FINISHED";
    case SegmentState::delete_started:
      return "DELETE_SEGMENT_STARTED";
    case SegmentState::delete_finished:
      return "DELETE_SEGMENT_FINISHED";
  }
  return "UNKNOWN";
}

std::string describe(const RemoteSegment& segment) {
  return fmt::format("remote segment {} of {} (offsets {} to {})", segment.id.to_string(),
                     segment.partition.name.to_string(), segment.base_offset, segment.last_offset);
}

}  // namespace cordwood::remote_log
