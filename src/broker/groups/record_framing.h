// The framing of the keys and values of consumer, share and streams groups in __consumer_offsets.
//
// A key starts with its 16-bit type, and a value with its 16-bit version. All of them have only version 0.
// Thread safety: pure functions.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/result.h"
#include "protocol/wire.h"

namespace cordwood::broker::groups::framing {

inline constexpr std::int16_t kVersion = 0;

template <class Message>
ByteVector write_with_prefix(const Message& message, std::int16_t prefix) {
  protocol::Encoder encoder(Message::form(kVersion));
  encoder.i16(prefix);
  encode(message, encoder, kVersion);
  return encoder.take_bytes();
}

template <class Key>
ByteVector write_key(const Key& key) {
  return write_with_prefix(key, Key::kRecordId);
}

template <class Value>
ByteVector write_value(const Value& value) {
  return write_with_prefix(value, kVersion);
}

// Fails with Errc::corrupt if the key is too short.
inline Result<std::int16_t> read_key_type(BytesView key) {
  ByteReader prefix(key);
  const std::int16_t type = prefix.i16();
  if (!prefix.ok()) return Error{Errc::corrupt, fmt::format("a key of {} bytes has no type", key.size())};
  return type;
}

// Reads the fields that follow the 16-bit prefix, which the caller has checked. Fails with Errc::corrupt.
template <class Message>
Result<Message> read_fields(BytesView bytes) {
  protocol::Decoder decoder(bytes.subspan(sizeof(std::int16_t)), Message::form(kVersion));
  Message message;
  decode(message, decoder, kVersion);
  if (!decoder.ok()) return Error{Errc::corrupt, fmt::format("the {} is malformed", Message::kName)};
  return message;
}

// Returns nothing for a tombstone. Fails with Errc::corrupt, or with Errc::unsupported for another version.
template <class Value>
Result<std::optional<Value>> read_value(std::optional<BytesView> bytes) {
  if (!bytes) return std::optional<Value>();
  ByteReader prefix(*bytes);
  const std::int16_t version = prefix.i16();
  if (!prefix.ok()) return Error{Errc::corrupt, fmt::format("the {} has no version", Value::kName)};
  if (version != kVersion) {
    return Error{Errc::unsupported, fmt::format("the {} has the unknown version {}", Value::kName, version)};
  }
  return std::optional<Value>(TRY(read_fields<Value>(*bytes)));
}

}  // namespace cordwood::broker::groups::framing
