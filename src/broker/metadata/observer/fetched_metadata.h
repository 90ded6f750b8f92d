// The values that QuorumFetcher, on the control loop, exchanges with MetadataReplica, on the metadata thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <variant>

#include "base/bytes.h"
#include "base/types.h"
#include "broker/metadata/log/snapshot.h"
#include "protocol/exchange.h"
#include "record/batch.h"

namespace cordwood::broker::metadata {

struct FetchedRecords {
  BytesView batches;      // unchecked; the last one may be cut off
  Offset high_watermark;  // -1 while a new leader does not know it
};

// The leader's log ends `epoch` at `end_offset`, and has no later epoch that the observer has.
struct FetchedDivergence {
  std::int32_t epoch = 0;
  Offset end_offset;
};

// A part of a snapshot file. The parts come in order; one at position 0 starts the download again.
struct FetchedSnapshotPart {
  SnapshotId id;
  FilePosition position;
  ByteCount total_size;
  BytesView bytes;
};

// One successful response of the quorum's leader.
struct FetchedMetadata {
  std::optional<NodeId> leader;
  std::int32_t leader_epoch = 0;
  std::variant<FetchedRecords, FetchedDivergence, FetchedSnapshotPart> content;
  std::shared_ptr<protocol::Frame> frame;  // owns the bytes of `content`
};

// Tells a batch apart from one that another history of the quorum has at the same offset and epoch.
struct BatchIdentity {
  Offset base_offset;
  std::int32_t epoch = 0;
  std::uint32_t crc = 0;
  bool operator==(const BatchIdentity&) const = default;
};

inline BatchIdentity identity_of(const record::BatchHeader& header) {
  return {header.base_offset, header.partition_leader_epoch, header.crc};
}

// Where the next fetch starts.
struct ReplicaPosition {
  Offset end_offset{0};
  std::int32_t last_epoch = 0;  // of the record before `end_offset`; 0 for an empty log
  Offset high_watermark{-1};    // -1 until a leader has reported one
  bool operator==(const ReplicaPosition&) const = default;
};

}  // namespace cordwood::broker::metadata
