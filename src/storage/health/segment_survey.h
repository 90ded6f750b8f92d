// Divides a .log file into the batches that can be trusted and the holes between them.
//
// A batch is trusted if its checksum is right and its neighbours confirm its offset and its leader epoch. Blocks that
// the disk cannot read count as corrupt.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/file_range.h"
#include "base/result.h"
#include "storage/health/batch_verifier.h"

namespace cordwood::storage {

// Adjacent trusted batches, of about a megabyte at most.
struct TrustedRun {
  FilePosition start;
  FilePosition end;
  Offset end_offset;
  std::int32_t last_epoch = -1;
};

// The bytes in [start, end) stand where the offsets in [from, to) belong. Either range may be empty.
struct Hole {
  Offset segment;  // its base offset
  FilePosition start;
  FilePosition end;
  Offset from;
  std::optional<Offset> to;  // absent at the end of the log
  std::int32_t epoch_before = -1;
  std::int32_t epoch_after = INT32_MAX;
  // The batches among those bytes that have a valid checksum, and the highest end offset that they claim.
  ByteCount doubtful_bytes;
  Offset doubtful_end{0};
  std::vector<BatchInfo> first_doubtful;  // at most two
  // The last batch of the file, if its offset is possible, but the next segment does not begin after it.
  std::optional<BatchInfo> unconfirmed;
  // Set if those batches fill the hole, and only their leader epochs are in doubt. It is the end of the last one.
  std::optional<Offset> whole_until;
  bool precedes_segments = false;  // it ends at the first segment of the log

  ByteCount size() const { return end - start; }
};

struct SegmentSurvey {
  std::vector<TrustedRun> runs;
  std::vector<Hole> holes;
  Offset end_offset;       // of the last trusted batch, or the base offset
  Offset last_gap_end{0};  // of the last gap that is no hole
  ByteCount size;
};

// `next_base` is absent for the last segment. The offsets of `given_up` are holes, whatever the file has there.
// Errors: io if the process is out of descriptors or memory.
Result<SegmentSurvey> survey_segment(const ByteSource& file, ByteCount size, Offset base,
                                     std::optional<Offset> next_base, SequenceRules rules,
                                     const GivenUpRanges& given_up);

// A view of `file` in which the blocks that fail with an I/O error read as zeros.
std::shared_ptr<const ByteSource> with_unreadable_blocks_zeroed(std::shared_ptr<const ByteSource> file, ByteCount size);

}  // namespace cordwood::storage
