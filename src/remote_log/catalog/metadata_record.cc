#include "remote_log/catalog/metadata_record.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "base/text/murmur2.h"
#include "protocol/wire.h"
#include "remote_log/catalog/remote_log_metadata_records.h"

namespace cordwood::remote_log {
namespace {

using SegmentWire = records::RemoteLogSegmentMetadataRecord;
using UpdateWire = records::RemoteLogSegmentMetadataUpdateRecord;
using DeletionWire = records::RemotePartitionDeleteMetadataRecord;
using SnapshotWire = records::RemoteLogSegmentMetadataSnapshotRecord;

constexpr std::uint32_t kRecordFrameVersion = 1;
constexpr std::int16_t kRecordVersion = 0;

template <class Wire>
ByteVector encode_framed(const Wire& wire) {
  protocol::Encoder encoder(protocol::Form::flexible);
  encoder.uvarint(kRecordFrameVersion);
  encoder.uvarint(Wire::kRecordId);
  encoder.uvarint(kRecordVersion);
  records::encode(wire, encoder, kRecordVersion);
  return encoder.take_bytes();
}

template <class Wire>
Result<Wire> decode_wire(protocol::Decoder& decoder) {
  Wire wire;
  records::decode(wire, decoder, kRecordVersion);
  if (!decoder.ok() || decoder.remaining() > 0) return Error{Errc::corrupt, fmt::format("malformed {}", Wire::kName)};
  return wire;
}

template <class Wire>
void put_partition(Wire& wire, const TopicIdPartition& partition) {
  wire = {partition.name.topic, partition.topic_id, partition.name.partition.value};
}

template <class Wire>
TopicIdPartition partition_in(const Wire& wire) {
  return {wire.id, {wire.name, {wire.partition}}};
}

template <class State>
Result<State> state_in(std::int8_t value, State last) {
  if (value < 0 || value > static_cast<std::int8_t>(last)) {
    return Error{Errc::corrupt, fmt::format("unknown state {}", value)};
  }
  return static_cast<State>(value);
}

// Types 0 and 3 differ only in how they name the segment.
template <class Wire>
Wire segment_wire_of(const RemoteSegment& segment) {
  Wire wire;
  wire.start_offset = segment.base_offset.value;
  wire.end_offset = segment.last_offset.value;
  wire.broker_id = segment.broker.value;
  wire.max_timestamp_ms = segment.max_timestamp.value;
  wire.event_timestamp_ms = segment.event_time.value;
  for (const storage::EpochEntry& entry : segment.epochs) {
    wire.segment_leader_epochs.push_back({entry.epoch.value, entry.start_offset.value});
  }
  wire.segment_size_in_bytes = static_cast<std::int32_t>(segment.size.value);
  wire.custom_metadata = segment.custom_metadata;
  wire.remote_log_segment_state = static_cast<std::int8_t>(segment.state);
  wire.txn_index_empty = segment.txn_index_empty;
  if (segment.txn_index_crc) wire.txn_index_crc = *segment.txn_index_crc;
  return wire;
}

template <class Wire>
Result<RemoteSegment> segment_in(const Wire& wire, const TopicIdPartition& partition, Uuid id) {
  if (wire.start_offset < 0 || wire.end_offset < wire.start_offset || wire.end_offset == INT64_MAX ||
      wire.segment_size_in_bytes < 0) {
    return Error{Errc::corrupt, fmt::format("a segment cannot have the offsets {} to {} and {} bytes",
                                            wire.start_offset, wire.end_offset, wire.segment_size_in_bytes)};
  }
  const SegmentState state = TRY(state_in(wire.remote_log_segment_state, SegmentState::delete_finished));
  std::vector<storage::EpochEntry> epochs;
  for (const auto& entry : wire.segment_leader_epochs) epochs.push_back({{entry.leader_epoch}, {entry.offset}});
  std::ranges::sort(epochs, {}, &storage::EpochEntry::epoch);
  if (!std::ranges::is_sorted(epochs, {}, &storage::EpochEntry::start_offset)) {
    return Error{Errc::corrupt, "the leader epochs of a segment are out of order"};
  }
  std::optional<std::uint32_t> txn_index_crc;
  if (std::in_range<std::uint32_t>(wire.txn_index_crc)) txn_index_crc = static_cast<std::uint32_t>(wire.txn_index_crc);
  return RemoteSegment{.partition = partition,
                       .id = id,
                       .base_offset = {wire.start_offset},
                       .last_offset = {wire.end_offset},
                       .size = {wire.segment_size_in_bytes},
                       .max_timestamp = {wire.max_timestamp_ms},
                       .epochs = std::move(epochs),
                       .txn_index_empty = wire.txn_index_empty,
                       .txn_index_crc = txn_index_crc,
                       .custom_metadata = wire.custom_metadata,
                       .state = state,
                       .broker = {wire.broker_id},
                       .event_time = {wire.event_timestamp_ms}};
}

struct MetadataRecordEncoder {
  ByteVector operator()(const RemoteSegment& segment) const {
    auto wire = segment_wire_of<SegmentWire>(segment);
    put_partition(wire.remote_log_segment_id.topic_id_partition, segment.partition);
    wire.remote_log_segment_id.id = segment.id;
    return encode_framed(wire);
  }
  ByteVector operator()(const SegmentUpdate& update) const {
    UpdateWire wire{.broker_id = update.broker.value,
                    .event_timestamp_ms = update.event_time.value,
                    .custom_metadata = update.custom_metadata,
                    .remote_log_segment_state = static_cast<std::int8_t>(update.state)};
    put_partition(wire.remote_log_segment_id.topic_id_partition, update.partition);
    wire.remote_log_segment_id.id = update.id;
    return encode_framed(wire);
  }
  ByteVector operator()(const PartitionDeletion& deletion) const {
    DeletionWire wire{.broker_id = deletion.broker.value,
                      .event_timestamp_ms = deletion.event_time.value,
                      .remote_partition_delete_state = static_cast<std::int8_t>(deletion.state)};
    put_partition(wire.topic_id_partition, deletion.partition);
    return encode_framed(wire);
  }
  ByteVector operator()(const SegmentSnapshot& snapshot) const {
    auto wire = segment_wire_of<SnapshotWire>(snapshot.segment);
    wire.segment_id = snapshot.segment.id;
    return encode_framed(wire);
  }
};

Result<MetadataRecord> decode_segment_record(protocol::Decoder& decoder) {
  const SegmentWire wire = TRY(decode_wire<SegmentWire>(decoder));
  const auto& id = wire.remote_log_segment_id;
  RemoteSegment segment = TRY(segment_in(wire, partition_in(id.topic_id_partition), id.id));
  return MetadataRecord(std::move(segment));
}

Result<MetadataRecord> decode_update_record(protocol::Decoder& decoder) {
  UpdateWire wire = TRY(decode_wire<UpdateWire>(decoder));
  const SegmentState state = TRY(state_in(wire.remote_log_segment_state, SegmentState::delete_finished));
  return MetadataRecord(SegmentUpdate{.partition = partition_in(wire.remote_log_segment_id.topic_id_partition),
                                      .id = wire.remote_log_segment_id.id,
                                      .state = state,
                                      .custom_metadata = std::move(wire.custom_metadata),
                                      .broker = {wire.broker_id},
                                      .event_time = {wire.event_timestamp_ms}});
}

Result<MetadataRecord> decode_deletion_record(protocol::Decoder& decoder) {
  const DeletionWire wire = TRY(decode_wire<DeletionWire>(decoder));
  const auto state = TRY(state_in(wire.remote_partition_delete_state, PartitionDeletion::State::finished));
  return MetadataRecord(
      PartitionDeletion{partition_in(wire.topic_id_partition), state, {wire.broker_id}, {wire.event_timestamp_ms}});
}

Result<MetadataRecord> decode_snapshot_record(protocol::Decoder& decoder) {
  const SnapshotWire wire = TRY(decode_wire<SnapshotWire>(decoder));
  RemoteSegment segment = TRY(segment_in(wire, {}, wire.segment_id));
  return MetadataRecord(SegmentSnapshot{std::move(segment)});
}

}  // namespace

SegmentUpdate update_of(const RemoteSegment& segment, SegmentState state, NodeId broker, TimestampMs now) {
  return {segment.partition, segment.id, state, segment.custom_metadata, broker, now};
}

ByteVector encode_record(const MetadataRecord& record) {
  return std::visit(MetadataRecordEncoder{}, record);
}

Result<MetadataRecord> decode_record(BytesView value) {
  protocol::Decoder decoder(value, protocol::Form::flexible);
  const std::uint32_t frame = decoder.uvarint();
  const std::uint32_t type = decoder.uvarint();
  const std::uint32_t version = decoder.uvarint();
  if (!decoder.ok() || frame != kRecordFrameVersion) return Error{Errc::corrupt, "it is no remote log metadata record"};
  if (version == kRecordVersion) {
    if (type == SegmentWire::kRecordId) return decode_segment_record(decoder);
    if (type == UpdateWire::kRecordId) return decode_update_record(decoder);
    if (type == DeletionWire::kRecordId) return decode_deletion_record(decoder);
    if (type == SnapshotWire::kRecordId) return decode_snapshot_record(decoder);
  }
  return Error{Errc::unsupported, fmt::format("version {} of record type {} is unknown", version, type)};
}

// Kafka hashes Objects.hash(the id's low half, its high half, the partition).
PartitionId metadata_partition_of(const TopicIdPartition& partition, std::int32_t partition_count) {
  const auto fold = [](std::uint64_t bits) { return static_cast<std::uint32_t>(bits ^ (bits >> 32)); };
  const std::uint32_t hash = ((31 + fold(partition.topic_id.low)) * 31 + fold(partition.topic_id.high)) * 31 +
                             static_cast<std::uint32_t>(partition.name.partition.value);
  std::array<std::byte, sizeof hash> key{};
  store_be(key, 0, hash);
  return {(murmur2(key) & INT32_MAX) % partition_count};
}

}  // namespace cordwood::remote_log
