// The parts of a record's life that concern remote storage. The partition must have a tier.
//
// Thread safety: safe for all threads except event loops.
#pragma once

#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "inspector/api.h"
#include "inspector/sources/partition_at.h"
#include "inspector/views/records_view.h"

namespace cordwood::inspector {

// Like find_log_record(), for an offset below the local start. It also fails like read_tier_batches().
Result<FoundLogRecord> find_tier_record(const PartitionAt& at, Offset offset, RecordDecoder& decoder);

// The upload of the record's segment, the deletion of its local copy, and the deletion of the record.
std::vector<api::LifeStep> tier_life_steps(const PartitionAt& at, const ExtentAt& extent, const FoundLogRecord& found,
                                           TimestampMs now);

}  // namespace cordwood::inspector
