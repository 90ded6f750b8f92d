// The fast path of produce validation: one pass that recognizes a batch in which every record is valid. Internal to
// record/.
//
// It never rejects a batch. If it has any doubt, validation.cc checks the records one by one and words the error.
// Thread safety: no state.
#pragma once

#include <optional>

#include "base/bytes.h"
#include "base/types.h"
#include "record/batch.h"
#include "record/validation.h"

namespace cordwood::record::validation_detail {

// Returns the largest timestamp of the records, or kNoTimestamp if that is larger. `plain` is the decompressed records
// section.
//
// A result means that header.record_count well-formed records fill `plain`, that their offset deltas are 0, 1, 2 and so
// on, and that `rules` accept each of them. No result means only that the batch needs the full check.
std::optional<TimestampMs> skim_records(const BatchHeader& header, BytesView plain, const ValidationRules& rules);

}  // namespace cordwood::record::validation_detail
