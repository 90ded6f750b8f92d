// A tiered log in memory for tests. A vector of uploaded segments stands in for the store.
#pragma once

#include <gmock/gmock.h>

#include <memory>
#include <vector>

#include "storage/log/tiering/log_tiering.h"
#include "storage/log_testing.h"

namespace cordwood::storage::tiering_testing {

using Epochs = std::vector<EpochEntry>;
using Aborts = std::vector<AbortedTransaction>;

// Local retention deletes every closed segment as soon as it is uploaded.
inline OpenOptions tiered_options(StopKind last_stop = StopKind::clean) {
  OpenOptions options = testing_support::small_segments(last_stop);
  options.config.remote_storage_enable = true;
  options.config.retention_ms = DurationMs{-1};
  options.config.local_retention_bytes = ByteCount{1};
  options.producer.expiration_ms = DurationMs{INT64_MAX};
  return options;
}

// Uploads every candidate.
inline std::vector<ClosedSegment> upload(PartitionLog& log, TimestampMs now = {}) {
  LogTiering& tiering = log.tiering();
  const std::vector<UploadCandidate> candidates = tiering.upload_candidates(now).value();
  std::vector<ClosedSegment> uploaded;
  for (const UploadCandidate& candidate : candidates) {
    uploaded.push_back(tiering.closed_segment(candidate).value());
    EXPECT_TRUE(tiering.set_highest_remote_offset(candidate.next_offset - OffsetDelta{1}, tiering.truncations()));
  }
  return uploaded;
}

inline RemotePrefix prefix_ending_with(const ClosedSegment& segment, Offset log_start = Offset{0}) {
  return {log_start, segment.next_offset, segment.companions.leader_epochs, segment.companions.producer_snapshot};
}

inline constexpr std::int64_t kIdempotent = 7;
inline constexpr std::int64_t kTransactional = 8;

// Writes three segments with the base offsets 0, 2 and 4, in the epochs 0, 1 and 2:
//   0  a record of kIdempotent     2  a record of kTransactional     4  the ABORT marker of kTransactional
//   1  a plain record              3  a plain record                 5  a plain record
inline void write_history(PartitionLog& log) {
  using testing_support::append;
  append(log, {.producer_id = kIdempotent});
  append(log, {});
  log.roll().value();
  append(log, {.producer_id = kTransactional, .transactional = true}, AppendOrigin::client, {1});
  append(log, {}, AppendOrigin::client, {1});
  log.roll().value();
  testing_support::append_marker(log, kTransactional, true, 0, {2});
  append(log, {}, AppendOrigin::client, {2});
}

inline Epochs history_epochs() {
  return {{{0}, {0}}, {{1}, {2}}, {{2}, {4}}};
}

// Whether the log recognizes a retry of the record at offset 0.
inline bool knows_first_batch(PartitionLog& log) {
  const AppendResult result = testing_support::append(log, {.producer_id = kIdempotent}, AppendOrigin::client, {2});
  return result.duplicate && result.base_offset == Offset{0};
}

}  // namespace cordwood::storage::tiering_testing
