// The settings that cannot differ between the brokers of --brokers.
#pragma once

#include <optional>
#include <string_view>

namespace cordwood::server {

// Returns why --broker-override cannot set `key`, and what to do instead. Returns nullopt if it can.
std::optional<std::string_view> why_key_is_shared(std::string_view key);

}  // namespace cordwood::server
