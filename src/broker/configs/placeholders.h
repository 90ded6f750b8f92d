// Finds the placeholders of config providers (KIP-421), such as ${env:DATA}. config_providers.h resolves them.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "security/config_providers.h"

namespace cordwood::broker::configs {

using security::find_placeholders;
using security::Placeholder;

// Returns true if find_placeholders() finds one.
bool has_placeholder(const std::map<std::string, std::string>& given, std::string_view value);

// Fails with Errc::unsupported if config.providers is set and a broker key that Cordwood acts on has a placeholder.
Result<void> reject_placeholders(const std::map<std::string, std::string>& given);

}  // namespace cordwood::broker::configs
