#include "security/http/url.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "base/text/strings.h"

namespace cordwood::security {
namespace {

std::uint16_t default_port_of(Url::Scheme scheme) {
  return scheme == Url::Scheme::https ? 443 : 80;
}

// `rest` follows "file:". Like Kafka, this does not decode percent signs.
Result<Url> parse_file_url(std::string_view rest) {
  if (rest.starts_with("//")) {
    rest.remove_prefix(2);
    if (rest.starts_with("localhost/")) rest.remove_prefix(rest.find('/'));
    if (!rest.starts_with('/')) return Error{Errc::invalid, "a file URL must look like file:///path/to/file"};
  }
  if (rest.empty() || rest.contains('\0')) return Error{Errc::invalid, "the file URL has no valid path"};
  return Url{.scheme = Url::Scheme::file, .target = std::string(rest)};
}

Result<void> parse_url_authority(std::string_view authority, Url& url) {
  if (const std::size_t at = authority.rfind('@'); at != std::string_view::npos) authority.remove_prefix(at + 1);
  url.port = default_port_of(url.scheme);
  if (const std::size_t colon = authority.rfind(':'); colon != std::string_view::npos && !authority.ends_with(']')) {
    const char* const end = authority.data() + authority.size();
    const auto [stop, failure] = std::from_chars(authority.data() + colon + 1, end, url.port);
    if (failure != std::errc() || stop != end || url.port == 0)
      return Error{Errc::invalid, "the URL's port is invalid"};
    authority = authority.substr(0, colon);
  }
  if (authority.starts_with('[') && authority.ends_with(']')) authority = authority.substr(1, authority.size() - 2);
  if (authority.empty()) return Error{Errc::invalid, "the URL has no host"};
  url.host = authority;
  return {};
}

}  // namespace

Result<Url> Url::parse(std::string_view text) {
  const std::size_t colon = text.find(':');
  const std::string scheme = colon == std::string_view::npos ? "" : to_ascii_lower(text.substr(0, colon));
  std::string_view rest = text.substr(colon + 1);
  if (scheme == "file") return parse_file_url(rest);
  if ((scheme != "http" && scheme != "https") || !rest.starts_with("//")) {
    return Error{Errc::invalid, "the URL must start with https://, http:// or file:"};
  }
  // These characters would end the request line or a header.
  if (!std::ranges::all_of(rest, [](char c) { return c > ' ' && c <= '~'; })) {
    return Error{Errc::invalid, "the URL contains a blank or a character that must be percent-encoded"};
  }
  rest = rest.substr(0, rest.find('#')).substr(2);
  const std::size_t target_at = std::min(rest.find_first_of("/?"), rest.size());
  Url url{.scheme = scheme == "https" ? Scheme::https : Scheme::http, .target = std::string(rest.substr(target_at))};
  if (!url.target.starts_with('/')) url.target.insert(0, "/");
  TRY(parse_url_authority(rest.substr(0, target_at), url));
  return url;
}

std::string Url::authority() const {
  const std::string name = host.contains(':') ? fmt::format("[{}]", host) : host;
  return port == default_port_of(scheme) ? name : fmt::format("{}:{}", name, port);
}

std::string Url::describe() const {
  if (scheme == Scheme::file) return target;
  return fmt::format("{}://{}{}", scheme == Scheme::https ? "https" : "http", authority(),
                     target.substr(0, target.find('?')));
}

std::string form_encode(std::string_view value) {
  std::string encoded;
  for (const char c : value) {
    const bool is_letter = ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z';
    if (is_letter || (c >= '0' && c <= '9') || std::string_view(".-*_").contains(c)) {
      encoded += c;
    } else if (c == ' ') {
      encoded += '+';
    } else {
      encoded += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return encoded;
}

}  // namespace cordwood::security
