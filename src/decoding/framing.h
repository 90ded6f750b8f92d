// Confluent's framing, which names the schema of a key or value.
//
//   before the payload    0x00, a 4-byte schema id, and for Protobuf the message indexes
//   or in a header        0x01, a 16-byte GUID, and for Protobuf the message indexes; the form above is allowed too
//
// The headers are __key_schema_id and __value_schema_id. Thread safety: pure functions.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "base/bytes.h"
#include "base/result.h"
#include "decoding/schemas/schema_store.h"
#include "decoding/settings.h"
#include "record/record.h"

namespace cordwood::decoding {

struct Frame {
  SchemaId id;
  BytesView payload;                     // after the id
  std::optional<BytesView> header_rest;  // if the id is in a header: the bytes after it
};

// A header wins over a prefix, as in Confluent's deserializers. Registries count ids from 1, so bytes with a lower id
// have no frame. That includes every long below 2^24.
std::optional<Frame> find_frame(BytesView bytes, std::span<const record::HeaderView> headers, Part part);

// A frame that is taken to hold Protobuf.
class ProtobufFrame {
 public:
  // The indexes are a count and that many numbers, all as zigzag varints. A count of 0 stands for the first message.
  // The deprecated format of confluent-kafka-python has plain varints. It is recognized if the count is odd, because
  // that would be negative in zigzag.
  // Errors: corrupt.
  static Result<ProtobufFrame> parse(const Frame& frame);

  std::span<const std::int32_t> indexes() const { return std::span(indexes_).first(count_); }
  BytesView message() const { return message_; }

 private:
  std::array<std::int32_t, 32> indexes_{};  // protoc nests messages no deeper
  std::size_t count_ = 1;
  BytesView message_;
};

}  // namespace cordwood::decoding
