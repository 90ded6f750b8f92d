// Says where a partition's records and files are, also if this broker has no replica of it.
// Thread safety: safe for all threads except event loops.
#pragma once

#include "base/clock.h"
#include "base/result.h"
#include "inspector/api.h"
#include "inspector/cluster/peers.h"
#include "inspector/sources/source.h"

namespace cordwood::inspector {

// Fails with Errc::not_found. It may wait for the partition's leader.
Result<api::PartitionLocation> view_location(Source& source, const Peers& peers, const TopicPartition& partition,
                                             const Clock& clock);

}  // namespace cordwood::inspector
