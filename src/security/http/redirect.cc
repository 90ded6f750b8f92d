#include "security/http/redirect.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text/strings.h"

namespace cordwood::security {
namespace {

constexpr int kLastStatusThatDropsTheForm = 303;
constexpr int kTemporaryRedirectStatus = 307;

// `path` starts with a slash.
std::string without_dot_segments(std::string_view path) {
  std::vector<std::string_view> kept;
  const std::vector<std::string_view> segments = split_at(path.substr(1), '/');
  for (const std::string_view segment : segments) {
    if (segment == ".." && !kept.empty()) kept.pop_back();
    if (segment != "." && segment != "..") kept.push_back(segment);
  }
  if (segments.back() == "." || segments.back() == "..") kept.emplace_back();
  return fmt::format("/{}", fmt::join(kept, "/"));
}

// RFC 3986, section 5.2.
Result<Url> resolve_location(const Url& base, std::string_view location) {
  const std::size_t delimiter = location.find_first_of(":/?#");
  if (delimiter != std::string_view::npos && location[delimiter] == ':') return Url::parse(location);
  const std::string_view scheme = base.scheme == Url::Scheme::https ? "https" : "http";
  if (location.starts_with("//")) return Url::parse(fmt::format("{}:{}", scheme, location));
  const std::size_t path_size = std::min(location.find_first_of("?#"), location.size());
  std::string path = base.target.substr(0, base.target.find('?'));
  if (path_size > 0) {
    path.resize(location.starts_with('/') ? 0 : path.rfind('/') + 1);
    path = without_dot_segments(path.append(location.substr(0, path_size)));
  }
  return Url::parse(fmt::format("{}://{}{}{}", scheme, base.authority(), path, location.substr(path_size)));
}

}  // namespace

bool has_same_origin(const Url& a, const Url& b) {
  return a.scheme == b.scheme && equals_ignoring_case(a.host, b.host) && a.port == b.port;
}

bool is_redirect(const HttpReply& reply) {
  return reply.status / 100 == 3 && !reply.location.empty();
}

Result<HttpRedirect> follow_redirect(const Url& url, const HttpQuery& query, const HttpReply& reply) {
  Result<Url> next = resolve_location(url, reply.location);
  if (!next) return Error{Errc::invalid, "the redirect cannot be followed: " + next.error().what};
  if (next->scheme == Url::Scheme::file) return Error{Errc::invalid, "a redirect to a file is not followed"};
  const auto rejected = [&next](std::string_view why) {
    return Error{Errc::invalid, fmt::format("the redirect to {} is not followed, because {}; if you trust that URL, "
                                            "configure it instead",
                                            next->describe(), why)};
  };
  if (reply.status > kLastStatusThatDropsTheForm && reply.status != kTemporaryRedirectStatus) {
    return rejected(fmt::format("Kafka does not follow the HTTP status {} either", reply.status));
  }
  if (next->scheme != url.scheme) return rejected("it changes between HTTPS and HTTP");
  const bool stays = has_same_origin(url, *next);
  const bool keeps_form = query.form && reply.status == kTemporaryRedirectStatus;
  if (keeps_form && !stays) return rejected("another server would get the credentials");
  return HttpRedirect{*std::move(next), stays && (keeps_form || !query.form) ? query : HttpQuery()};
}

}  // namespace cordwood::security
