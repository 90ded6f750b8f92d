// The decisions of a follower. All functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/types.h"
#include "protocol/error_code.h"
#include "storage/leader_epoch_cache.h"
#include "storage/log/write/append_batches.h"

namespace cordwood::broker {

// The request versions between brokers follow from metadata.version alone; a follower sends no ApiVersions.
std::int16_t replica_fetch_version(std::int16_t metadata_version);
std::int16_t replica_list_offsets_version(std::int16_t metadata_version);

// Where a follower truncates when the leader responds with a diverging epoch (KIP-101, KIP-279, KIP-595). `local` is
// the follower's own end offset for `leader.epoch`. If the follower never had that epoch, the next fetch may diverge
// again, at an earlier one.
Offset truncation_offset(const storage::EpochEndOffset& leader, const storage::EpochEndOffset& local, Offset log_end);

// The offsets of a log, from `start` up to `end` (exclusive).
struct LogBounds {
  Offset start;
  Offset end;
};

struct CheckedRecords {
  storage::ReplicatedBatches accepted;
  // The follower's log is empty and begins inside the first batch. It must restart at this offset before the append.
  std::optional<Offset> restart_at;
  // Why the batches after the accepted ones are rejected. An incomplete last batch is no corruption, nor is one of an
  // epoch above that of the fetch: the leader has read it after it became a follower itself (KAFKA-18723).
  std::optional<std::string> corruption;
};
// Checks the records of one partition that were fetched at `local.end`. The result points into `records`.
CheckedRecords check_fetched_records(BytesView records, const LogBounds& local, LeaderEpoch fetch_epoch);

// What a follower does after OFFSET_OUT_OF_RANGE.
enum class OutOfRangeAction : std::uint8_t {
  truncate_to_leader_end,
  restart_at_leader_start,
  retry,  // The leader's log contains the fetch offset by now.
};
OutOfRangeAction resolve_out_of_range(Offset log_end, const LogBounds& leader);

// Whether the error usually means that the leader has yet to see the metadata that the follower has seen.
bool is_metadata_race(protocol::ErrorCode error);

// The delay after `failures` (at least 1) consecutive failures that are likely to pass at once. It doubles up to
// `limit`.
DurationMs quick_retry_delay(int failures, DurationMs limit);

}  // namespace cordwood::broker
