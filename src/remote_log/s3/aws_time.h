// The three ways in which S3 and STS write a time. All are in UTC.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"

namespace cordwood::remote_log::s3 {

// "20260131T235959Z", for signatures.
std::string to_amz_date(TimestampMs time);
// "2026-01-31T23:59:59.120Z", in documents.
std::optional<TimestampMs> parse_xml_time(std::string_view text);
// "Sat, 31 Jan 2026 23:59:59 GMT", in headers.
std::optional<TimestampMs> parse_http_date(std::string_view text);

}  // namespace cordwood::remote_log::s3
