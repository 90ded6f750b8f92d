// Decides where and how the S3 store sends its requests. Each value comes from the first source that has it: the
// broker's settings, the environment variables, or the profile (aws_sources.h).
//
// Errors are Errc::invalid or Errc::unsupported, and name the setting.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "base/types.h"
#include "remote_log/s3/s3_settings.h"
#include "security/http/http_pool.h"
#include "security/settings.h"

namespace cordwood::remote_log::s3 {

// S3's limit for every part of an upload but the last.
inline constexpr ByteCount kMinPartSize{5 * MiB};

// A value with the setting that a message must name if the value is wrong.
struct Configured {
  std::string value;
  std::string origin;
};

struct ServiceEndpoint {
  security::HttpRoute route;  // the target of its URL ends with '/', and is the start of every path
  std::string origin;

  // Explains why a request got no response, and what to check. Errors: invalid if TLS or the proxy rejects the
  // connection, closed after a stop request, and otherwise io.
  Error error_of(const security::HttpFailure& failure) const;
};

struct S3Config {
  Configured bucket;
  Configured region;
  ServiceEndpoint endpoint;   // the bucket is in its host or in its path
  std::string storage_class;  // empty for the bucket's default
  ByteCount part_size{25 * MiB};
  std::optional<DurationMs> call_timeout;  // for a request with all its attempts
  std::optional<DurationMs> attempt_timeout;
  int max_attempts = 5;
};

// These two read the trusted certificates if the endpoint uses TLS.
Result<S3Config> resolve_s3_config(const S3Settings& settings, const security::Settings& sources,
                                   const security::Environment& environment);
Result<ServiceEndpoint> resolve_sts_endpoint(const S3Config& config, const security::Settings& sources,
                                             const security::Environment& environment);

}  // namespace cordwood::remote_log::s3
