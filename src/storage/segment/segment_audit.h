// Compares the index files of an open log with its batches, before the broker trusts or rebuilds them.
//
// The caller must keep the segment in question from being truncated or renamed meanwhile. Appends are allowed only
// where a function says so.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "storage/index/txn_index_audit.h"
#include "storage/log_config.h"
#include "storage/segment/segment.h"

namespace cordwood::storage {

struct AuditedTxnIndex {
  TxnIndexVerdict verdict;
  std::optional<Offset> first_open_at_end;  // see TxnIndexAudit::first_open_offset()
};

// Audits the .txnindex of `segments[index]`. A sound index usually costs one pass over the batch headers of that
// segment. Earlier segments and checksums are read only before the index is declared wrong. Errors: io.
// With `scan_end`, the position of `log_end` in the segment, batches other than markers may be appended meanwhile.
Result<AuditedTxnIndex> audit_txn_index(io::FileSystem& fs, const io::Path& directory, const SegmentList& segments,
                                        std::size_t index, Offset log_start, Offset log_end,
                                        std::optional<FilePosition> scan_end = {});

// The state of a segment's offset index and time index.
struct AuditedIndexes {
  enum class State {
    sound,
    improvable,  // no entry is wrong, but a rebuild makes lookups faster or takes them past a corrupt range
    wrong,
  };
  State state = State::sound;
  std::string file;  // the name of the index, unless both are sound
  std::string why;
};

enum class SegmentRole { closed, active };

// A lookup suspects an index after a long scan or a mismatch. That also happens to a sound index: with batches of more
// than a megabyte, after index.interval.bytes was lowered, during an append or a truncation, and where the .log is
// corrupt. This function finds out, by reading all batch headers of the segment. Errors: io.
Result<AuditedIndexes> audit_indexes(io::FileSystem& fs, const Segment& segment, SegmentRole role,
                                     const LogConfig& config);

}  // namespace cordwood::storage
