// Saves the records that replication is about to remove from a log, although they may have been committed.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"

namespace cordwood::storage {

// The bytes from `position` in the segment with the base offset `first_segment`, up to the end of `last_segment`.
struct RemovedPart {
  Offset first_segment;
  FilePosition position{0};
  Offset last_segment{INT64_MAX};
};

// Durably copies all of the part into damaged/. `why` is a sentence for its report. Returns a sentence for the log that
// says where the copy is. After an error, the caller must keep the records; the incomplete copy has been removed.
// Errors: io, no_space, not_found.
Result<std::string> keep_removed_records(io::FileSystem& fs, const io::Path& directory, const RemovedPart& part,
                                         std::string_view why);

}  // namespace cordwood::storage
