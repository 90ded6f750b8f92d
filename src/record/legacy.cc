#include "record/legacy.h"

#include <algorithm>

#include "base/crc32c.h"
#include "record/codecs.h"
#include "record/compression.h"
#include "record/record_walk.h"
#include "record/stream/plain_stream.h"
#include "record/walk.h"

namespace cordwood::record {
namespace {

Result<std::optional<BytesView>> nullable(ByteReader& reader, const char* field) {
  std::int32_t size = reader.i32();
  if (size < 0) return std::optional<BytesView>{};
  BytesView bytes = reader.bytes(size);
  if (!reader.ok())
    return Error{Errc::corrupt, fmt::format("a message's {} extends beyond the end of the message", field)};
  return std::optional<BytesView>(bytes);
}

// Decompressed bytes with the interface of PlainStream.
class WholePlain {
 public:
  explicit WholePlain(BytesView bytes) : bytes_(bytes) {}
  BytesView peek(std::size_t /*min_size*/) const { return bytes_; }
  void consume(std::size_t count) { bytes_ = bytes_.subspan(count); }

 private:
  BytesView bytes_;
};

// The messages inside a wrapper. An incomplete one at the end is dropped, as Kafka does.
template <class Plain>
Result<Walk> read_inner(const LegacyMessage& wrapper, Plain& plain, const std::function<Walk(const LegacyMessage&)>& visit) {
  while (plain.peek(kLogOverhead).size() >= kLogOverhead) {
    auto length = load_be<std::int32_t>(plain.peek(kLogOverhead), kBatchLength);
    if (length < kSmallestLength)
      return Error{Errc::corrupt, fmt::format("an inner message has the invalid length {}", length)};
    std::size_t size = static_cast<std::size_t>(length) + kLogOverhead;
    const BytesView bytes = plain.peek(size);
    if (size > bytes.size()) break;
    LegacyMessage message = TRY(parse_legacy(bytes.first(size)));
    if (message.magic != wrapper.magic)
      return Error{Errc::corrupt, fmt::format("a message with magic {} is inside a wrapper with magic {}",
                                              message.magic, wrapper.magic)};
    if (message.codec_bits() != 0) return Error{Errc::corrupt, "an inner message is itself compressed"};
    if (visit(message) == Walk::stop) return Walk::stop;
    plain.consume(size);
  }
  return Walk::go_on;
}

// A small wrapper is decompressed once. A large one is decompressed as a stream for each walk.
class InnerMessages {
 public:
  InnerMessages(const LegacyMessage& wrapper, const DecompressionLimits& limits) : wrapper_(wrapper), limits_(limits) {}

  Result<void> open() {
    std::optional<Codec> codec = codec_from_bits(wrapper_.codec_bits());
    if (!codec) return Error{Errc::unsupported, fmt::format("unknown compression codec {}", wrapper_.codec_bits())};
    if (*codec == Codec::zstd) return Error{Errc::corrupt, "zstd is not allowed in message formats v0 and v1"};
    codec_ = *codec;
    const ByteCount max_bytes = std::min(limits_.largest_batch, limits_.max_whole_batch);
    const Result<void> inflated =
        codec_ == Codec::lz4
            ? decompress_lz4(*wrapper_.value, static_cast<std::size_t>(max_bytes.value), scratch_.bytes(), checksum())
            : decompress(codec_, *wrapper_.value, max_bytes, scratch_.bytes());
    is_large_ = !inflated && inflated.error().code == Errc::limit;
    return is_large_ ? Result<void>() : inflated;
  }

  Result<void> walk(const std::function<Walk(const LegacyMessage&)>& visit) {
    if (!is_large_) {
      WholePlain plain(scratch_.bytes());
      TRY(read_inner(wrapper_, plain, visit));
      return {};
    }
    WorkMemory memory(limits_);
    PlainStream plain(codec_, *wrapper_.value, limits_.largest_batch, memory, checksum());
    const Result<Walk> walked = read_inner(wrapper_, plain, visit);
    if (!walked || *walked == Walk::go_on) TRY(plain.drain());
    if (!walked) return walked.error();
    return {};
  }

 private:
  Lz4HeaderChecksum checksum() const {
    return wrapper_.magic == 0 ? Lz4HeaderChecksum::ignored : Lz4HeaderChecksum::required;
  }

  const LegacyMessage& wrapper_;
  const DecompressionLimits& limits_;
  Codec codec_ = Codec::none;
  ScratchBuffer scratch_;
  bool is_large_ = false;
};

}  // namespace

Result<LegacyMessage> parse_legacy_header(BytesView entry) {
  if (entry.size() < kMagicPrefix)
    return Error{Errc::corrupt, fmt::format("a message of {} bytes is too short", entry.size())};
  LegacyMessage message;
  message.offset = {load_be<std::int64_t>(entry, kBaseOffset)};
  message.magic = load_be<std::int8_t>(entry, kMagic);
  if (message.magic != 0 && message.magic != 1)
    return Error{Errc::unsupported, fmt::format("magic {} is not a legacy message format (0 or 1)", message.magic)};
  auto length = load_be<std::int32_t>(entry, kBatchLength);
  std::int32_t smallest = message.magic == 0 ? kSmallestLegacyLengthV0 : kSmallestLegacyLengthV1;
  if (length < smallest)
    return Error{Errc::corrupt, fmt::format("message length {} is below the minimum of {}", length, smallest)};
  if (static_cast<std::size_t>(length) > entry.size() - kLogOverhead)
    return Error{Errc::corrupt,
                 fmt::format("a message declares length {}, but only {} bytes are available", length, entry.size())};
  entry = entry.first(static_cast<std::size_t>(length) + kLogOverhead);
  message.crc = load_be<std::uint32_t>(entry, kLegacyCrc);
  if (std::uint32_t computed = crc32_ieee(entry.subspan(kMagic)); computed != message.crc)
    return Error{Errc::corrupt, fmt::format("a message's CRC is {:#010x}, computed {:#010x}", message.crc, computed)};
  message.attributes = load_be<std::uint8_t>(entry, kLegacyAttributes);
  if (message.magic == 1) message.timestamp = {load_be<std::int64_t>(entry, kLegacyTimestamp)};
  return message;
}

Result<LegacyMessage> parse_legacy(BytesView entry) {
  LegacyMessage message = TRY(parse_legacy_header(entry));
  entry = entry.first(static_cast<std::size_t>(load_be<std::int32_t>(entry, kBatchLength)) + kLogOverhead);
  ByteReader body(entry.subspan(message.magic == 0 ? kLegacyBodyV0 : kLegacyBodyV1));
  message.key = TRY(nullable(body, "key"));
  message.value = TRY(nullable(body, "value"));
  if (!body.ok()) return Error{Errc::corrupt, "a message ends inside its fields"};
  return message;
}

Result<void> for_each_legacy_record(BytesView entry, const std::function<Walk(const LegacyRecord&)>& visit,
                                    const DecompressionLimits& limits) {
  LegacyMessage outer = TRY(parse_legacy(entry));
  if (outer.codec_bits() == 0) {
    visit({outer.offset, outer.timestamp, outer.key, outer.value});
    return {};
  }
  if (!outer.value) return Error{Errc::corrupt, "a compressed message has no value"};
  InnerMessages inner(outer, limits);
  TRY(inner.open());
  std::optional<Offset> last_inner_offset;
  TRY(inner.walk([&](const LegacyMessage& message) {
    last_inner_offset = message.offset;
    return Walk::go_on;
  }));
  if (!last_inner_offset) return Error{Errc::corrupt, "a compressed message holds no messages"};

  // Magic 0 writes absolute offsets inside, magic 1 relative ones; the wrapper has the last record's absolute offset. A
  // wrapper at 0 is taken for a base of 0, because an old client wrote that.
  std::int64_t base = 0;
  if (outer.magic == 1 && outer.offset.value != 0) {
    std::int64_t last = last_inner_offset->value;
    if (last < 0 || outer.offset.value < last)
      return Error{Errc::corrupt,
                   fmt::format("the wrapper's offset {} is lower than its last inner offset {}", outer.offset, last)};
    base = outer.offset.value - last;
  }
  return inner.walk([&](const LegacyMessage& message) {
    LegacyRecord record;
    record.offset = {add_wrapping(base, message.offset.value)};
    record.timestamp = outer.timestamp_type() == TimestampType::log_append_time ? outer.timestamp : message.timestamp;
    record.key = message.key;
    record.value = message.value;
    return visit(record);
  });
}

Result<Offset> legacy_base_offset(BytesView entry, const DecompressionLimits& limits) {
  Offset first{0};
  TRY(for_each_legacy_record(
      entry,
      [&](const LegacyRecord& record) {
        first = record.offset;
        return Walk::stop;
      },
      limits));
  return first;
}

}  // namespace cordwood::record
