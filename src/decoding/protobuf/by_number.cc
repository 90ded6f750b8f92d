#include "decoding/protobuf/by_number.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/utf8.h"

namespace cordwood::decoding::protobuf {
namespace {

bool is_readable_text(std::string_view text) {
  const auto is_binary = [](unsigned char c) { return (c < ' ' && c != '\t' && c != '\n' && c != '\r') || c == 0x7F; };
  return std::ranges::none_of(text, is_binary) && is_utf8(text);
}

// Fixed-width fields are floating-point more often than not. An integer's bits almost always give an extreme exponent.
bool has_everyday_magnitude(double value) {
  return std::abs(value) >= 1e-9 && std::abs(value) <= 1e15;
}

void send_guessed_number(const WireField& field, ValueSink& sink) {
  const auto as_float = std::bit_cast<float>(static_cast<std::uint32_t>(field.bits));
  const auto as_double = std::bit_cast<double>(field.bits);
  if (field.type == WireType::varint) {
    sink.integer(static_cast<std::int64_t>(field.bits));
  } else if (field.type == WireType::fixed32 && has_everyday_magnitude(as_float)) {
    sink.float32(as_float);
  } else if (field.type == WireType::fixed64 && has_everyday_magnitude(as_double)) {
    sink.float64(as_double);
  } else {
    sink.unsigned_integer(field.bits);
  }
}

Result<void> send_guessed_value(const WireField& field, LimitedOutput& out) {
  if (field.type == WireType::length) return send_guessed_content(field.bytes, out);
  if (field.type == WireType::group) {
    // Reading the group has checked its fields already.
    WireReader reader(field.bytes);
    std::vector<WireField> fields;
    TRY(out.read_fields(reader, fields));
    sort_by_number(fields);
    return out.object([&] { return send_members_by_number(fields, out); });
  }
  if (out.sink() != nullptr) send_guessed_number(field, *out.sink());
  return {};
}

}  // namespace

Result<void> send_members_by_number(WireFields fields, LimitedOutput& out) {
  while (!fields.empty()) {
    const WireFields occurrences = take_occurrences(fields, fields.front().number);
    const auto send_elements = [&]() -> Result<void> {
      for (const WireField& field : occurrences) TRY(out.element([&] { return send_guessed_value(field, out); }));
      return {};
    };
    TRY(out.member(std::to_string(occurrences.front().number), [&] {
      return occurrences.size() == 1 ? send_guessed_value(occurrences.front(), out) : out.array(send_elements);
    }));
  }
  return {};
}

Result<void> send_message_by_number(BytesView bytes, LimitedOutput& out) {
  WireReader reader(bytes);
  std::vector<WireField> fields;
  TRY(out.read_fields(reader, fields));
  if (!reader.problem().empty()) return Error{Errc::corrupt, std::string(reader.problem())};
  if (reader.has_padded_varint()) return Error{Errc::corrupt, "a varint is longer than a serializer would write it"};
  sort_by_number(fields);
  const auto conflict = std::ranges::adjacent_find(
      fields, [](const WireField& a, const WireField& b) { return a.number == b.number && a.type != b.type; });
  if (conflict != fields.end()) {
    return Error{Errc::corrupt, fmt::format("field {} has two different wire types", conflict->number)};
  }
  return out.object([&] { return send_members_by_number(fields, out); });
}

Result<void> send_guessed_content(BytesView bytes, LimitedOutput& out) {
  const std::string_view text = as_text(bytes);
  const bool is_text = is_readable_text(text);
  // Many short words are valid messages too, so text wins. The exception is a leading newline, which is also the tag
  // of a string in field 1.
  const bool may_be_message = !is_text || text.starts_with('\n');
  // A guess must not exceed the depth limit. The message needs one level, and its arrays another.
  if (may_be_message && out.depth() + 2 <= kMaxDepth) {
    Result<void> sent = send_message_by_number(bytes, out);
    if (sent || sent.error().code != Errc::corrupt) return sent;
  }
  if (out.sink() == nullptr) return {};
  if (is_text) {
    out.sink()->string(text);
  } else {
    out.sink()->bytes(bytes);
  }
  return {};
}

}  // namespace cordwood::decoding::protobuf
