#include "security/oauth/provider_endpoint.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/mutex.h"
#include "base/text/text_encoding.h"
#include "io/file_system.h"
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
  if (reply.status / 100 == 3) what += "; redirects are not followed, so configure the final URL";
  // Only the error's code is shown. Its description may repeat the request's secret.
  if (const Result<Json> body = Json::parse_object(reply.body)) {
    for (const std::string_view member : {"error", "errorCode"}) {
      if (const auto code = (*body)[member].text()) what += " and the error " + quote_for_message(*code);
    }
  }
  const bool is_temporary = reply.status == 408 || reply.status == 429 || (reply.status >= 500 && reply.status != 501);
  return Error{is_temporary ? Errc::io : Errc::invalid, what};
}

// The caller is blocked anyway, but must not delay a shutdown.
void wait_unless_stopped(DurationMs duration, const std::stop_token& stop) {
  Mutex mu;
  const MutexLock lock(mu);
  ConditionVariable().wait_for(mu, stop, std::chrono::milliseconds(duration.value), [] { return false; });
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
  if (server.url.scheme == Url::Scheme::https) {
    Settings tls;
    for (const auto& [name, value] : options) {
      if (name.starts_with("ssl.")) tls.set(name, value, "a JAAS option of OAUTHBEARER");
    }
    server.tls = TRY(TlsContext::for_client(tls, environment));
  }
  return ProviderEndpoint(std::move(server), environment);
}

Result<std::string> ProviderEndpoint::read(const HttpQuery& query, const std::stop_token& stop) const {
  if (is_file()) return read_text_file(environment_.fs, server_.url.target);
  Result<HttpReply> reply = send_http(server_, query, environment_.clock, stop);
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
