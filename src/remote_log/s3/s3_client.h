// Sends signed requests to one bucket, and repeats those that may succeed later.
//
// A call ends after S3Config::max_attempts, or at its deadline. By default that is a minute, plus the time that its
// bytes need at 32 KiB per second. An attempt also ends if no byte moves for 30 seconds. The pauses between attempts
// are random, below a bound that doubles. If the server rejects our time, later requests are signed with its own.
// Thread safety: safe for all threads. Calls block.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include "base/result.h"
#include "remote_log/s3/credentials.h"
#include "remote_log/s3/s3_config.h"
#include "remote_log/s3/s3_faults.h"
#include "remote_log/s3/signing.h"
#include "remote_log/s3/xml.h"
#include "remote_log/stores/object_store.h"
#include "security/http/http_pool.h"

namespace cordwood::remote_log::s3 {

struct S3Call {
  std::string_view action;  // for messages: "cannot ACTION s3://BUCKET/KEY"
  std::string key;          // empty for the bucket
  QueryParameters query;
  security::HttpRequest request;      // without a target; header names are in lower case
  std::optional<DurationMs> timeout;  // replaces the configured and the default deadline
  Errc oversize_code = Errc::io;      // of the error for a response above request.max_response_bytes
  // Examines a response with a 2xx status.
  std::function<std::optional<S3Fault>(const security::HttpResponse&, const AwsCredentials&)> check;
};

class S3Client {
 public:
  S3Client(S3Config config, CredentialLoader credentials, const StoreEnvironment& environment);

  const S3Config& config() const { return config_; }
  const StoreEnvironment& environment() const { return environment_; }
  std::string location() const { return "s3://" + config_.bucket.value; }

  // Returns a response with a 2xx status that has passed the check. Errors have the codes of S3Fault.
  // One about a setting does not name the key, so that it is the same for every call.
  Result<security::HttpResponse> send(const S3Call& call, const std::stop_token& stop);
  // The same for a call whose response is a document with this root. S3 may send an error with the status 200.
  Result<XmlElement> send_for_document(S3Call call, std::string_view root, const std::stop_token& stop);

  // Puts the store and the key before the text of `cause`.
  Error error_of(const S3Call& call, Error cause) const;

 private:
  DurationMs timeout_of(const S3Call& call) const;
  Result<security::HttpResponse, S3Fault> attempt(const S3Call& call, security::HttpRequest request, DurationMs timeout,
                                                  const std::stop_token& stop);
  bool has_new_credentials(const AwsCredentials& rejected, const security::HttpTimeouts& timeouts,
                           const std::stop_token& stop);
  void adopt_server_time(const security::HttpResponse& response);

  const S3Config config_;
  const StoreEnvironment environment_;
  CredentialCache credentials_;
  security::HttpPool connections_;
  std::atomic<std::int64_t> clock_correction_ms_ = 0;
};

}  // namespace cordwood::remote_log::s3
