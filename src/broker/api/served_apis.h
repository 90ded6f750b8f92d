// The APIs that the broker serves, with their versions and limits. The table is in served_apis.inc.
#pragma once

#include <cstdint>
#include <span>

#include "broker/api/request_limits.h"

namespace cordwood::broker {

struct ApiEntry {
  std::int16_t key;
  const char* name;
  std::int16_t min_advertised;  // Produce says 0, though 3 is the lowest accepted (KAFKA-18659)
  std::int16_t min_version;     // lowest accepted
  std::int16_t max_version;     // inclusive
  RequestLimits limits;
};

// Ascending by key.
std::span<const ApiEntry> api_table();
// Returns an element of api_table(), or null if the API is not served.
const ApiEntry* find_api(std::int16_t key);

}  // namespace cordwood::broker
