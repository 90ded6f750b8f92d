#include "security/oauth/client_message.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text/base64.h"
#include "base/text/strings.h"

namespace cordwood::security::oauth {
namespace {

constexpr std::string_view kAuthKey = "auth";

bool is_field(std::string_view key, std::string_view value) {
  const auto is_letter = [](char c) { return ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z'; };
  const auto is_value_character = [](char c) { return (c >= ' ' && c <= '~') || c == '\t' || c == '\r' || c == '\n'; };
  return !key.empty() && !value.empty() && std::ranges::all_of(key, is_letter) &&
         std::ranges::all_of(value, is_value_character);
}

bool is_sasl_name(std::string_view name) {
  for (std::size_t at = 0; at < name.size(); ++at) {
    const auto byte = static_cast<unsigned char>(name[at]);
    if (byte == 0 || byte > 0x7f) return false;
    if (byte == '=' && name.substr(at, 3) != "=2C" && name.substr(at, 3) != "=3D") return false;
  }
  return !name.empty();
}

Result<std::string> token_of_auth_field(std::string_view value) {
  constexpr std::string_view kScheme = "bearer ";
  if (equals_ignoring_case(value.substr(0, kScheme.size()), kScheme)) {
    value.remove_prefix(std::min(value.find_first_not_of(' ', kScheme.size()), value.size()));
    if (is_bearer_token(value)) return std::string(value);
  }
  return Error{Errc::invalid, "the auth field of the first message is not a bearer token"};
}

}  // namespace

bool is_bearer_token(std::string_view token) {
  const std::string_view body = token.substr(0, token.find_last_not_of('=') + 1);
  return !body.empty() && std::ranges::all_of(body, [](char c) {
    return is_base64_digit(c, Base64Alphabet::either) || c == '.' || c == '~';
  });
}

bool is_valid_extension(std::string_view key, std::string_view value) {
  return key != kAuthKey && is_field(key, value);
}

Result<ClientMessage> parse_client_message(std::string_view text) {
  const auto malformed = [] { return Error{Errc::invalid, "the first message is malformed"}; };
  const std::size_t header_end = text.find(',', 2);
  if (!text.starts_with("n,") || header_end == std::string_view::npos) return malformed();

  ClientMessage message;
  if (const std::string_view name = text.substr(2, header_end - 2); !name.empty()) {
    if (!name.starts_with("a=") || !is_sasl_name(name.substr(2))) return malformed();
    message.authorization_id = name.substr(2);
  }

  std::string_view fields = text.substr(header_end + 1);
  if (fields.size() < 2 || fields.front() != kFieldEnd || fields.back() != kFieldEnd) return malformed();
  fields = fields.substr(1, fields.size() - 2);
  for (std::size_t count = 0; !fields.empty(); ++count) {
    if (count == kMaxClientFields) {
      return Error{Errc::invalid, fmt::format("the first message has more than {} fields", kMaxClientFields)};
    }
    const std::size_t end = fields.find(kFieldEnd);
    const std::size_t equals = fields.find('=');
    if (end == std::string_view::npos || equals > end) return malformed();
    const std::string_view key = fields.substr(0, equals);
    const std::string_view value = fields.substr(equals + 1, end - equals - 1);
    if (!is_field(key, value)) return malformed();
    message.extensions.insert_or_assign(std::string(key), value);
    fields.remove_prefix(end + 1);
  }

  const auto auth = message.extensions.extract(std::string(kAuthKey));
  if (!auth) return Error{Errc::invalid, "the first message has no auth field"};
  message.token = TRY(token_of_auth_field(auth.mapped()));
  return message;
}

std::string format_client_message(const ClientMessage& message) {
  std::string text =
      fmt::format("n,{}{},{}auth=Bearer {}{}", message.authorization_id.empty() ? "" : "a=", message.authorization_id,
                  kFieldEnd, message.token, kFieldEnd);
  for (const auto& [key, value] : message.extensions) text += fmt::format("{}={}{}", key, value, kFieldEnd);
  return text + kFieldEnd;
}

}  // namespace cordwood::security::oauth
