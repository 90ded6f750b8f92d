// Placeholders of config providers (KIP-421), such as ${env:DATA}. Kafka resolves them; Cordwood cannot.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "base/result.h"

namespace cordwood::broker::configs {

// Returns true if `value` contains ${NAME:...} for a NAME in the config.providers setting of `given`. Any other text
// in braces is literal, as it is for Kafka.
bool has_placeholder(const std::map<std::string, std::string>& given, std::string_view value);

// Fails with Errc::unsupported if a broker key that Cordwood acts on has such a placeholder.
Result<void> reject_placeholders(const std::map<std::string, std::string>& given);

}  // namespace cordwood::broker::configs
