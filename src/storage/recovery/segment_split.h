// Decides whether recovery splits a segment because its offsets do not fit the 32 bits of an index entry.
// split_segment() in log_loader.h carries the split out, and `cordwood verify` predicts it.
#pragma once

#include "base/file_range.h"
#include "base/result.h"
#include "base/types.h"
#include "record/walk.h"

namespace cordwood::storage {

// Whether `entry`, which is at `position` in the first `end` bytes of `log`, is more than 2^31-1 above `base` and
// in ascending order: it reaches `next_offset`, and the batch after it, if there is one, is higher still. A high offset
// that is out of order is corrupt instead. Errors: io.
Result<bool> needs_split(const ByteSource& log, FilePosition end, Offset base, Offset next_offset,
                         FilePosition position, const record::EntryInfo& entry);

}  // namespace cordwood::storage
