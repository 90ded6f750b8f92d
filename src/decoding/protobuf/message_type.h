// The types of a compiled schema. They are plain data that never changes after linking, so all threads may read them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "decoding/protobuf/wire.h"

namespace cordwood::decoding::protobuf {

struct MessageType;

struct EnumType {
  std::map<std::int32_t, std::string> names;  // of aliases, the first
  bool is_null_value = false;                 // google.protobuf.NullValue
};

// How the bits of a field are interpreted. For example, fixed32 is uint32 with another wire type.
enum class FieldType : std::uint8_t {
  int32,
  int64,
  uint32,
  uint64,
  sint32,
  sint64,
  float32,
  float64,
  boolean,
  enumeration,
  string,
  bytes,
  message,
};

enum class Cardinality : std::uint8_t {
  implicit,  // absent means the zero value, as in proto3
  optional,  // absent means not set
  required,
  repeated,
};

struct Field {
  std::string name;  // "[package.name]" for an extension
  std::uint32_t number = 0;
  FieldType type = FieldType::int32;
  WireType wire_type = WireType::varint;
  Cardinality cardinality = Cardinality::optional;
  std::int32_t oneof = -1;  // the index of its oneof, or -1
  bool is_extension = false;
  bool requires_utf8 = false;
  bool may_be_group = false;  // editions can encode any message as a group
  const MessageType* message = nullptr;
  const EnumType* enumeration = nullptr;

  // An occurrence with any other wire type is an unknown field. A repeated field may always be packed or not.
  bool accepts(WireType found) const {
    if (found == wire_type) return true;
    if (type == FieldType::message) return may_be_group && found == WireType::group;
    return cardinality == Cardinality::repeated && found == WireType::length;
  }
};

// How a message is shown. The forms other than `object` belong to well-known types.
enum class JsonForm : std::uint8_t {
  object,
  only_field,  // the value of its only field: the wrappers, Struct and ListValue
  set_field,   // the value of the field that is set: Value
  any,
  decimal,
  timestamp,
  duration,
  field_mask,
  date,
  time_of_day,
};

struct MessageType {
  std::string full_name;
  JsonForm form = JsonForm::object;
  std::vector<Field> fields;               // ordered by number, with the extensions
  std::vector<const Field*> always_shown;  // those that are not optional, in the same order
  std::vector<const MessageType*> nested;  // in the order of their declarations, with map entries
  bool has_oneof = false;
  bool is_map_entry = false;  // it then has a key with number 1 and a value with number 2, and nothing else
  bool is_implied = false;    // a map entry that the source text does not spell out

  // Returns null if the occurrence is an unknown field.
  const Field* field_of(const WireField& occurrence) const {
    const auto found = std::ranges::lower_bound(fields, occurrence.number, {}, &Field::number);
    const bool is_known = found != fields.end() && found->number == occurrence.number;
    return is_known && found->accepts(occurrence.type) ? &*found : nullptr;
  }
};

// The types of a file and of its imports. They point at each other, so the set can be moved but not copied.
struct TypeSet {
  TypeSet() = default;
  TypeSet(TypeSet&&) = default;

  std::string package;                        // of the main file
  std::vector<const MessageType*> top_level;  // of the main file
  std::map<std::string, MessageType*, std::less<>> messages_by_name;
  std::deque<MessageType> messages;
  std::deque<EnumType> enums;
};

}  // namespace cordwood::decoding::protobuf
