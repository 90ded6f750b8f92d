#include "broker/configs/security/dynamic_placeholders.h"

#include <fmt/format.h>

#include <cstddef>

#include "broker/configs/security/security_settings.h"

namespace cordwood::broker::configs {

Result<void> reject_dynamic_placeholder(std::string_view name, std::string_view value) {
  const BrokerKey* key = find_prefixed_key(name);
  if (key == nullptr || key->effect == Effect::ignored || !needs_secured_listener(*key)) return {};
  // A mapping rule can name a group as ${name}. In a SASL setting, that is a shell variable which nothing has replaced.
  const bool needs_provider = key->name.starts_with("ssl.");
  for (std::size_t start = value.find("${"); start != std::string_view::npos;) {
    const std::size_t close = value.find('}', start);
    if (close == std::string_view::npos) break;
    if (!needs_provider || value.substr(start, close - start).contains(':')) {
      return Error{Errc::invalid, fmt::format("{} has a placeholder, which Cordwood resolves only in static settings; "
                                              "set the value itself, or use the properties file",
                                              name)};
    }
    start = value.find("${", close);
  }
  return {};
}

}  // namespace cordwood::broker::configs
