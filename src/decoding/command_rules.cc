#include "decoding/command_rules.h"

namespace cordwood::decoding {

Result<DecodingSettings> parse_command_settings(security::Settings properties,
                                                const std::optional<std::string>& user_info) {
  const std::string key = "basic.auth.user.info";
  if (user_info && !user_info->empty() && !properties.find(key) && !properties.find("schema.registry." + key)) {
    properties.set(key, *user_info, std::string(kRegistryUserInfoVariable));
  }
  return DecodingSettings::parse(properties);
}

bool needs_warning(const Outcome& outcome, Part part) {
  // Binary keys without a schema are too common to be worth one.
  if (outcome.status == Status::unrecognized) return part == Part::value;
  return outcome.status == Status::failed || outcome.status == Status::by_field_number;
}

}  // namespace cordwood::decoding
