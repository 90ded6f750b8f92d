// A RemoteSegment as a catalog stores it: without its partition, and in the usual case without any allocation.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/types.h"
#include "remote_log/catalog/metadata_record.h"
#include "remote_log/remote_segment.h"

namespace cordwood::remote_log {

class SegmentEntry {
 public:
  explicit SegmentEntry(const RemoteSegment& segment);

  void apply(const SegmentUpdate& update);
  RemoteSegment expand(const TopicIdPartition& partition) const;

  Uuid id() const { return id_; }
  Offset base_offset() const { return base_offset_; }
  Offset last_offset() const { return last_offset_; }
  ByteCount size() const { return {size_}; }
  TimestampMs max_timestamp() const { return max_timestamp_; }
  TimestampMs event_time() const { return event_time_; }
  SegmentState state() const { return state_; }
  bool may_have_txn_index() const { return !txn_index_empty_; }
  std::span<const storage::EpochEntry> epochs() const;

 private:
  struct Rare {
    std::optional<std::vector<storage::EpochEntry>> epochs;  // unless there is exactly one
    std::optional<ByteVector> custom_metadata;
  };

  Rare& rare();

  Uuid id_;
  Offset base_offset_;
  Offset last_offset_;
  TimestampMs max_timestamp_;
  TimestampMs event_time_;
  storage::EpochEntry only_epoch_;
  std::int32_t size_;  // as wide as in the record
  std::uint32_t txn_index_crc_;
  NodeId broker_;
  SegmentState state_;
  bool txn_index_empty_;
  bool has_txn_index_crc_;
  std::unique_ptr<Rare> rare_;
};

}  // namespace cordwood::remote_log
