// A compiled Avro schema: a graph of types, which has cycles if the schema is recursive.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace cordwood::decoding {

// The primitive kinds come first, up to string.
enum class AvroKind : std::uint8_t {
  null,
  boolean,
  int32,
  int64,
  float32,
  float64,
  bytes,
  string,
  fixed,
  enumeration,
  record,
  array,
  map,
  choice,  // a union
};

enum class AvroLogical : std::uint8_t {
  none,
  decimal,
  big_decimal,
  uuid,  // on fixed; a UUID in a string needs no conversion
  duration,
  date,
  time_of_day,
  timestamp,
  local_timestamp,
};

struct AvroType {
  struct Field {
    const AvroType* type = nullptr;
    std::string name;
  };

  AvroKind kind = AvroKind::null;
  AvroLogical logical = AvroLogical::none;
  std::int32_t scale = 0;                 // of a decimal
  std::int64_t ticks_per_second = 0;      // of a time
  std::size_t size = 0;                   // of a fixed
  const AvroType* item = nullptr;         // of an array or a map
  std::vector<Field> fields;              // of a record
  std::vector<const AvroType*> branches;  // of a union; none is a union itself
  std::vector<std::string> symbols;       // of an enum
};

// Owns the types of a schema. The first one is the root. Moving it keeps their addresses.
using AvroTypes = std::deque<AvroType>;

}  // namespace cordwood::decoding
