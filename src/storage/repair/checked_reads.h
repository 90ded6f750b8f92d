// Verifies what a read of a watched log is about to serve. See log_integrity.h.
#pragma once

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

}  // namespace cordwood::storage
