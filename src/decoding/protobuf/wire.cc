#include "decoding/protobuf/wire.h"

#include <algorithm>
#include <bit>

#include "decoding/limits.h"

namespace cordwood::decoding::protobuf {

bool WireReader::next(WireField& field) {
  if (reader_.remaining() == 0 || !read_field(field, 0)) return false;
  return field.type != WireType::end_group || fail("a group ends that has not started");
}

bool WireReader::next_packed(WireField& element) {
  return reader_.remaining() > 0 && read_value(element, 0);
}

bool WireReader::read_field(WireField& field, std::size_t group_depth) {
  const std::uint64_t tag = read_varint();
  if (!reader_.ok()) return false;
  const std::uint64_t number = tag >> 3;
  if (number == 0 || number > kMaxFieldNumber) return fail("a tag has an invalid field number");
  field = {.number = static_cast<std::uint32_t>(number), .type = static_cast<WireType>(tag & 7)};
  return read_value(field, group_depth);
}

bool WireReader::read_value(WireField& field, std::size_t group_depth) {
  switch (field.type) {
    case WireType::varint:
      field.bits = read_varint();
      break;
    case WireType::fixed64:
      field.bits = std::byteswap(reader_.u64());
      break;
    case WireType::fixed32:
      field.bits = std::byteswap(reader_.u32());
      break;
    case WireType::length:
      field.bytes = reader_.bytes(static_cast<std::int64_t>(read_varint()));
      break;
    case WireType::group:
      return read_group(field, group_depth + 1);
    case WireType::end_group:
      break;
    default:
      return fail("a tag has an invalid wire type");
  }
  return reader_.ok() || fail("the payload ends too early");
}

// A group has no length, so its end is found by reading all of its fields.
bool WireReader::read_group(WireField& group, std::size_t group_depth) {
  if (group_depth > kMaxDepth) return fail("groups are nested too deeply");
  const std::size_t start = reader_.position();
  WireField inner;
  for (std::size_t end = start; read_field(inner, group_depth); end = reader_.position()) {
    if (inner.type != WireType::end_group) continue;
    group.bytes = bytes_.subspan(start, end - start);
    return inner.number == group.number || fail("a group ends with another field's number");
  }
  return false;
}

std::uint64_t WireReader::read_varint() {
  constexpr std::size_t kMaxVarintBytes = 10;
  const std::size_t available = reader_.remaining();
  const std::uint64_t value = reader_.uvarlong();
  if (!reader_.ok()) {
    fail(available < kMaxVarintBytes ? "the payload ends too early" : "a varint is longer than 10 bytes");
  } else if (available - reader_.remaining() > uvarint_size(value)) {
    has_padded_varint_ = true;
  }
  return value;
}

bool WireReader::fail(std::string_view problem) {
  if (problem_.empty()) problem_ = problem;
  reader_.fail();
  return false;
}

void sort_by_number(std::vector<WireField>& fields) {
  // Most serializers write fields in this order, and stable_sort() allocates.
  if (!std::ranges::is_sorted(fields, {}, &WireField::number)) std::ranges::stable_sort(fields, {}, &WireField::number);
}

WireFields take_occurrences(WireFields& fields, std::uint32_t number) {
  std::size_t count = 0;
  while (count < fields.size() && fields[count].number == number) ++count;
  const WireFields taken = fields.first(count);
  fields = fields.subspan(count);
  return taken;
}

WireField last_occurrence(WireFields fields, std::uint32_t number) {
  WireField last;
  for (const WireField& field : fields) {
    if (field.number == number) last = field;
  }
  return last;
}

}  // namespace cordwood::decoding::protobuf
