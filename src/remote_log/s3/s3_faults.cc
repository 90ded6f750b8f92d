#include "remote_log/s3/s3_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string_view>

#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "remote_log/s3/s3_keys.h"
#include "remote_log/s3/xml.h"

namespace cordwood::remote_log::s3 {
namespace {

bool is_any_code(std::string_view code, std::initializer_list<std::string_view> codes) {
  return std::ranges::find(codes, code) != codes.end();
}

S3Fault setting_fault(const std::string& what, std::string_view origin, Remedy remedy = Remedy::none) {
  return {{Errc::invalid, fmt::format("{}; check {}", what, origin)}, remedy};
}

// S3 redirects a request that reaches the wrong region, or rejects its signature.
std::optional<S3Fault> diagnose_region(const security::HttpResponse& response, const ErrorDocument& error,
                                       const S3Config& config) {
  const bool is_redirect = response.status / 100 == 3;
  const bool is_region_code = is_any_code(error.code, {"InvalidRegion", "IllegalLocationConstraintException"});
  if (!is_redirect && !is_region_code && error.code != "AuthorizationHeaderMalformed") return std::nullopt;
  if (!error.region.empty() && error.region != config.region.value) {
    return setting_fault(fmt::format("the bucket is in the region {}, not in \"{}\"", quote_for_message(error.region),
                                     config.region.value),
                         config.region.origin);
  }
  if (is_redirect) return foreign_server_fault(config, "with a redirect, which is never followed");
  return setting_fault(fmt::format("the server rejects the region \"{}\" ({})", config.region.value, error.code),
                       config.region.origin);
}

std::optional<S3Fault> diagnose_setting(const ErrorDocument& error, const S3Config& config,
                                        const AwsCredentials& credentials) {
  const std::string& code = error.code;
  if (is_any_code(code, {"NoSuchBucket", "InvalidBucketName"})) {
    return setting_fault(
        fmt::format("the bucket does not exist at {} ({})", config.endpoint.route.url.authority(), code),
        fmt::format("{} and {}", config.bucket.origin, config.endpoint.origin));
  }
  if (is_any_code(code, {"InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidSecurity", "InvalidToken",
                         "InvalidTokenId", "ExpiredToken", "TokenRefreshRequired"})) {
    return setting_fault(fmt::format("the server rejects the credentials ({})", code), credentials.origin,
                         Remedy::renew_credentials);
  }
  if (is_any_code(code, {"AccessDenied", "AllAccessDisabled"})) {
    // Without s3:ListBucket, S3 reports a missing object in this way too.
    return setting_fault(fmt::format("the server denies access ({})", code),
                         fmt::format("that {} allow s3:GetObject, s3:PutObject, s3:DeleteObject, "
                                     "s3:AbortMultipartUpload and s3:ListBucket on this bucket",
                                     credentials.origin));
  }
  if (code == "InvalidStorageClass") return setting_fault("the server rejects the storage class", kStorageClassKey);
  return std::nullopt;
}

Remedy remedy_of(int status, std::string_view code) {
  if (code == "RequestTimeTooSkewed") return Remedy::correct_clock;
  if (status == 429 || status == 503 || code.starts_with("SlowDown")) return Remedy::slow_down;
  // With the status 200, the error has happened after the response had begun.
  const bool is_late_failure = status == 200 && is_any_code(code, {"InternalError", "ServiceUnavailable"});
  const bool is_lost_in_transit = is_any_code(
      code, {"RequestTimeout", "IncompleteBody", "BadDigest", "XAmzContentSHA256Mismatch", "OperationAborted"});
  return is_temporary_status(status) || is_late_failure || is_lost_in_transit ? Remedy::retry : Remedy::none;
}

}  // namespace

ErrorDocument error_document_of(const security::HttpResponse& response) {
  const XmlElement root = parse_xml(response.body).value_or(XmlElement());
  const XmlElement& error = root.name == "Error" ? root : root["Error"];
  const std::string& code = error["Code"].text;
  const auto is_plain = [](char c) {
    return (ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z') || (c >= '0' && c <= '9') || c == '.';
  };
  if (code.size() > 64 || !std::ranges::all_of(code, is_plain)) return {};
  return {code, error["Message"].text, error["Region"].text};
}

bool is_temporary_status(int status) {
  return status == 408 || status == 429 || (status >= 500 && status != 501);
}

S3Fault foreign_server_fault(const S3Config& config, const std::string& what) {
  return setting_fault(fmt::format("{} responded {}", config.endpoint.route.url.describe(), what),
                       config.endpoint.origin);
}

S3Fault diagnose_response(const security::HttpResponse& response, const S3Config& config,
                          const AwsCredentials& credentials) {
  ErrorDocument error = error_document_of(response);
  if (const std::string_view region = response.header("x-amz-bucket-region"); !region.empty()) error.region = region;
  for (std::string* text : {&error.message, &error.region}) {
    if (credentials.appear_in(*text)) text->clear();
  }
  // Only this code proves that the bucket exists and lacks the object. Any web server can send a 404.
  if (error.code == "NoSuchKey") return {{Errc::not_found, "the object does not exist"}};
  if (response.status == 416) return {{Errc::out_of_range, "the range starts after the end of the object"}};
  if (std::optional<S3Fault> fault = diagnose_region(response, error, config)) return *fault;
  if (std::optional<S3Fault> fault = diagnose_setting(error, config, credentials)) return *fault;

  const Remedy remedy = remedy_of(response.status, error.code);
  std::string what = fmt::format("with the HTTP status {}", response.status);
  if (error.code.empty() && remedy == Remedy::none) return foreign_server_fault(config, what + ", but not as S3 would");
  if (!error.code.empty() && !credentials.appear_in(error.code)) what += " and " + error.code;
  if (!error.message.empty()) what += ": " + quote_for_message(error.message);
  return {{Errc::io, "the server responded " + what}, remedy};
}

}  // namespace cordwood::remote_log::s3
