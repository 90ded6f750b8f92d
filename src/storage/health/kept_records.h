// Saves the records that replication is about to remove from a log, although they may have been committed.
#pragma once

#include <string>
#include <string_view>

#include "base/types.h"
#include "io/file_system.h"

namespace cordwood::storage {

// A replica saves nothing more once the damaged/ directory of its partition holds this much.
inline constexpr ByteCount kMaxKeptBytes{1024 * MiB};

// The bytes from `position` in the segment with the base offset `first_segment`, up to the end of `last_segment`.
struct RemovedPart {
  Offset first_segment;
  FilePosition position{0};
  Offset last_segment{INT64_MAX};
};

// Copies the part into a new cut in damaged/, oldest records first, as far as kMaxKeptBytes and the disk allow. `why`
// is a sentence for its report. Returns a sentence for the log that says what was saved.
std::string keep_removed_records(io::FileSystem& fs, const io::Path& directory, const RemovedPart& part,
                                 std::string_view why);

}  // namespace cordwood::storage
