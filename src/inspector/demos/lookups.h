// Traces an offset lookup for the demos and the playground.
#pragma once

#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "storage/index/lookup_trace.h"
#include "storage/log/partition_log.h"

namespace cordwood::inspector::demos {

// The engine scans a segment of up to 8 KiB without its index, so the search in such a segment is traced twice.
struct OffsetSearch {
  std::vector<storage::LookupStep> as_taken;  // the steps of a fetch
  std::vector<storage::LookupStep> by_index;  // the steps of that fetch if the segment were larger
  storage::BatchInfo batch;
};

// The log must hold a record at `target`. Fails with Errc::invalid if the two searches end at different batches.
Result<OffsetSearch> search_offset(const storage::PartitionLog& log, Offset target);

}  // namespace cordwood::inspector::demos
