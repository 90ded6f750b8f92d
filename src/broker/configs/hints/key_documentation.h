// The descriptions of settings that DescribeConfigs returns. tools/key_documentation.py generates the table from
// descriptions.toml.
//
// Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace cordwood::broker::configs {

struct KeyDocumentation {
  std::int8_t resource_type = 0;  // as in the protocol
  std::string_view name;
  std::string_view text;
};

// Sorted by resource type, then by name.
std::span<const KeyDocumentation> key_documentation_table();

// Returns plain text. As in Kafka, there is none for a logger, an unknown key or a key with a listener's prefix.
std::optional<std::string_view> documentation_of(std::int8_t resource_type, std::string_view name);

}  // namespace cordwood::broker::configs
