#include "decoding/framing.h"

#include <algorithm>
#include <string_view>

namespace cordwood::decoding {
namespace {

constexpr std::uint8_t kIdMagic = 0;
constexpr std::uint8_t kGuidMagic = 1;

std::optional<Frame> parse_id_prefix(BytesView bytes) {
  ByteReader reader(bytes);
  if (reader.u8() != kIdMagic) return std::nullopt;
  const std::int32_t id = reader.i32();
  if (!reader.ok() || id < 1) return std::nullopt;
  return Frame{.id = id, .payload = reader.rest()};
}

std::optional<Frame> parse_guid_prefix(BytesView bytes) {
  ByteReader reader(bytes);
  if (reader.u8() != kGuidMagic) return std::nullopt;
  const Uuid guid = reader.uuid();
  if (!reader.ok()) return std::nullopt;
  return Frame{.id = guid, .payload = reader.rest()};
}

}  // namespace

std::optional<Frame> find_frame(BytesView bytes, std::span<const record::HeaderView> headers, Part part) {
  const std::string_view name = part == Part::key ? "__key_schema_id" : "__value_schema_id";
  const auto header = std::find_if(headers.rbegin(), headers.rend(), [name](const auto& h) { return h.key == name; });
  if (header != headers.rend() && header->value) {
    std::optional<Frame> named = parse_guid_prefix(*header->value);
    if (!named) named = parse_id_prefix(*header->value);
    if (named) return Frame{.id = named->id, .payload = bytes, .header_rest = named->payload};
  }
  return parse_id_prefix(bytes);
}

Result<ProtobufFrame> ProtobufFrame::parse(const Frame& frame) {
  ProtobufFrame parsed;
  ByteReader reader(frame.header_rest.value_or(frame.payload));
  const std::uint32_t first = frame.header_rest && frame.header_rest->empty() ? 0 : reader.uvarint();
  const bool is_zigzag = first % 2 == 0;
  const auto decode = [&](std::uint32_t n) { return is_zigzag ? zigzag_decode(n) : static_cast<std::int32_t>(n); };
  const std::int32_t count = decode(first);
  if (count < 0 || count > std::ssize(parsed.indexes_)) reader.fail();
  if (count > 0) parsed.count_ = static_cast<std::size_t>(count);
  for (std::size_t i = 0; reader.ok() && count > 0 && i < parsed.count_; ++i) {
    parsed.indexes_[i] = decode(reader.uvarint());
    if (parsed.indexes_[i] < 0) reader.fail();
  }
  if (!reader.ok()) return Error{Errc::corrupt, "the message indexes after the schema id are malformed"};
  parsed.message_ = frame.header_rest ? frame.payload : reader.rest();
  return parsed;
}

}  // namespace cordwood::decoding
