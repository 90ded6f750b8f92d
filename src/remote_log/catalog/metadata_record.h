// The records of __remote_log_metadata, in Kafka's format, and the partition that each belongs in. Keys are null.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "remote_log/remote_segment.h"

namespace cordwood::remote_log {

inline constexpr std::string_view kMetadataTopic = "__remote_log_metadata";

// Type 1: a segment enters another state.
struct SegmentUpdate {
  TopicIdPartition partition;
  Uuid id;
  SegmentState state = SegmentState::copy_finished;
  std::optional<ByteVector> custom_metadata;  // replaces that of the segment
  NodeId broker;
  TimestampMs event_time;

  bool operator==(const SegmentUpdate&) const = default;
};

// Type 2. Kafka 4.4.0 reads it, but never writes it.
struct PartitionDeletion {
  enum class State : std::uint8_t { marked = 0, started = 1, finished = 2 };

  TopicIdPartition partition;
  State state = State::marked;
  NodeId broker;
  TimestampMs event_time;

  bool operator==(const PartitionDeletion&) const = default;
};

// Type 3, of Kafka's former snapshot files. It names no partition, so no catalog can apply it.
struct SegmentSnapshot {
  RemoteSegment segment;

  bool operator==(const SegmentSnapshot&) const = default;
};

// A RemoteSegment is type 0, which announces a copy.
using MetadataRecord = std::variant<RemoteSegment, SegmentUpdate, PartitionDeletion, SegmentSnapshot>;

// The update that moves `segment` to `state`, and repeats its custom metadata.
SegmentUpdate update_of(const RemoteSegment& segment, SegmentState state, NodeId broker, TimestampMs now);

ByteVector encode_record(const MetadataRecord& record);
// Fails with Errc::unsupported for an unknown type or version, and with Errc::corrupt for any other bad value.
Result<MetadataRecord> decode_record(BytesView value);

// The partition of __remote_log_metadata that holds the records of `partition`. `partition_count` is positive.
PartitionId metadata_partition_of(const TopicIdPartition& partition, std::int32_t partition_count);

}  // namespace cordwood::remote_log
