#include "broker/share_state/records.h"

#include <fmt/format.h>

#include <utility>

#include "broker/share_state/batches.h"
#include "broker/share_state/share_state_records.h"
#include "protocol/wire.h"

namespace cordwood::broker::share_state {
namespace {

constexpr std::int16_t kStateValueVersion = 0;

// A key begins with its type, and a value with its version.
template <class Data>
ByteVector encode_with_prefix(std::int16_t prefix, const Data& data) {
  protocol::Encoder encoder(Data::form(kStateValueVersion));
  encoder.i16(prefix);
  encode(data, encoder, kStateValueVersion);
  return encoder.take_bytes();
}

template <class Data>
Result<Data> decode_after_prefix(BytesView bytes, const char* part) {
  protocol::Decoder decoder(bytes, Data::form(kStateValueVersion));
  decoder.i16();
  Data data;
  decode(data, decoder, kStateValueVersion);
  if (!decoder.ok()) return Error{Errc::corrupt, fmt::format("the {} of a share partition is truncated", part)};
  return data;
}

template <class Value>
Value state_value_of(std::int32_t snapshot_epoch, const PartitionState& state) {
  Value value;
  value.snapshot_epoch = snapshot_epoch;
  value.leader_epoch = state.leader_epoch;
  value.start_offset = state.start_offset.value;
  value.delivery_complete_count = state.delivery_complete_count;
  to_wire_batches(state.batches, value.state_batches);
  return value;
}

template <class Value>
PartitionState state_in_value(const Value& value, std::int32_t state_epoch) {
  return {state_epoch, value.leader_epoch, Offset{value.start_offset}, value.delivery_complete_count,
          canonical_batches(from_wire_batches(value.state_batches), kUninitializedOffset)};
}

Result<Change> decode_state_change(bool is_snapshot, std::optional<BytesView> bytes) {
  if (!bytes && is_snapshot) return Change(Tombstone{});
  if (!bytes || bytes->size() < sizeof(std::int16_t)) {
    return Error{Errc::corrupt, "the value of a share partition has no version"};
  }
  if (const auto version = load_be<std::int16_t>(*bytes, 0); version != kStateValueVersion) {
    return Error{Errc::unsupported, fmt::format("the value of a share partition has the unknown version {}", version)};
  }
  if (!is_snapshot) {
    const ShareUpdateValue value = TRY(decode_after_prefix<ShareUpdateValue>(*bytes, "value"));
    return Change(Update{value.snapshot_epoch, state_in_value(value, 0)});
  }
  const ShareSnapshotValue value = TRY(decode_after_prefix<ShareSnapshotValue>(*bytes, "value"));
  return Change(Snapshot{value.snapshot_epoch, state_in_value(value, value.state_epoch),
                         TimestampMs{value.create_timestamp}, TimestampMs{value.write_timestamp}});
}

}  // namespace

// Both types of key have the same fields, so ShareSnapshotKey serves for both.
EncodedRecord encode_record(const Record& record) {
  const ShareSnapshotKey key{
      .group_id = record.key.group, .topic_id = record.key.topic_id, .partition = record.key.partition.value};
  if (const auto* update = std::get_if<Update>(&record.change)) {
    const auto value = state_value_of<ShareUpdateValue>(update->snapshot_epoch, update->change);
    return {encode_with_prefix(ShareUpdateKey::kRecordId, key), encode_with_prefix(kStateValueVersion, value)};
  }
  EncodedRecord encoded{encode_with_prefix(ShareSnapshotKey::kRecordId, key), std::nullopt};
  if (const auto* snapshot = std::get_if<Snapshot>(&record.change)) {
    auto value = state_value_of<ShareSnapshotValue>(snapshot->snapshot_epoch, snapshot->state);
    value.state_epoch = snapshot->state.state_epoch;
    value.create_timestamp = snapshot->created_at.value;
    value.write_timestamp = snapshot->written_at.value;
    encoded.value = encode_with_prefix(kStateValueVersion, value);
  }
  return encoded;
}

Result<Record> decode_record(BytesView key, std::optional<BytesView> value) {
  if (key.size() < sizeof(std::int16_t)) return Error{Errc::corrupt, "the key of a share partition has no type"};
  const auto type = load_be<std::int16_t>(key, 0);
  if (type != ShareSnapshotKey::kRecordId && type != ShareUpdateKey::kRecordId) {
    return Error{Errc::unsupported, fmt::format("the key has the unknown type {}", type)};
  }
  ShareSnapshotKey fields = TRY(decode_after_prefix<ShareSnapshotKey>(key, "key"));
  Record record;
  record.key = {std::move(fields.group_id), fields.topic_id, PartitionId{fields.partition}};
  record.name = record.key.to_string();
  record.change = TRY(decode_state_change(type == ShareSnapshotKey::kRecordId, value));
  return record;
}

}  // namespace cordwood::broker::share_state
