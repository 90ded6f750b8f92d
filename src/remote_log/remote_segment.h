// One copy of a segment in remote storage, as __remote_log_metadata describes it.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "base/uuid.h"
#include "storage/checkpoint_file.h"

namespace cordwood::remote_log {

// A partition of one topic. A later topic with the same name has another id.
struct TopicIdPartition {
  Uuid topic_id;
  TopicPartition name;
  friend auto operator<=>(const TopicIdPartition&, const TopicIdPartition&) = default;
};

// The values are those of the records. Only a segment in copy_finished may be read.
enum class SegmentState : std::uint8_t { copy_started = 0, copy_finished = 1, delete_started = 2, delete_finished = 3 };

struct RemoteSegment {
  TopicIdPartition partition;
  Uuid id;  // every attempt to copy a segment has its own
  Offset base_offset;
  Offset last_offset;
  ByteCount size;  // of the .log file, before any compression or encryption
  TimestampMs max_timestamp = kNoTimestamp;
  std::vector<storage::EpochEntry> epochs;     // ascending; the first starts at base_offset
  bool txn_index_empty = false;                // if set, no transaction is aborted in this segment
  std::optional<std::uint32_t> txn_index_crc;  // CRC-32C; absent without an index, and in Kafka's uploads
  std::optional<ByteVector> custom_metadata;
  SegmentState state = SegmentState::copy_started;
  NodeId broker;           // the writer of the last record
  TimestampMs event_time;  // of the last record

  bool operator==(const RemoteSegment&) const = default;
};

// Kafka's name of the state.
const char* to_string(SegmentState state);
// Names the segment, its partition and its offsets, for messages.
std::string describe(const RemoteSegment& segment);

// The value of RemoteSegment::txn_index_crc for an upload with this transaction index.
std::optional<std::uint32_t> txn_index_crc_of(const std::optional<ByteVector>& txn_index);
// Fails with Errc::corrupt if the segment has a checksum that its stored transaction index does not match.
Result<void> check_txn_index_crc(const RemoteSegment& segment, BytesView txn_index);

}  // namespace cordwood::remote_log
