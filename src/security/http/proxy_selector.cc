#include "security/http/proxy_selector.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/text/strings.h"

namespace cordwood::security {
namespace {

// A star counts only at either end.
bool matches_host_pattern(std::string_view host, std::string_view pattern) {
  const bool has_open_start = pattern.starts_with('*');
  if (has_open_start) pattern.remove_prefix(1);
  const bool has_open_end = pattern.ends_with('*');
  if (has_open_end) pattern.remove_suffix(1);
  if (has_open_start) return has_open_end ? host.contains(pattern) : host.ends_with(pattern);
  return has_open_end ? host.starts_with(pattern) : host == pattern;
}

// The list applies to HTTPS too. Java adds the loopback addresses unless the list is set and empty.
bool is_non_proxy_host(const Settings& options, const Url& url) {
  const std::optional<std::string_view> given = options.find("-Dhttp.nonProxyHosts");
  if (given && given->empty()) return false;
  const std::string patterns = to_ascii_lower(given.value_or("")) + "|localhost|127.*|[::1]|0.0.0.0|[::0]";
  const std::string host = to_ascii_lower(url.host.contains(':') ? fmt::format("[{}]", url.host) : url.host);
  return std::ranges::any_of(split_at(patterns, '|'),
                             [&host](std::string_view pattern) { return matches_host_pattern(host, pattern); });
}

}  // namespace

Result<std::optional<Url>> select_proxy(const Settings& options, const Url& url) {
  if (url.scheme == Url::Scheme::file || is_non_proxy_host(options, url)) return std::optional<Url>();
  const bool is_https = url.scheme == Url::Scheme::https;
  const std::string own = is_https ? "-Dhttps.proxy" : "-Dhttp.proxy";
  const std::string shared = "-Dproxy";
  const std::string& chosen = options.text(own + "Host").empty() ? shared : own;
  const std::string host(trim_characters(options.text(chosen + "Host"), "[]"));
  if (host.empty()) {
    constexpr std::string_view kSocksKey = "-DsocksProxyHost";
    if (options.text(kSocksKey).empty()) return std::optional<Url>();
    return options.error(kSocksKey, fmt::format("Cordwood cannot use a SOCKS proxy; name an HTTP proxy in {}Host", own),
                         Errc::unsupported);
  }
  if (host.find_first_of("/@ ") != std::string::npos || std::ranges::count(host, ':') == 1) {
    return options.error(chosen + "Host", fmt::format("give only a host name, and put the port into {}Port", chosen));
  }
  std::string port_key = chosen + "Port";
  if (options.text(port_key).empty()) port_key = (chosen == own ? shared : own) + "Port";
  const std::int64_t default_port = is_https ? 443 : 80;
  const std::int64_t port = options.text(port_key).empty() ? default_port : TRY(options.number(port_key, 0));
  if (port < 1 || port > UINT16_MAX) return options.error(port_key, "the port must be from 1 to 65535");
  return std::optional(Url{Url::Scheme::http, host, static_cast<std::uint16_t>(port), "/"});
}

}  // namespace cordwood::security
