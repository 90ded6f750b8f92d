// The first part of a lookup in a tiered partition: the search among the records that are only in remote storage.
//
// Thread safety: safe for all threads except event loops.
#pragma once

#include "base/result.h"
#include "inspector/api.h"
#include "inspector/sources/partition_at.h"

namespace cordwood::inspector {

// `lookup` has its question, and gets the steps and any result. If nothing is `found`, the local log is next.
// `at` must have a log. It does nothing unless the partition has such records. Errors: those of tier_reads.h.
Result<void> look_up_in_tier(const PartitionAt& at, api::Lookup& lookup);

}  // namespace cordwood::inspector
