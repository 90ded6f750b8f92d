// Describes the settings of the resources in one DescribeConfigs request, all from the same image.
//
// All topics without overrides share one description, and so does a resource that is named several times in a row.
// Thread safety: one thread at a time.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "broker/common/service_environment.h"
#include "broker/configs/config_entry.h"
#include "broker/metadata/controller/placement.h"
#include "broker/metadata/image.h"

namespace cordwood::broker {

struct ConfigDescription {
  metadata::Refusal refusal{protocol::ErrorCode::NONE, ""};
  std::vector<configs::ConfigEntry> entries;
};

class ConfigDescriber {
 public:
  explicit ConfigDescriber(const ServiceEnvironment& env) : env_(env), image_(env.image()) {}

  // The result is valid until the next call. An unknown type of resource gets INVALID_REQUEST.
  const ConfigDescription& describe(const metadata::ConfigResource& resource);

 private:
  const ServiceEnvironment& env_;
  const std::shared_ptr<const metadata::Image> image_;
  std::optional<ConfigDescription> topic_without_overrides_;
  std::optional<metadata::ConfigResource> last_resource_;
  ConfigDescription last_;
};

}  // namespace cordwood::broker
