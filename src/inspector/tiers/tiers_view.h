// The local and remote segments of a tiered partition. Neither view contacts the store.
//
// Both fail with Errc::not_found if the partition is not tiered. Thread safety: safe for all threads.
#pragma once

#include <string>

#include "base/result.h"
#include "base/types.h"
#include "inspector/api.h"
#include "inspector/paging.h"
#include "inspector/sources/partition_at.h"
#include "inspector/views/partition_files.h"

namespace cordwood::inspector {

// If the catalog cannot be used, the result has only the local segments and a `problem`.
Result<api::Tiers> view_tiers(const PartitionAt& at, const api::TiersQuery& query, TimestampMs now);
// Also fails like TierAt::catalog.
Result<api::RemoteSegmentPage> view_remote_segments(const PartitionAt& at, Page page);

// Why a local segment of a tiered partition has not been copied, as a clause. `segment` is one of `extent`.
std::string why_not_copied(const PartitionAt& at, const ExtentAt& extent, const SegmentAt& segment, TimestampMs now);

}  // namespace cordwood::inspector
