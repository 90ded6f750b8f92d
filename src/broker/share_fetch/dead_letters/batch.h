// Builds the records of a dead-letter topic (KIP-1191).
//
// There is one record for each offset. Its headers name the original and say why it was given up. Its key and value are
// null unless the group copies records. They also stay null if the original is gone, cannot be read or does not fit.
#pragma once

#include <cstdint>
#include <deque>
#include <string_view>

#include "base/bytes.h"
#include "base/file_range.h"
#include "broker/share_fetch/partition/types.h"

namespace cordwood::storage {
class PartitionLog;
}

namespace cordwood::broker::share_fetch {

struct DeadLetterBatchOptions {
  std::string_view group_id;
  TopicPartition source;
  const storage::PartitionLog* originals = nullptr;  // set to copy keys and values
  ByteCount max_message_bytes;                       // of the dead-letter topic
  TimestampMs now;
  // The batches from the first offset on, if that is only in remote storage. An empty range means that they cannot be
  // read.
  const FileRange* remote_originals = nullptr;
};

struct DeadLetterBatch {
  ByteVector bytes;
  std::int64_t count = 0;  // of records; none if the first one needs `remote_originals`
};

// Builds one batch from the first offsets of `letters`, which must not be empty. With `originals`, it waits for the
// disk.
DeadLetterBatch build_dead_letter_batch(const std::deque<DeadLetters>& letters, const DeadLetterBatchOptions& options);

// Removes the first `count` offsets.
void drop_dead_letters(std::deque<DeadLetters>& letters, std::int64_t count);

}  // namespace cordwood::broker::share_fetch
