// Reads the settings and JAAS options of OAUTHBEARER. Errors name the setting and do not quote secrets.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "security/oauth/oauthbearer.h"
#include "security/settings.h"

namespace cordwood::security::oauth {

// For Kafka these are system properties. Cordwood enforces each list if it is set.
inline constexpr std::string_view kAllowedUrlsKey = "org.apache.kafka.sasl.oauthbearer.allowed.urls";
inline constexpr std::string_view kAllowedFilesKey = "org.apache.kafka.sasl.oauthbearer.allowed.files";

// The package of Kafka's classes for OAUTHBEARER.
inline constexpr std::string_view kOAuthPackage = "org.apache.kafka.common.security.oauthbearer.";

// Returns the one of `supported` that the setting names, or "" if it is not set. The names are relative to
// kOAuthPackage. Any other class is Errc::unsupported.
Result<std::string_view> kafka_class(const Settings& settings, std::string_view key,
                                     std::initializer_list<std::string_view> supported);

// Fails if the value is missing or blank.
Result<std::string> required_setting(const Settings& settings, std::string_view key, std::string_view fallback = {});
// The bounds are inclusive.
Result<std::int64_t> number_between(const Settings& settings, std::string_view key, std::int64_t fallback,
                                    std::int64_t min, std::int64_t max);
// Fails if the list `list_key` is set and does not contain the value of `key`.
Result<void> check_allowed(const Settings& settings, std::string_view key, std::string_view list_key);

// The trimmed value of a JAAS option, or `fallback` if it is missing or blank.
std::string option_or(const OAuthOptions& options, std::string_view name, std::string_view fallback = {});
Result<std::int64_t> number_option(const OAuthOptions& options, std::string_view name, std::int64_t fallback);
Error option_error(std::string_view name, std::string_view why);

std::optional<double> parse_real(std::string_view text);

}  // namespace cordwood::security::oauth
