// Verifies the batches that a read is about to serve, or on which a lookup by time has relied. See log_integrity.h.
#pragma once

#include <cstdint>
#include <optional>

#include "base/result.h"
#include "storage/health/batch_verifier.h"
#include "storage/log/read/log_reader.h"

namespace cordwood::storage {

// Whether the read should have found a batch, and began before `fresh_from`.
bool needs_verification(const ReadOptions& options, const ReadResult& result, Offset fresh_from);

// May wait for the disk. Errors: io.
Result<std::optional<BatchFault>> verify_read(io::FileSystem& fs, const ReadOptions& options, const LogRead& read,
                                              SequenceRules rules);

// A lookup by time that has been made.
struct TimeSearch {
  std::optional<TimestampMs> target;  // absent for the largest timestamp
  std::optional<FoundRecord> found;
};
enum class TimeSearchPart : std::uint8_t {
  result,   // the batch that was found
  scanned,  // and those that were skipped before it in its segment
  all,      // and the segments whose largest timestamp disagrees with their index
};
// May wait for the disk. Errors: io, corrupt, not_found.
Result<std::optional<BatchFault>> verify_time_search(const LogSegments& segments, const TimeSearch& search,
                                                     TimeSearchPart part, SequenceRules rules);

}  // namespace cordwood::storage
