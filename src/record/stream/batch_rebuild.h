// The step of produce validation that writes a valid batch again, with the topic's codec and the offset deltas 0, 1, 2
// and so on. Internal to record/.
//
// Thread safety: no state.
#pragma once

#include <optional>

#include "base/bytes.h"
#include "base/types.h"
#include "record/batch.h"
#include "record/compression.h"
#include "record/stream/work_memory.h"
#include "record/validation.h"

namespace cordwood::record::validation_detail {

struct CheckedRecords {
  BatchView batch;
  ByteCount plain_bytes;
  std::optional<BytesView> plain;  // absent if the records were checked as a stream
};

ValidatedBatch rebuild_batch(const CheckedRecords& source, const CompressionSettings& target,
                             const ValidationRules& rules);

// The verdict on a batch for which `memory` has a shortage.
ValidatedBatch reject_for_memory(const WorkMemory& memory);

}  // namespace cordwood::record::validation_detail
