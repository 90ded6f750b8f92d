// Tells the traces of a power cut from other corruption in the unflushed part of a log.
#pragma once

#include "base/result.h"
#include "io/file_system.h"
#include "storage/plan/facts.h"

namespace cordwood::storage {

// The bytes in [start, end) of the segment with this base offset. The range is empty if they are missing.
struct BadBytes {
  Offset segment;
  FilePosition start;
  FilePosition end;
};

// Sets `is_unwritten` and `is_in_flight`. Errors: io.
Result<void> examine_torn_write(io::FileSystem& fs, const io::Path& directory, const BadBytes& bad,
                                recovery::MissingRange& range);

}  // namespace cordwood::storage
