#include "security/oauth/provider_endpoint.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/text/text_encoding.h"
#include "base/threads/stoppable_wait.h"
#include "io/file_system.h"
#include "security/http/proxy_selector.h"
#include "security/http/redirect.h"
#include "security/java_options.h"
#include "security/oauth/json.h"
#include "security/oauth/oauth_settings.h"

namespace cordwood::security::oauth {
namespace {

Result<DurationMs> timeout_setting(const Settings& settings, std::string_view key, DurationMs fallback) {
  // For Kafka 0 means no limit, but a request must end.
  const std::int64_t value = TRY(number_between(settings, key, 0, 0, INT32_MAX));
  return value == 0 ? fallback : DurationMs{value};
}

Error error_of_reply(const HttpReply& reply) {
  std::string what = fmt::format("the response has the HTTP status {}", reply.status);
  // Only the error's code is shown. Its description may repeat the request's secret.
  if (const Result<Json> body = Json::parse_object(reply.body)) {
    for (const std::string_view member : {"error", "errorCode"}) {
      if (const auto code = (*body)[member].text()) what += " and the error " + quote_for_message(*code);
    }
  }
  const bool is_temporary = reply.status == 408 || reply.status == 429 || (reply.status >= 500 && reply.status != 501);
  return Error{is_temporary ? Errc::io : Errc::invalid, what};
}

Settings provider_tls_settings(const Settings& java_options, const OAuthOptions& options) {
  Settings tls = java_options;
  for (const auto& [name, value] : options) {
    if (name.starts_with("ssl.")) tls.set(name, value, "a JAAS option of OAUTHBEARER");
  }
  const auto replace = [&](const std::string& key, std::string_view option) {
    const std::string value = java_options.text(option);
    if (!value.empty()) tls.set(key, value, "from " + java_options.describe(option));
  };
  replace("ssl.enabled.protocols", "-Dhttps.protocols");
  replace("ssl.cipher.suites", "-Dhttps.cipherSuites");
  return tls;
}

}  // namespace

Result<Backoff> Backoff::from(const Settings& settings, std::string_view prefix) {
  const auto read = [&](std::string_view name, DurationMs fallback) {
    return number_between(settings, fmt::format("{}retry.backoff.{}", prefix, name), fallback.value, 0, INT64_MAX);
  };
  Backoff backoff;
  backoff.first.value = std::min<std::int64_t>(TRY(read("ms", backoff.first)), INT32_MAX);
  backoff.max.value = std::min<std::int64_t>(TRY(read("max.ms", backoff.max)), INT32_MAX);
  return backoff;
}

DurationMs Backoff::after(int earlier_failures) const {
  constexpr std::int64_t kMinMs = 10;  // a setting of 0 must not cause a busy loop
  const std::int64_t doubled = std::max(first.value, kMinMs) << std::min(earlier_failures, 30);
  return {std::max(std::min(doubled, max.value), kMinMs)};
}

ProviderEndpoint::ProviderEndpoint(HttpServerAccess server, const Environment& environment)
    : server_(std::move(server)), environment_(environment) {}

Result<ProviderEndpoint> ProviderEndpoint::open(const Settings& settings, std::string_view key,
                                                const OAuthOptions& options, const Environment& environment) {
  const std::string text = TRY(required_setting(settings, key));
  TRY(check_allowed(settings, key, kAllowedUrlsKey));
  Result<Url> url = Url::parse(text);
  if (!url) return settings.error(key, url.error().what);

  HttpServerAccess server{.url = std::move(*url)};
  server.connect_timeout = TRY(timeout_setting(settings, "sasl.login.connect.timeout.ms", server.connect_timeout));
  server.reply_timeout = TRY(timeout_setting(settings, "sasl.login.read.timeout.ms", server.reply_timeout));
  Settings java_options = settings.starting_with(kJavaOptionPrefix);
  server.proxy = TRY(select_proxy(java_options, server.url));
  if (server.url.scheme == Url::Scheme::https) {
    server.tls = TRY(TlsContext::for_client(provider_tls_settings(java_options, options), environment));
  }
  ProviderEndpoint endpoint(std::move(server), environment);
  endpoint.java_options_ = std::move(java_options);
  if (settings.find(kAllowedUrlsKey)) endpoint.allowed_urls_ = settings.list(kAllowedUrlsKey);
  return endpoint;
}

Result<void> ProviderEndpoint::check_redirect_target(const Url& url) const {
  const auto is_on_same_server = [&url](const std::string& text) {
    const Result<Url> allowed = Url::parse(text);
    return allowed && has_same_origin(*allowed, url);
  };
  if (!allowed_urls_ || std::ranges::any_of(*allowed_urls_, is_on_same_server)) return {};
  return Error{Errc::invalid, fmt::format("the redirect to {} is not followed; to allow it, add that URL to {}",
                                          url.describe(), kAllowedUrlsKey)};
}

Result<HttpReply> ProviderEndpoint::send_and_follow(HttpQuery query, const std::stop_token& stop) const {
  HttpServerAccess server = server_;
  for (int requests = 0; requests < kMaxHttpRequests; ++requests) {
    Result<HttpReply> reply = send_http(server, query, environment_.clock, stop);
    if (!reply && requests > 0) {
      reply.error().what = fmt::format("redirected to {}: {}", server.url.describe(), reply.error().what);
    }
    if (!reply || !is_redirect(*reply)) return reply;
    HttpRedirect next = TRY(follow_redirect(server.url, query, *reply));
    TRY(check_redirect_target(next.url));
    server.proxy = TRY(select_proxy(java_options_, next.url));
    server.url = std::move(next.url);
    query = std::move(next.query);
  }
  return Error{Errc::invalid, fmt::format("the server redirected the request {} times", kMaxHttpRequests)};
}

Result<std::string> ProviderEndpoint::read(const HttpQuery& query, const std::stop_token& stop) const {
  if (is_file()) return read_text_file(environment_.fs, server_.url.target);
  Result<HttpReply> reply = send_and_follow(query, stop);
  if (reply && (reply->status == 200 || reply->status == 201)) return std::move(reply->body);
  Error error = reply ? error_of_reply(*reply) : reply.error();
  error.what = fmt::format("{}: {}", describe(), error.what);
  return error;
}

Result<std::string> ProviderEndpoint::read_with_retries(const HttpQuery& query, const Backoff& backoff,
                                                        const std::stop_token& stop) const {
  const MonotonicNs deadline = environment_.clock.monotonic() + to_ns(backoff.max);
  DurationMs left = backoff.max;
  for (int failures = 0;; ++failures) {
    Result<std::string> body = read(query, stop);
    if (body || is_file() || (body.error().code != Errc::io && body.error().code != Errc::corrupt)) return body;
    left = std::min(left, DurationMs{(deadline - environment_.clock.monotonic()).value / 1'000'000});
    const DurationMs wait = backoff.after(failures);
    if (wait > left) return body;
    wait_unless_stopped(wait, stop);
    left -= wait;
  }
}

Result<std::string> read_text_file(io::FileSystem& fs, const std::string& path) {
  const ByteVector bytes = TRY(io::read_file(fs, path, ByteCount{MiB}));
  Result<std::string> text = decode_text(as_text(bytes));
  if (!text) return Error{Errc::invalid, fmt::format("{}: {}", path, text.error().what)};
  return text;
}

}  // namespace cordwood::security::oauth
