#include "broker/configs/placeholders.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/configs/broker_configs.h"

namespace cordwood::broker::configs {

bool has_placeholder(const std::map<std::string, std::string>& given, std::string_view value) {
  if (!value.contains("${")) return false;
  const auto providers = given.find("config.providers");
  if (providers == given.end()) return false;
  return std::ranges::any_of(split_list(providers->second), [&](const std::string& provider) {
    const std::size_t start = value.find("${" + provider + ":");
    return start != std::string_view::npos && value.find('}', start) != std::string_view::npos;
  });
}

Result<void> reject_placeholders(const std::map<std::string, std::string>& given) {
  for (const auto& [name, value] : given) {
    const BrokerKey* key = find_broker_key(name);
    if (key == nullptr || key->effect == Effect::ignored || !has_placeholder(given, value)) continue;
    return Error{Errc::unsupported,
                 fmt::format("{}={}: Cordwood does not resolve placeholders of config.providers. Write the value "
                             "itself, or pass it to the broker with `--override {}=VALUE`.",
                             name, value, name)};
  }
  return {};
}

}  // namespace cordwood::broker::configs
