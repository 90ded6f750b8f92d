#include "record/stream/record_stream.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace cordwood::record {
namespace {

using walk_detail::Cursor;

constexpr std::int64_t kMaxSmallRecordBytes = 256 * KiB;
constexpr std::size_t kMaxVarlongBytes = 10;

}  // namespace

RecordStream::RecordStream(const BatchView& batch, const DecompressionLimits& limits, WorkMemory& memory, Hold hold)
    : input_(static_cast<Codec>(batch.header().codec_bits()), batch.payload(), limits.largest_batch, memory),
      count_(batch.record_count()),
      max_record_bytes_(batch.header().codec_bits() == 0 ? INT64_MAX : limits.largest_record.value),
      max_held_bytes_(hold == Hold::every_record
                          ? INT64_MAX
                          : std::clamp<std::int64_t>(limits.max_whole_batch.value, 0, kMaxSmallRecordBytes)) {}

Result<void> RecordStream::result_of(const WalkEnd& end) {
  if (end.fault == StructureFault::stopped) return {};
  TRY(input_.drain());
  if (!end.ok()) return structure_error(end);
  return {};
}

StructureFault RecordStream::open(RecordShape& shape) {
  BytesView bytes = input_.peek(kMaxVarlongBytes);
  Cursor length(bytes.data(), bytes.data() + bytes.size());
  std::int32_t body_size = 0;
  // read_shape() reports a length that is not acceptable.
  if (length.varint(body_size) == StructureFault::none && body_size >= 0 && body_size <= max_record_bytes_) {
    const std::size_t length_bytes = bytes.size() - length.left();
    if (body_size > max_held_bytes_) {
      input_.consume(length_bytes);
      shape = RecordShape{.body_size = body_size};
      record_left_ = static_cast<std::size_t>(body_size);
      const StructureFault fault = open_large(shape);
      return fault == StructureFault::none ? fault : end_record(fault);
    }
    bytes = input_.peek(length_bytes + static_cast<std::size_t>(body_size));
  }
  const std::byte* at = bytes.data();
  const StructureFault fault =
      walk_detail::read_shape(at, at + bytes.size(), max_record_bytes_, shape,
                              [](const std::byte*, std::int32_t, const std::byte*, std::int32_t) {});
  held_ = BytesView(bytes.data(), at);
  input_.consume(held_.size());
  return fault;
}

template <class Read>
StructureFault RecordStream::read_field(Read read) {
  const BytesView bytes = input_.peek(kMaxVarlongBytes);
  const std::size_t size = std::min(bytes.size(), record_left_);
  Cursor cursor(bytes.data(), bytes.data() + size);
  const StructureFault fault = read(cursor);
  input_.consume(size - cursor.left());
  record_left_ -= size - cursor.left();
  return fault;
}

StructureFault RecordStream::read_size(std::int32_t& size) {
  const StructureFault fault = read_field([&](Cursor& cursor) { return cursor.varint(size); });
  return fault == StructureFault::none && std::cmp_greater(size, record_left_) ? StructureFault::bad_field : fault;
}

StructureFault RecordStream::skip(std::size_t count) {
  record_left_ -= count;
  return input_.skip(count) ? StructureFault::none : StructureFault::premature_end;
}

StructureFault RecordStream::skip_sized(std::int32_t& size) {
  const StructureFault fault = read_size(size);
  return fault == StructureFault::none && size > 0 ? skip(static_cast<std::size_t>(size)) : fault;
}

StructureFault RecordStream::open_large(RecordShape& shape) {
  StructureFault fault = read_field([&](Cursor& cursor) { return cursor.byte(shape.attributes); });
  if (fault == StructureFault::none)
    fault = read_field([&](Cursor& cursor) { return cursor.varlong(shape.timestamp_delta); });
  if (fault == StructureFault::none)
    fault = read_field([&](Cursor& cursor) { return cursor.varint(shape.offset_delta); });
  if (fault == StructureFault::none) fault = read_size(shape.key_size);
  key_left_ = static_cast<std::size_t>(std::max(shape.key_size, 0));
  return fault;
}

StructureFault RecordStream::close(RecordShape& shape) {
  return is_held(shape) ? StructureFault::none : end_record(skip_fields(shape));
}

StructureFault RecordStream::skip_fields(RecordShape& shape) {
  StructureFault fault = skip(std::exchange(key_left_, 0));
  if (fault == StructureFault::none) fault = skip_sized(shape.value_size);
  if (fault == StructureFault::none)
    fault = read_field([&](Cursor& cursor) { return cursor.varint(shape.header_count); });
  if (fault != StructureFault::none) return fault;
  if (shape.header_count < 0 || std::cmp_greater(shape.header_count, record_left_))
    return StructureFault::bad_header_count;
  for (std::int32_t i = 0; i < shape.header_count; ++i) {
    std::int32_t size = 0;
    fault = skip_sized(size);
    if (fault == StructureFault::none) fault = size < 0 ? StructureFault::null_header_key : skip_sized(size);
    if (fault != StructureFault::none) return fault;
  }
  return record_left_ == 0 ? StructureFault::none : StructureFault::bad_length;
}

StructureFault RecordStream::end_record(StructureFault fault) {
  return skip(record_left_) == StructureFault::none ? fault : StructureFault::premature_end;
}

BytesView RecordStream::take(std::size_t max_size) {
  if (max_size == 0) return {};
  const BytesView bytes = input_.peek(1);
  const BytesView piece = bytes.first(std::min(bytes.size(), max_size));
  input_.consume(piece.size());
  record_left_ -= piece.size();
  key_left_ -= std::min(key_left_, piece.size());
  return piece;
}

BytesView RecordStream::take_key_piece() {
  return take(key_left_);
}

BytesView RecordStream::take_piece() {
  return take(record_left_);
}

Result<void> stream_records(const BatchView& batch, const std::function<Walk(const RecordView&)>& visit,
                            const DecompressionLimits& limits) {
  WorkMemory memory(limits);
  RecordStream records(batch, limits, memory, Hold::every_record);
  BatchHeader single = batch.header();
  single.record_count = 1;
  RecordView record;
  return records.result_of(records.walk([&](std::int32_t, const RecordShape&) {
    const WalkEnd end = walk_plain_records(single, records.held_bytes(), INT64_MAX, record, visit);
    return end.fault == StructureFault::stopped ? Walk::stop : Walk::go_on;
  }));
}

Result<void> for_each_shape(const BatchView& batch, const DecompressionLimits& limits,
                            const std::function<Walk(const RecordShape&)>& visit) {
  const BatchHeader header = batch.header();
  const auto visit_shape = [&](std::int32_t, const RecordShape& shape) { return visit(shape); };
  ScratchBuffer scratch;
  if (const std::optional<BytesView> plain = TRY(plain_records_if_small(batch, header, limits, scratch))) {
    const std::int64_t max_record_bytes = header.codec_bits() == 0 ? INT64_MAX : limits.largest_record.value;
    const WalkEnd end = walk_shapes(*plain, header.record_count, max_record_bytes, visit_shape);
    if (!end.ok()) return structure_error(end);
    return {};
  }
  WorkMemory memory(limits);
  RecordStream records(batch, limits, memory);
  return records.result_of(records.walk(visit_shape));
}

Result<ByteCount> measure_plain_records(const BatchView& batch, const DecompressionLimits& limits) {
  ScratchBuffer scratch;
  const std::optional<BytesView> plain = TRY(plain_records_if_small(batch, batch.header(), limits, scratch));
  if (plain) return ByteCount{std::ssize(*plain)};
  WorkMemory memory(limits);
  RecordStream records(batch, limits, memory);
  TRY(records.input().drain());
  return records.input().decompressed_bytes();
}

}  // namespace cordwood::record
