// Turns the records of a fetch, from a leader or from remote storage, into batches for a PartitionReader.
#pragma once

#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "inspector/reading/partition_reader.h"
#include "storage/log/partition_log.h"

namespace cordwood::inspector {

// The batches point into `bytes`. Leaves out the partial batch with which a response may end. Errors: corrupt.
Result<std::vector<ReadBatch>> split_fetched_batches(BytesView bytes);

// As in a read_committed consumer: an aborted transaction reaches from its first offset to its producer's next marker.
void set_fetched_outcomes(std::vector<storage::AbortedTransaction> aborted, std::vector<ReadBatch>& batches);

}  // namespace cordwood::inspector
