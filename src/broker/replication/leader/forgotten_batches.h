// Recognizes the retry of a batch that the producer state has forgotten.
//
// A log remembers the last five batches of each producer, but a producer snapshot holds only the last one. So a
// restart or a truncation forgets the other four. A leader that overlaps the waits of pipelined requests can have all
// five in its log without a response. Rejecting their retries would make the producer write them a second time.
//
// Any replica may be the leader that gets those retries, and a Kafka broker does not search. So the waits overlap only
// if every replica has announced the search in its registration.
#pragma once

#include <optional>
#include <string_view>

#include "base/result.h"
#include "broker/metadata/image.h"
#include "record/batch.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker {

// A member registers this feature with the levels 0 to 1. It is never finalized. Kafka's controller stores features
// that it does not know, and replaces them when another process registers with the same node id.
inline constexpr std::string_view kBatchSearchFeature = "cordwood.batch.search.version";

// Whether every replica of the partition has registered kBatchSearchFeature, including those that are out of sync or
// being added. False if the partition or a registration is unknown.
bool all_replicas_find_forgotten_batches(const metadata::Image& image, const TopicPartition& partition);

// Returns the batch that `retry` repeats, if it is one of its producer's last five and precedes those that the log
// remembers. It reads batch headers backwards from there, up to a limit, and may wait for the disk. Errors: those of
// PartitionLog::read().
Result<std::optional<storage::CachedBatch>> find_forgotten_batch(const storage::PartitionLog& log,
                                                                 const record::BatchHeader& retry);

}  // namespace cordwood::broker
