#include "security/oauth/oauth_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <vector>

#include "base/text/strings.h"
#include "base/text/text_encoding.h"

namespace cordwood::security::oauth {

Result<std::string_view> kafka_class(const Settings& settings, std::string_view key,
                                     std::initializer_list<std::string_view> supported) {
  const std::string name = settings.text(key);
  if (name.empty()) return std::string_view();
  for (const std::string_view candidate : supported) {
    if (name == fmt::format("{}{}", kOAuthPackage, candidate)) return candidate;
  }
  return settings.error(
      key,
      fmt::format("Cordwood cannot use the Java class {} here. For OAUTHBEARER it supports {}{}",
                  quote_for_message(name), kOAuthPackage, fmt::join(supported, fmt::format(" and {}", kOAuthPackage))),
      Errc::unsupported);
}

Result<std::string> required_setting(const Settings& settings, std::string_view key, std::string_view fallback) {
  std::string value = settings.text(key, fallback);
  if (value.empty()) return settings.error(key, "OAUTHBEARER needs a value for this setting");
  return value;
}

Result<std::int64_t> number_between(const Settings& settings, std::string_view key, std::int64_t fallback,
                                    std::int64_t min, std::int64_t max) {
  const std::int64_t value = TRY(settings.number(key, fallback));
  if (value < min) return settings.error(key, fmt::format("the value must be at least {}", min));
  if (value > max) return settings.error(key, fmt::format("the value must be at most {}", max));
  return value;
}

Result<void> check_allowed(const Settings& settings, std::string_view key, std::string_view list_key) {
  const std::vector<std::string> allowed = settings.list(list_key);
  if (!settings.find(list_key) || std::ranges::count(allowed, settings.text(key)) > 0) return {};
  return settings.error(key, fmt::format("the value is not listed in {}", settings.describe(list_key)));
}

std::string option_or(const OAuthOptions& options, std::string_view name, std::string_view fallback) {
  const auto found = options.find(name);
  const std::string_view value = found == options.end() ? std::string_view() : java_trimmed(found->second);
  return std::string(value.empty() ? fallback : value);
}

Result<std::int64_t> number_option(const OAuthOptions& options, std::string_view name, std::int64_t fallback) {
  const std::string digits = option_or(options, name);
  if (digits.empty()) return fallback;
  std::uint32_t value = 0;
  const auto [stop, failure] = std::from_chars(digits.data(), digits.data() + digits.size(), value);
  if (failure != std::errc() || stop != digits.data() + digits.size()) {
    return option_error(name, "the value must be a whole number from 0 to 4294967295");
  }
  return std::int64_t{value};
}

Error option_error(std::string_view name, std::string_view why) {
  return Error{Errc::invalid, fmt::format("the JAAS option {} of OAUTHBEARER: {}", quote_for_message(name), why)};
}

std::optional<double> parse_real(std::string_view text) {
  double value = 0;
  const auto [stop, failure] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (failure != std::errc() || stop != text.data() + text.size() || !std::isfinite(value)) return std::nullopt;
  return value;
}

}  // namespace cordwood::security::oauth
