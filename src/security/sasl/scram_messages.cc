#include "security/sasl/scram_messages.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/text/base64.h"
#include "base/text/strings.h"
#include "base/text/utf8.h"

namespace cordwood::security {
namespace {

// Reads the comma-separated fields of a message from the front.
class ScramFields {
 public:
  // A message with a character that no field may have is read as if it had no fields.
  explicit ScramFields(std::string_view message)
      : rest_(message), is_at_end_(!is_ascii(message) || message.contains('\0')) {}

  bool is_at_end() const { return is_at_end_; }
  std::string_view rest() const { return rest_; }

  // Takes the next field if it starts with `prefix`, and returns the rest of that field.
  std::optional<std::string_view> take(std::string_view prefix) {
    if (is_at_end_ || !rest_.starts_with(prefix)) return std::nullopt;
    const std::string_view field = rest_.substr(0, rest_.find(','));
    is_at_end_ = field.size() == rest_.size();
    rest_.remove_prefix(is_at_end_ ? field.size() : field.size() + 1);
    return field.substr(prefix.size());
  }

  std::optional<std::string_view> take_nonce() {
    const std::optional<std::string_view> nonce = take("r=");
    const auto is_printable = [](char c) { return c > ' ' && c <= '~'; };
    if (!nonce || nonce->empty() || !std::ranges::all_of(*nonce, is_printable)) return std::nullopt;
    return nonce;
  }

  std::optional<ByteVector> take_base64(std::string_view prefix) {
    const std::optional<std::string_view> text = take(prefix);
    if (!text || text->size() % 4 != 0 || text->ends_with("===")) return std::nullopt;
    return from_base64(*text);
  }

  // Takes a field of the form NAME=VALUE, and returns all of it.
  std::optional<std::string_view> take_extension() {
    const std::string_view field = take("").value_or("");
    const std::size_t equals = field.find('=');
    if (equals == 0 || equals == std::string_view::npos || equals + 1 == field.size()) return std::nullopt;
    const auto is_letter = [](char c) { return ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z'; };
    if (!std::ranges::all_of(field.substr(0, equals), is_letter)) return std::nullopt;
    return field;
  }

  // Returns false if a remaining field is no extension.
  bool skip_extensions() {
    while (!is_at_end_) {
      if (!take_extension()) return false;
    }
    return true;
  }

 private:
  std::string_view rest_;
  bool is_at_end_;
};

std::optional<std::string> unescape_scram_name(std::string_view text) {
  if (text.empty()) return std::nullopt;
  std::string name;
  while (!text.empty()) {
    const bool is_escape = text.front() == '=';
    if (is_escape && !text.starts_with("=2C") && !text.starts_with("=3D")) return std::nullopt;
    name += text.starts_with("=2C") ? ',' : text.front();
    text.remove_prefix(is_escape ? 3 : 1);
  }
  return name;
}

}  // namespace

std::optional<ScramClientFirst> parse_scram_client_first(std::string_view message) {
  ScramFields fields(message);
  ScramClientFirst result;
  if (fields.take("n") != "") return std::nullopt;
  if (const std::optional<std::string_view> given = fields.take("a=")) {
    std::optional<std::string> authorization_id = unescape_scram_name(*given);
    if (!authorization_id) return std::nullopt;
    result.authorization_id = std::move(*authorization_id);
  } else if (fields.take("") != "") {
    return std::nullopt;
  }
  result.bare = fields.rest();
  // RFC 5802 reserves "m=" for mandatory extensions, so a message with it fails here.
  std::optional<std::string> user = unescape_scram_name(fields.take("n=").value_or(""));
  const std::optional<std::string_view> nonce = fields.take_nonce();
  if (!user || !nonce) return std::nullopt;
  result.user = std::move(*user);
  result.nonce = *nonce;
  constexpr std::string_view kTokenExtension = "tokenauth=";
  while (!fields.is_at_end()) {
    const std::optional<std::string_view> extension = fields.take_extension();
    if (!extension) return std::nullopt;
    if (!extension->starts_with(kTokenExtension)) continue;
    result.is_token = equals_ignoring_case(extension->substr(kTokenExtension.size()), "true");
  }
  return result;
}

std::optional<ScramServerFirst> parse_scram_server_first(std::string_view message) {
  ScramFields fields(message);
  const std::optional<std::string_view> nonce = fields.take_nonce();
  std::optional<ByteVector> salt = fields.take_base64("s=");
  const std::optional<std::string_view> digits = fields.take("i=");
  if (!nonce || !salt || !digits || !fields.skip_extensions()) return std::nullopt;
  std::int32_t iterations = 0;
  const auto [stop, failure] = std::from_chars(digits->data(), digits->data() + digits->size(), iterations);
  if (failure != std::errc() || stop != digits->data() + digits->size() || iterations <= 0) return std::nullopt;
  return ScramServerFirst{*nonce, std::move(*salt), iterations};
}

std::optional<ScramClientFinal> parse_scram_client_final(std::string_view message) {
  const std::size_t last_comma = message.rfind(',');
  if (last_comma == std::string_view::npos) return std::nullopt;
  const std::string_view without_proof = message.substr(0, last_comma);
  std::optional<ByteVector> proof = ScramFields(message.substr(last_comma + 1)).take_base64("p=");
  ScramFields fields(without_proof);
  // Like Kafka, this does not compare "c=" with the GS2 header. Without channel binding it protects nothing.
  if (!proof || !fields.take_base64("c=")) return std::nullopt;
  const std::optional<std::string_view> nonce = fields.take_nonce();
  if (!nonce || !fields.skip_extensions()) return std::nullopt;
  return ScramClientFinal{*nonce, std::move(*proof), without_proof};
}

std::optional<ScramServerFinal> parse_scram_server_final(std::string_view message) {
  ScramFields fields(message);
  if (const std::optional<std::string_view> error = fields.take("e=")) return ScramServerFinal{error, {}};
  std::optional<ByteVector> signature = fields.take_base64("v=");
  if (!signature || !fields.skip_extensions()) return std::nullopt;
  return ScramServerFinal{std::nullopt, std::move(*signature)};
}

std::string escape_scram_name(std::string_view name) {
  std::string text;
  for (const char c : name) {
    if (c == ',' || c == '=') {
      text += c == ',' ? "=2C" : "=3D";
    } else {
      text += c;
    }
  }
  return text;
}

}  // namespace cordwood::security
