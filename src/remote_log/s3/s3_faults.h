// Decides what an error response means, and whether another attempt can help. Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"
#include "remote_log/s3/credentials.h"
#include "remote_log/s3/s3_config.h"
#include "security/http/http_message.h"

namespace cordwood::remote_log::s3 {

enum class Remedy : std::uint8_t { none, retry, slow_down, renew_credentials, correct_clock };

// The codes are those of ObjectStore, and out_of_range for a range that starts at or after the end of its object.
struct S3Fault {
  Error error;
  Remedy remedy = Remedy::none;

  std::string message() const { return error.message(); }
};

// All fields are empty if the body is not an error document of S3 or STS.
struct ErrorDocument {
  std::string code;  // only letters, digits and dots
  std::string message;
  std::string region;
};
ErrorDocument error_document_of(const security::HttpResponse& response);

bool is_temporary_status(int status);

// `response` has a status of 300 or more, or an error document. The message shows nothing of `credentials`.
S3Fault diagnose_response(const security::HttpResponse& response, const S3Config& config,
                          const AwsCredentials& credentials);

// For a server that responds, but not as S3 would. `what` is like "with the HTTP status 404".
S3Fault foreign_server_fault(const S3Config& config, const std::string& what);

}  // namespace cordwood::remote_log::s3
