// Reads from partition directories the facts that a metadata log would otherwise provide: the producer ids in use, the
// last leader epoch, and the partition count of a coordinator's topic.
//
// Nothing is written. Corrupt ranges are skipped. Thread safety: these are plain functions.
#pragma once

#include <cstdint>
#include <map>

#include "base/result.h"
#include "io/file_system.h"

namespace cordwood::broker::metadata {

// Returns the lowest id that can be handed out, given that `next` was free so far and `used` is taken.
//
// Ids of 2^62 and above are ignored. No broker hands them out, so they were invented by a client or come from a corrupt
// header, and skipping past them would exhaust the id space.
std::int64_t producer_id_after(std::int64_t used, std::int64_t next);

// Rounds `next` up to the start of a block of 1000 ids. The previous broker may have handed out the rest of the block
// to producers that have not written yet.
std::int64_t producer_id_block_start(std::int64_t next);

struct PartitionSurvey {
  std::int64_t next_producer_id = 0;  // above every producer id in the batches and snapshots
  std::int32_t highest_leader_epoch = 0;
};

// Reads every batch header. The snapshots are not enough: they omit expired producers, which return when recovery
// replays the log. Fails only with I/O errors.
Result<PartitionSurvey> survey_partition(io::FileSystem& fs, const io::Path& directory);

// Returns an id above every producer in the partition's readable snapshots. The log may be recovering concurrently.
std::int64_t next_producer_id_in_snapshots(io::FileSystem& fs, const io::Path& directory);

// Infers the partition count of __consumer_offsets or __transaction_state from some of its partitions.
//
// A coordinator looks for a key in partition hash(key) % count, so the right count maps the stored keys to the
// partitions that hold them. If several counts fit equally well, Kafka's default of 50 is preferred, then the smallest.
// Without any key the result is the highest index + 1. `directories` maps index to path and must not be empty.
Result<std::int32_t> infer_coordinator_partition_count(io::FileSystem& fs,
                                                       const std::map<std::int32_t, io::Path>& directories);

}  // namespace cordwood::broker::metadata
