// Encodes and signs requests with AWS's Signature Version 4, in the variant for S3: the path is encoded once, and is
// not normalized. Thread safety: pure functions.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/types.h"
#include "remote_log/s3/credentials.h"
#include "security/http/http_message.h"

namespace cordwood::remote_log::s3 {

using QueryParameters = std::vector<std::pair<std::string, std::string>>;

// Returns the target of a request in the canonical form, so that it is sent exactly as it is signed.
std::string encode_target(std::string_view path, const QueryParameters& query);

// The headers that make the server verify a body. Some servers check only the SHA-256, and others only the MD5.
std::vector<security::HttpHeader> digest_headers(BytesView body);

struct SigningScope {
  std::string_view host;  // the value of that header
  std::string_view region;
  TimestampMs time;
};

// Adds the time, the session token and the signature, which covers all headers. The request needs a target from
// encode_target(), the headers from digest_headers(), and distinct header names in lower case.
void sign_request(security::HttpRequest& request, const SigningScope& scope, const AwsCredentials& credentials);

}  // namespace cordwood::remote_log::s3
