// A closed segment with everything that another log needs to read it and to continue after it.
//
// It is a value that does not change with its log. The indexes have been compared with the batches.
#pragma once

#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/file_range.h"
#include "base/types.h"
#include "storage/checkpoint_file.h"

namespace cordwood::storage {

// The files that accompany a .log file, in Kafka's formats.
struct SegmentCompanions {
  ByteVector offset_index;              // trimmed
  ByteVector time_index;                // trimmed
  std::optional<ByteVector> txn_index;  // absent if no transaction is aborted in the segment
  ByteVector producer_snapshot;         // at the base offset of the next segment
  ByteVector leader_epochs;             // the checkpoint of the whole log, up to the end of the segment
};

struct ClosedSegment {
  Offset base_offset;
  Offset next_offset;  // the base offset of the next segment
  TimestampMs max_timestamp = kNoTimestamp;
  std::vector<EpochEntry> epochs;  // within the segment; the first starts at base_offset
  FileRange log;                   // the whole file, which stays open even if the segment is deleted
  SegmentCompanions companions;
};

}  // namespace cordwood::storage
