// Decides where a partition's records are read: in the local files if they have them all, and otherwise at the leader.
//
// For the errors, see leader_offsets.h. Errc::not_found also means that a directory or a single node lacks the
// partition. Thread safety: safe for all threads except event loops. The source must outlive its readers.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "inspector/reading/partition_reader.h"
#include "inspector/sources/source.h"

namespace cordwood::inspector {

// Calls `use` with a reader, and again with a new one after a transient error, for about a second.
//
// If the local replica is not in sync and the leader cannot be read, `use` gets the local files with a
// PartitionReader::doubt().
Result<void> read_partition(Source& source, const TopicPartition& partition, const Clock& clock,
                            const std::function<Result<void>(PartitionReader&)>& use);

// The functions below are for a caller that visits many partitions and makes its own retries.

// Returns one result for each of `partitions`. A follower's high watermark trails its leader's, so the leader is asked
// even if the local replica is in sync. The end of a log in a directory may be underestimated.
std::vector<Result<LogBounds>> committed_bounds(Source& source, std::span<const TopicPartition> partitions,
                                                const Clock& clock);
// The bounds of the local replica, whether or not it is in sync.
Result<LogBounds> replica_bounds(Source& source, const TopicPartition& partition);

// Returns a reader that covers `bounds`, which come from committed_bounds(). It sends no request.
Result<std::unique_ptr<PartitionReader>> open_reader(Source& source, const TopicPartition& partition,
                                                     const LogBounds& bounds);
// Returns a reader of the local replica, whether or not it is in sync.
Result<std::unique_ptr<PartitionReader>> open_replica_reader(Source& source, const TopicPartition& partition);

}  // namespace cordwood::inspector
