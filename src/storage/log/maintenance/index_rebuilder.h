// Rebuilds the offset and time indexes of a log.
//
// These indexes are hints. A lookup that meets a wrong entry continues without it, so the rebuild runs in the
// background. It holds the files lock. For the active segment it also holds the append lock, because appends add to
// the same files. Thread safety: any thread.
#pragma once

#include <cstddef>

#include "storage/log/state/log_context.h"
#include "storage/log/state/log_segments.h"

namespace cordwood::storage {

enum class IndexSelection { suspect, all };

// Returns the number of segments whose indexes were rebuilt.
// Errors: closed; io and no_space, after which the indexes of that segment are unchanged.
Result<std::size_t> rebuild_log_indexes(LogContext& context, const LogSegments& segments, IndexSelection selection)
    EXCLUDES(kFilesLock, kAppendLock);

}  // namespace cordwood::storage
