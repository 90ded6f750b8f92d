// An identity provider's endpoint for keys or tokens: a file, or an HTTP or HTTPS URL.
//
// It uses the proxy of the JVM's options and follows redirects. If there is a list of allowed URLs, a redirect must
// stay on a server that the list names.
//
// Thread safety: immutable. read() and read_with_retries() block.
#pragma once

#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "security/http/http_client.h"
#include "security/oauth/oauthbearer.h"
#include "security/settings.h"

namespace cordwood::security::oauth {

struct Backoff {
  DurationMs first{100};
  DurationMs max{10'000};

  // Reads `prefix` followed by "retry.backoff.ms" and "retry.backoff.max.ms".
  static Result<Backoff> from(const Settings& settings, std::string_view prefix);
  // Doubles with each earlier failure.
  DurationMs after(int earlier_failures) const;
};

class ProviderEndpoint {
 public:
  // `key` names the URL. The ssl.* settings for HTTPS are JAAS options, as in Kafka.
  static Result<ProviderEndpoint> open(const Settings& settings, std::string_view key, const OAuthOptions& options,
                                       const Environment& environment);

  bool is_file() const { return server_.url.scheme == Url::Scheme::file; }
  std::string describe() const { return server_.url.describe(); }

  // Returns the file's text or the body of a successful response. Errors name the URL. Errc::invalid means that the
  // provider has rejected the request, and Errc::closed that a stop was requested.
  Result<std::string> read(const HttpQuery& query, const std::stop_token& stop) const;
  // Repeats an HTTP request that may succeed later, for at most `backoff.max`.
  Result<std::string> read_with_retries(const HttpQuery& query, const Backoff& backoff,
                                        const std::stop_token& stop) const;

 private:
  ProviderEndpoint(HttpServerAccess server, const Environment& environment);

  Result<HttpReply> send_and_follow(HttpQuery query, const std::stop_token& stop) const;
  Result<void> check_redirect_target(const Url& url) const;

  HttpServerAccess server_;
  Settings java_options_;
  std::optional<std::vector<std::string>> allowed_urls_;
  Environment environment_;
};

// Reads a file of at most 1 MiB with decode_text(). Errors name the file.
Result<std::string> read_text_file(io::FileSystem& fs, const std::string& path);

}  // namespace cordwood::security::oauth
