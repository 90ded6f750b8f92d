// The syntax of the placeholders of config providers (KIP-421), such as ${env:DATA}. config_providers.h resolves them.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace cordwood::broker::configs {

// ${provider:path:key} or ${provider:key}. All views point into the value.
struct Placeholder {
  std::size_t position = 0;
  std::string_view text;  // with the braces
  std::string_view provider;
  std::string_view path;
  std::string_view key;
};

// Returns the placeholders in `value` whose provider is `env`, `file`, or named in the config.providers setting of
// `given`. Any other text in braces is literal, as it is for Kafka.
std::vector<Placeholder> find_placeholders(const std::map<std::string, std::string>& given, std::string_view value);

// Returns true if find_placeholders() finds one.
bool has_placeholder(const std::map<std::string, std::string>& given, std::string_view value);

// Fails with Errc::unsupported if config.providers is set and a broker key that Cordwood acts on has a placeholder.
Result<void> reject_placeholders(const std::map<std::string, std::string>& given);

}  // namespace cordwood::broker::configs
