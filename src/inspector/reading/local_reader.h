// A PartitionReader over the segment files of a running broker or of a data directory.
//
// Below the local start of a tiered partition, it reads remote storage, and fails as in tiers/tier_reads.h.
#pragma once

#include <memory>

#include "base/result.h"
#include "inspector/reading/partition_reader.h"
#include "inspector/sources/source.h"

namespace cordwood::inspector {

// If `at` has no log, the reader asks `source` for it once it needs the open transactions or a lookup by time. `source`
// may be null, and must otherwise outlive the reader. Fails with Errc::io or Errc::not_found.
Result<std::unique_ptr<PartitionReader>> open_local_reader(const PartitionAt& at, Source* source);

}  // namespace cordwood::inspector
