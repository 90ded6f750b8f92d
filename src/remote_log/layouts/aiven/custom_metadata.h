// What Aiven's plugin keeps about a segment in the catalog: a section of tagged fields, as in Kafka's protocol.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace cordwood::remote_log::aiven {

struct CustomMetadata {
  std::optional<std::int64_t> remote_size;  // of all three objects
  std::optional<std::string> object_prefix;
  std::optional<std::string> object_key;  // without the prefix and the suffix
  bool operator==(const CustomMetadata&) const = default;
};

// Returns nothing if no field is set.
std::optional<ByteVector> encode_custom_metadata(const CustomMetadata& metadata);
// Skips unknown tags. Errors: corrupt.
Result<CustomMetadata> decode_custom_metadata(BytesView bytes);

}  // namespace cordwood::remote_log::aiven
