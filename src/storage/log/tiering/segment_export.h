// Makes the ClosedSegment of an upload candidate.
#pragma once

#include <stop_token>

#include "base/result.h"
#include "storage/log/tiering/closed_segment.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::storage {

// Implements LogTiering::closed_segment(). Call it without the log's locks.
Result<ClosedSegment> export_segment(LogParts& parts, const UploadCandidate& candidate, const std::stop_token& stop);

}  // namespace cordwood::storage
