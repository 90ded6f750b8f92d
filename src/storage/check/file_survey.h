// Finds every batch with a good checksum in a corrupt .log file, whatever its base offset says.
#pragma once

#include <cstdint>
#include <vector>

#include "base/file_range.h"
#include "base/result.h"
#include "base/types.h"
#include "storage/check/partition_check.h"

namespace cordwood::storage {

struct SurveyedBatch {
  FilePosition start;
  FilePosition end;
  // The base offset in the file, which no checksum covers: any number is possible. For magic 0 and 1 it is the offset
  // of the last message.
  std::int64_t stored_offset = 0;
  std::int64_t span = 1;  // how many offsets the batch takes; at least 1
  std::int64_t records = 1;
  std::uint32_t crc = 0;
  bool is_movable = false;  // false for a compressed message of magic 0 or 1, whose span is not known here
  bool has_producer = false;
};

// The batches of the first `size` bytes of `log`, by position. With CheckDepth::records a batch whose records do not
// parse is skipped. Errors: io.
Result<std::vector<SurveyedBatch>> survey_file(const ByteSource& log, ByteCount size, Offset base, CheckDepth depth);

}  // namespace cordwood::storage
