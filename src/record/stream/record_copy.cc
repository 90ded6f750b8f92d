#include "record/stream/record_copy.h"

#include <algorithm>
#include <cstring>

#include "record/stream/record_stream.h"
#include "record/stream/stream_codecs.h"

namespace cordwood::record {
namespace {

// A record's tail is what follows its offset delta.
struct RecordTail {
  std::size_t size = 0;       // in Kafka's form
  bool is_canonical = false;  // the original has that form
};

std::size_t copied_field_size(std::int32_t size) {
  return size < 0 ? 1 : varint_size(size) + static_cast<std::size_t>(size);
}

RecordTail measure_tail(const RecordShape& shape) {
  std::size_t size =
      copied_field_size(shape.key_size) + copied_field_size(shape.value_size) + varint_size(shape.header_count);
  bool has_odd_null = shape.key_size < -1 || shape.value_size < -1;
  ByteReader headers(BytesView(shape.headers, shape.end));
  for (std::int32_t i = 0; i < shape.header_count; ++i) {
    const std::int32_t key_size = headers.varint();
    headers.skip(key_size);
    const std::int32_t value_size = headers.varint();
    headers.skip(std::max(value_size, 0));
    size += copied_field_size(key_size) + copied_field_size(value_size);
    has_odd_null = has_odd_null || value_size < -1;
  }
  // If the body as a whole is as short as possible, so is each of its varints.
  const std::size_t shortest = 1 + varlong_size(shape.timestamp_delta) + varint_size(shape.offset_delta) + size;
  return {size, static_cast<std::size_t>(shape.body_size) == shortest && !has_odd_null};
}

std::byte* put_uvarint(std::byte* to, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) *to++ = static_cast<std::byte>(value | 0x80);
  *to++ = static_cast<std::byte>(value);
  return to;
}

std::byte* put_sized(std::byte* to, std::int32_t size, const std::byte* from) {
  to = put_uvarint(to, zigzag_encode(std::max(size, -1)));
  if (size <= 0) return to;
  std::memcpy(to, from, static_cast<std::size_t>(size));
  return to + size;
}

// Appends a record up to its tail, and `extra` further bytes. Returns the start of those.
std::byte* append_record_start(RecordDeltas deltas, std::size_t tail_size, std::size_t extra, ByteVector& out) {
  const std::size_t fields = 1 + varlong_size(deltas.timestamp) + varint_size(deltas.offset);
  const auto body_size = static_cast<std::int32_t>(fields + tail_size);
  const std::size_t start = out.size();
  out.resize(start + varint_size(body_size) + fields + extra);
  std::byte* to = put_uvarint(out.data() + start, zigzag_encode(body_size));
  *to++ = std::byte{0};
  to = put_uvarint(to, zigzag_encode(deltas.timestamp));
  return put_uvarint(to, zigzag_encode(deltas.offset));
}

// Compresses records block by block into a WorkBuffer.
class PayloadWriter {
 public:
  PayloadWriter(const CopyTarget& target, WorkMemory& memory)
      : memory_(memory),
        max_bytes_(target.max_bytes),
        encode_(make_encoder(target.compression, target.expected_plain_bytes, memory)),
        output_(memory) {}

  // `shape` is the open record of `records`.
  Result<void> add(RecordStream& records, const RecordShape& shape, RecordDeltas deltas) {
    if (is_held(shape)) {
      append_record(shape, deltas, pending_);
      return encode_full_blocks();
    }
    const std::int32_t key_size = std::max(shape.key_size, -1);
    const std::size_t key_size_bytes = varint_size(key_size);
    put_uvarint(append_record_start(deltas, key_size_bytes + records.unread_record_bytes(), key_size_bytes, pending_),
                zigzag_encode(key_size));
    for (BytesView piece = records.take_piece(); !piece.empty(); piece = records.take_piece()) {
      while (!piece.empty()) {
        const BytesView part = piece.first(std::min(piece.size(), kEncoderBlockBytes));
        pending_.insert(pending_.end(), part.begin(), part.end());
        TRY(encode_full_blocks());
        piece = piece.subspan(part.size());
      }
    }
    return encode_full_blocks();
  }

  Result<bool> finish(ByteVector& out) {
    TRY(encode(pending_, {.is_first = is_first_, .is_last = true}));
    encode_ = nullptr;  // frees the codec's tables before the output is held twice
    if (size_ > max_bytes_) return false;
    if (!memory_.charge(size_)) return *memory_.shortage();
    out.insert(out.end(), output_.data(), output_.data() + size_);
    return true;
  }

 private:
  Result<void> encode_full_blocks() {
    std::size_t done = 0;
    for (; pending_.size() - done >= kEncoderBlockBytes; done += kEncoderBlockBytes) {
      TRY(encode(BytesView(pending_).subspan(done, kEncoderBlockBytes), {.is_first = is_first_}));
    }
    pending_.erase(pending_.begin(), pending_.begin() + static_cast<std::ptrdiff_t>(done));
    return {};
  }

  Result<void> encode(BytesView block, BlockPlace place) {
    if (size_ > max_bytes_) return {};
    is_first_ = false;
    encoded_.clear();
    TRY(encode_(block, place, encoded_));
    if (!output_.grow_to(size_ + encoded_.size())) return *memory_.shortage();
    std::ranges::copy(encoded_, output_.data() + size_);
    size_ += encoded_.size();
    return {};
  }

  WorkMemory& memory_;
  const std::size_t max_bytes_;
  StreamEncoder encode_;
  ByteVector pending_;
  ByteVector encoded_;
  WorkBuffer output_;
  std::size_t size_ = 0;
  bool is_first_ = true;
};

Result<void> add_chosen_records(RecordStream& records, std::int32_t count, const ChooseRecord& choose,
                                PayloadWriter& writer) {
  RecordShape shape;
  for (std::int32_t index = 0; index < count; ++index) {
    if (const StructureFault fault = records.open(shape); fault != StructureFault::none)
      return records.result_of({fault, index});
    if (const std::optional<RecordDeltas> deltas = choose(index, shape)) TRY(writer.add(records, shape, *deltas));
    while (!records.take_piece().empty()) {
    }
  }
  return records.result_of({});
}

}  // namespace

void append_record(const RecordShape& shape, RecordDeltas deltas, ByteVector& out) {
  const RecordTail tail = measure_tail(shape);
  std::byte* to = append_record_start(deltas, tail.size, tail.size, out);
  if (tail.is_canonical) {
    std::memcpy(to, shape.end - tail.size, tail.size);
    return;
  }
  to = put_sized(to, shape.key_size, shape.key);
  to = put_sized(to, shape.value_size, shape.value);
  to = put_uvarint(to, zigzag_encode(shape.header_count));
  ByteReader headers(BytesView(shape.headers, shape.end));
  for (std::int64_t i = 0; i < 2 * std::int64_t{shape.header_count}; ++i) {
    const std::int32_t size = headers.varint();
    to = put_sized(to, size, headers.bytes(std::max(size, 0)).data());
  }
}

Result<bool> copy_records(const BatchView& batch, const DecompressionLimits& limits, const CopyTarget& target,
                          const ChooseRecord& choose, WorkMemory& memory, ByteVector& out) {
  RecordStream records(batch, limits, memory);
  PayloadWriter writer(target, memory);
  TRY(add_chosen_records(records, batch.record_count(), choose, writer));
  return writer.finish(out);
}

}  // namespace cordwood::record
