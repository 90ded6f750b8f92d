// Recognizes the retry of a batch that the producer state has forgotten.
//
// A log remembers the last five batches of each producer, but a producer snapshot holds only the last one. So a
// restart or a truncation forgets the other four. The producer may lack the responses to all five, because they waited
// together or were lost with the connection. Rejecting their retries would make it write them a second time.
//
// Any replica may be the leader that gets those retries, and a Kafka broker does not search. So the waits overlap only
// if every replica has announced the search in its registration.
#pragma once

#include <optional>

#include "base/result.h"
#include "broker/metadata/image.h"
#include "broker/role/batch_search.h"
#include "record/batch.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker {

class RemotePartition;

// Returns the batch that `retry` repeats, if it is one of its producer's last five and precedes those that the log
// remembers. It reads batch headers backwards from there, up to a limit, and may wait for the disk. Errors: those of
// PartitionLog::read(), which are out_of_range if the batch may be in remote storage.
Result<std::optional<storage::CachedBatch>> find_forgotten_batch(const storage::PartitionLog& log,
                                                                 const record::BatchHeader& retry);
// The same, but it goes on below the local start. It also fails like `remote`.
Result<std::optional<storage::CachedBatch>> find_forgotten_remote_batch(const storage::PartitionLog& log,
                                                                        RemotePartition& remote,
                                                                        const record::BatchHeader& retry);

}  // namespace cordwood::broker
