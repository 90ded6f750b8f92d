// The field layout of every request, as tables. tools/schema_layouts.py generates them from the schemas.
//
// The tables let code walk over a request without knowing its type and without allocating (see request_scan.h).
#pragma once

#include <cstdint>
#include <span>

namespace cordwood::protocol {

enum class FieldKind : std::uint8_t { fixed, uuid, string, bytes, records, structure };

struct FieldLayout {
  static constexpr std::int16_t kNotTagged = -1;

  FieldKind kind = FieldKind::fixed;  // of the elements, if the field is an array
  std::uint8_t fixed_size = 0;        // in bytes, for FieldKind::fixed
  bool is_array = false;
  std::int16_t first_version = 0;
  std::int16_t last_version = 0;
  std::int16_t first_nullable_version = 0;  // greater than last_version if the field is never null
  std::int16_t tag = kNotTagged;
  const FieldLayout* members = nullptr;  // for FieldKind::structure
  std::uint8_t member_count = 0;

  bool is_in(std::int16_t version) const { return version >= first_version && version <= last_version; }
  std::span<const FieldLayout> fields() const { return {members, member_count}; }
};

// Returns the top-level fields of a request in wire order, or nothing if `api_key` has no schema.
std::span<const FieldLayout> request_layout(std::int16_t api_key);

}  // namespace cordwood::protocol
