#include "remote_log/remote_segment.h"

#include <fmt/format.h>

#include "base/crc32c.h"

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

std::optional<std::uint32_t> txn_index_crc_of(const std::optional<ByteVector>& txn_index) {
  return txn_index ? std::optional(crc32c(*txn_index)) : std::nullopt;
}

Result<void> check_txn_index_crc(const RemoteSegment& segment, BytesView txn_index) {
  if (!segment.txn_index_crc) return {};
  const std::uint32_t computed = crc32c(txn_index);
  if (computed == *segment.txn_index_crc) return {};
  return Error{Errc::corrupt, fmt::format("its transaction index has CRC {:#010x}, but the catalog says {:#010x}",
                                          computed, *segment.txn_index_crc)};
}

}  // namespace cordwood::remote_log
