// Copies records from one batch into the records section of another, with new timestamp and offset deltas.
//
// A copy is in the form of Kafka's own writer: no attribute bits, the shortest varints, and -1 for null.
// Thread safety: no state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "base/bytes.h"
#include "base/result.h"
#include "record/batch.h"
#include "record/compression.h"
#include "record/record.h"
#include "record/record_walk.h"
#include "record/stream/work_memory.h"

namespace cordwood::record {

struct RecordDeltas {
  std::int64_t timestamp = 0;
  std::int32_t offset = 0;
};

// `shape` must be a well-formed record with its pointers.
void append_record(const RecordShape& shape, RecordDeltas deltas, ByteVector& out);

struct CopyTarget {
  CompressionSettings compression;
  std::size_t expected_plain_bytes = 0;
  std::size_t max_bytes = SIZE_MAX;  // after compression
};

// Returns the new deltas of a record, or nothing to leave it out. The shape is filled only up to `key_size`.
using ChooseRecord = std::function<std::optional<RecordDeltas>(std::int32_t index, const RecordShape&)>;

// Streams the chosen records of `batch` through the target's codec, and appends the result to `out`. Returns false, and
// appends nothing, if that would exceed `target.max_bytes`; `choose` has seen every record even then.
//
// The records of `batch` must have been checked. A record too large to be held keeps the encoding of its value and
// headers. Errors: locked if the memory is short.
Result<bool> copy_records(const BatchView& batch, const DecompressionLimits& limits, const CopyTarget& target,
                          const ChooseRecord& choose, WorkMemory& memory, ByteVector& out);

}  // namespace cordwood::record
