// Reads Protobuf's wire format, which needs no schema: https://protobuf.dev/programming-guides/encoding/
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace cordwood::decoding::protobuf {

inline constexpr std::uint32_t kMaxFieldNumber = (1U << 29) - 1;

enum class WireType : std::uint8_t { varint = 0, fixed64 = 1, length = 2, group = 3, end_group = 4, fixed32 = 5 };

// One occurrence of a field in a payload. A default-constructed one holds the zero value of every type.
struct WireField {
  std::uint32_t number = 0;
  WireType type = WireType::varint;
  std::uint64_t bits = 0;  // of a varint, fixed32 or fixed64
  BytesView bytes;         // of a length-delimited field, or between the tags of a group
};

using WireFields = std::span<const WireField>;

// Thread safety: one thread at a time.
class WireReader {
 public:
  // `bytes` must outlive the reader and the fields that it returns.
  explicit WireReader(BytesView bytes) : bytes_(bytes), reader_(bytes) {}

  // Returns false at the end of the bytes, and after an error.
  bool next(WireField& field);
  // The same for the next element of a packed field, which has no tag. `element.type` says what to read.
  bool next_packed(WireField& element);

  // Why the bytes are malformed, as a lower-case clause, or empty.
  std::string_view problem() const { return problem_; }
  // Whether a varint so far was longer than necessary. That is valid, but serializers do not write it.
  bool has_padded_varint() const { return has_padded_varint_; }

 private:
  bool read_field(WireField& field, std::size_t group_depth);
  bool read_value(WireField& field, std::size_t group_depth);
  bool read_group(WireField& group, std::size_t group_depth);
  std::uint64_t read_varint();
  bool fail(std::string_view problem);

  BytesView bytes_;
  ByteReader reader_;
  std::string_view problem_;
  bool has_padded_varint_ = false;
};

// Occurrences of the same number keep their order.
void sort_by_number(std::vector<WireField>& fields);

// Removes the leading fields that have this number from `fields`, and returns them.
WireFields take_occurrences(WireFields& fields, std::uint32_t number);

// Returns the occurrence that counts for a singular scalar field: the last, or else the zero value.
WireField last_occurrence(WireFields fields, std::uint32_t number);

}  // namespace cordwood::decoding::protobuf
