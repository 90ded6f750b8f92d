// The producer snapshot at the base offset of a segment.
//
// Once the earlier segments are only remote, that snapshot is all that a log knows about their producers. It is
// therefore uploaded with the segment before it, and must be durable before that segment is deleted.
#pragma once

#include <cstddef>

#include "base/bytes.h"
#include "base/result.h"
#include "storage/log/state/log_context.h"
#include "storage/log/state/log_ledger.h"
#include "storage/log/state/log_segments.h"

namespace cordwood::storage {

// Returns the snapshot at the base offset of `list[index]`, and syncs its file. A missing or corrupt one is rebuilt
// from an earlier snapshot and the batches; on a full disk it is only returned. `list` must be the log's current
// segments. Errors: io, not_found.
Result<ByteVector> secure_boundary_snapshot(const LogContext& context, const LogSegments& segments, LogLedger& ledger,
                                            const SegmentList& list, std::size_t index) REQUIRES(kFilesLock)
    EXCLUDES(kAppendLock);

}  // namespace cordwood::storage
