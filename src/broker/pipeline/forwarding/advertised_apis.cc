#include "broker/pipeline/forwarding/advertised_apis.h"

#include <algorithm>
#include <optional>

#include "broker/handlers/api_table.h"
#include "broker/pipeline/forwarding/forwarded_apis.h"

namespace cordwood::broker {

std::vector<protocol::ApiVersionsResponse::ApiKey> advertised_api_keys(const metadata::ControllerChannel* controller) {
  const bool knows_controller = controller != nullptr && controller->versions_of(protocol::ApiVersionsRequest::kApiKey);
  std::vector<protocol::ApiVersionsResponse::ApiKey> keys;
  for (const ApiEntry& api : api_table()) {
    protocol::ApiVersionsResponse::ApiKey key{api.key, api.min_advertised, api.max_version};
    if (knows_controller && forwarding_handler(api.key) != nullptr) {
      const std::optional<metadata::VersionRange> theirs = controller->versions_of(api.key);
      if (!theirs) continue;
      key.min_version = std::max(key.min_version, theirs->min);
      key.max_version = std::min(key.max_version, theirs->max);
    }
    if (key.min_version <= key.max_version) keys.push_back(key);
  }
  return keys;
}

}  // namespace cordwood::broker
