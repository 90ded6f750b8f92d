// Reads one partition for a fetch: which records it may see, or which error it gets.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "broker/fetch/dependencies.h"
#include "broker/replication/fetch_session.h"
#include "broker/replication/partition.h"
#include "protocol/error_code.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker {

inline constexpr std::int32_t kDebuggingFetcher = -2;

// What holds for all partitions of a fetch.
struct FetchReader {
  std::int32_t replica_id = -1;  // -1 consumer, -2 debugging consumer (needs no leader), >= 0 follower
  bool read_committed = false;
  bool by_topic_id = false;
  bool is_denied = false;          // it named a replica id without CLUSTER_ACTION, so it may read nothing
  bool may_read_follower = false;  // a consumer that understands KIP-392, in a cluster
  std::string rack;                // of a consumer; empty unless the replica selector uses it
  // These are set for a follower only.
  std::int64_t broker_epoch = -1;
  bool has_stale_broker_epoch = false;
  bool may_join_isr = false;
  bool is_repairing = false;  // another replica or the operator, who may read to the log end of any replica

  bool is_follower() const { return replica_id >= 0; }
  bool needs_leader() const { return !may_read_follower && !is_repairing && replica_id != kDebuggingFetcher; }
};

struct FetchParams {
  FetchReader reader;
  std::int64_t min_bytes = 0;
  std::int64_t max_bytes = 0;
  std::int64_t max_wait_ms = 0;
  bool has_byte_quota = false;
};

struct FetchReading {
  protocol::ErrorCode error = protocol::ErrorCode::NONE;
  // Null when there is no such partition here.
  std::shared_ptr<Partition> partition;
  // The offsets count without an error, and with OFFSET_MOVED_TO_TIERED_STORAGE. The range has bytes only when there is
  // neither an error nor a divergence.
  storage::ReadResult result;
  std::optional<storage::EpochEndOffset> divergence;
  // Where reading must end for this reader: high watermark, last stable offset or log end.
  Offset visible_end;
  // Nothing is gained by waiting for more: the bytes lie in a segment that is closed.
  bool in_closed_segment = false;
  bool is_throttled = false;                // the replication quota withholds the records
  bool has_newer_high_watermark = false;    // than the one that a follower has named (KIP-1166)
  bool is_remote = false;                   // the offset lies below the local start
  std::optional<NodeId> preferred_replica;  // the consumer is sent there, and gets no records

  std::int64_t bytes() const { return result.range.size.value; }
  // An answer is due whatever the other partitions have.
  bool is_due() const {
    return error != protocol::ErrorCode::NONE || divergence || in_closed_segment || has_newer_high_watermark ||
           preferred_replica;
  }
};

struct FetchBudget {
  ByteCount max_bytes;
  bool at_least_one_batch = false;
};

Located locate_for_fetch(const FetchDependencies& deps, const FetchReader& reader, const FetchKey& key);

// Checks that this broker's role, and the leader epoch, allow `reader` to fetch from the partition.
protocol::ErrorCode check_fetch_role(const Partition& partition, const FetchReader& reader,
                                     const FetchPartition& asked);

// Compares the epoch of the reader's last record with the log, and sets `divergence` if the reader must truncate.
protocol::ErrorCode check_fetch_divergence(const storage::PartitionLog& log, const FetchPartition& asked,
                                           std::optional<storage::EpochEndOffset>& divergence);

// Finds and checks a partition without waiting for a disk. `reading` must be empty. Returns how to read the log of
// `reading.partition`, or nullopt if `reading` is complete without that.
std::optional<storage::ReadOptions> prepare_fetch_read(const FetchDependencies& deps, const Exchange& exchange,
                                                       const FetchReader& reader, const FetchPartition& asked,
                                                       FetchBudget budget, FetchReading& reading);

// Reads the log and loads the records into the page cache, so that sending them does not wait. Reports a failure to
// LogFailures. This may wait for the disk, so it runs on the I/O pool.
Result<storage::ReadResult> read_from_disk(const FetchDependencies& deps, const storage::PartitionLog& log,
                                           const storage::ReadOptions& options);

// A result with the offsets of the log and no records.
storage::ReadResult offsets_only(const storage::PartitionLog& log);

// Completes `reading` with the outcome of the read that prepare_fetch_read() asked for.
void finish_fetch_read(const FetchPartition& asked, storage::ReadLimit limit, Result<storage::ReadResult> read,
                       FetchReading& reading);

}  // namespace cordwood::broker
