// The rules that `find` and the console consumers share. Thread safety: pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "decoding/decoder.h"
#include "decoding/settings.h"
#include "security/settings.h"

namespace cordwood::decoding {

// Holds USER:PASSWORD. Other users of the machine can read a command's arguments, but not its environment.
inline constexpr std::string_view kRegistryUserInfoVariable = "CORDWOOD_REGISTRY_USER_INFO";

// Like DecodingSettings::parse(). `user_info` is the value of that variable, which credentials in `properties`
// override.
Result<DecodingSettings> parse_command_settings(security::Settings properties,
                                                const std::optional<std::string>& user_info);

// Whether a command reports that it could not decode this part. The outcome then has a reason.
bool needs_warning(const Outcome& outcome, Part part);

}  // namespace cordwood::decoding
