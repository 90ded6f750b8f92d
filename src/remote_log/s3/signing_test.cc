#include "remote_log/s3/signing.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <vector>

#include "base/source_path_testing.h"
#include "base/text/base64.h"
#include "base/text/strings.h"
#include "io/file_system.h"

namespace cordwood::remote_log::s3::signing_test {
namespace {

// tests/scenarios/aws_signatures.py generates the requests, has botocore sign them, and describes the columns.
TEST(S3Signing, AgreesWithBotocore) {
  io::PosixFileSystem fs;
  const ByteVector file = *io::read_file(fs, source_path("tests/golden/s3/signatures.txt"));
  const std::vector<std::string_view> lines = split_at(java_trimmed(as_text(file)), '\n');
  ASSERT_GE(lines.size(), 100);
  for (const std::string_view line : lines) {
    std::vector<std::string> column;
    for (const std::string_view cell : split_at(line, ',')) column.emplace_back(as_text(from_base64(cell).value()));
    QueryParameters query;
    for (std::size_t at = 11; at < column.size(); at += 2) query.emplace_back(column[at], column.at(at + 1));
    security::HttpRequest request{.method = column[1], .target = encode_target(column[3], query)};
    request.headers = digest_headers(as_bytes(column[4]));
    request.headers.push_back({"x-amz-meta-note", column[5]});
    sign_request(request, {column[2], column[6], {std::stoll(column[7])}}, {column[8], column[9], column[10]});
    const std::string& authorization = request.headers.back().value;
    EXPECT_EQ(authorization.substr(authorization.rfind('=') + 1), column[0]) << request.target;
  }
}

}  // namespace
}  // namespace cordwood::remote_log::s3::signing_test
