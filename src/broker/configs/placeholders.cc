#include "broker/configs/placeholders.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/configs/broker_configs.h"

namespace cordwood::broker::configs {

std::vector<Placeholder> find_placeholders(const std::map<std::string, std::string>& given, std::string_view value) {
  std::vector<Placeholder> found;
  if (!value.contains("${")) return found;
  const auto declared = given.find("config.providers");
  std::vector<std::string> providers = split_list(declared == given.end() ? "" : declared->second);
  providers.insert(providers.end(), {"env", "file"});
  for (std::size_t start = value.find("${"); start != std::string_view::npos;) {
    const std::size_t close = value.find('}', start);
    if (close == std::string_view::npos) break;
    const std::string_view inside = value.substr(start + 2, close - start - 2);
    const std::size_t colon = inside.find(':');
    if (colon != std::string_view::npos && std::ranges::count(providers, inside.substr(0, colon)) > 0) {
      Placeholder placeholder{
          start, value.substr(start, close + 1 - start), inside.substr(0, colon), {}, inside.substr(colon + 1)};
      if (const std::size_t second = placeholder.key.find(':'); second != std::string_view::npos) {
        placeholder.path = placeholder.key.substr(0, second);
        placeholder.key.remove_prefix(second + 1);
      }
      found.push_back(placeholder);
    }
    start = value.find("${", close);
  }
  return found;
}

bool has_placeholder(const std::map<std::string, std::string>& given, std::string_view value) {
  return !find_placeholders(given, value).empty();
}

Result<void> reject_placeholders(const std::map<std::string, std::string>& given) {
  if (!given.contains("config.providers")) return {};
  for (const auto& [name, value] : given) {
    const BrokerKey* key = find_broker_key(name);
    if (key == nullptr || key->effect == Effect::ignored || !has_placeholder(given, value)) continue;
    return Error{Errc::unsupported,
                 fmt::format("{}={}: this function does not resolve placeholders; write the value itself, or call "
                             "resolve_placeholders() and Config::from_settings()",
                             name, value)};
  }
  return {};
}

}  // namespace cordwood::broker::configs
