#include "remote_log/s3/signing.h"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <span>

#include "base/check.h"
#include "base/openssl.h"
#include "base/sha2.h"
#include "base/text/base64.h"
#include "base/text/strings.h"
#include "remote_log/s3/aws_time.h"

namespace cordwood::remote_log::s3 {
namespace {

constexpr const char* kPayloadHashHeader = "x-amz-content-sha256";

std::string aws_uri_encode(std::string_view text, std::string_view also_kept = {}) {
  std::string encoded;
  for (const char c : text) {
    const bool is_letter = ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z';
    if (is_letter || (c >= '0' && c <= '9') || std::string_view("-._~").contains(c) || also_kept.contains(c)) {
      encoded += c;
    } else {
      encoded += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return encoded;
}

std::string digest_as_hex(BytesView digest) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const std::byte byte : digest) {
    text += kDigits[std::to_integer<std::size_t>(byte >> 4)];
    text += kDigits[std::to_integer<std::size_t>(byte) & 0xF];
  }
  return text;
}

std::string md5_as_base64(BytesView bytes) {
  initialize_openssl();
  std::array<unsigned char, 16> digest{};
  const int is_done = EVP_Digest(bytes.data(), bytes.size(), digest.data(), nullptr, EVP_md5(), nullptr);
  CHECK(is_done == 1, "OpenSSL has no MD5");
  return to_base64(std::as_bytes(std::span(digest)));
}

std::string with_single_spaces(std::string_view value) {
  std::string text(trim_characters(value, " "));
  text.erase(std::unique(text.begin(), text.end(), [](char a, char b) { return a == ' ' && b == ' '; }), text.end());
  return text;
}

}  // namespace

std::string encode_target(std::string_view path, const QueryParameters& query) {
  QueryParameters encoded;
  for (const auto& [name, value] : query) encoded.emplace_back(aws_uri_encode(name), aws_uri_encode(value));
  std::ranges::sort(encoded);
  std::string target = aws_uri_encode(path, "/");
  char separator = '?';
  for (const auto& [name, value] : encoded)
    target += fmt::format("{}{}={}", std::exchange(separator, '&'), name, value);
  return target;
}

std::vector<security::HttpHeader> digest_headers(BytesView body) {
  std::vector<security::HttpHeader> headers{{kPayloadHashHeader, digest_as_hex(sha2(Sha2::sha256, body))}};
  if (!body.empty()) headers.push_back({"content-md5", md5_as_base64(body)});
  return headers;
}

void sign_request(security::HttpRequest& request, const SigningScope& scope, const AwsCredentials& credentials) {
  const std::string time = to_amz_date(scope.time);
  request.headers.push_back({"x-amz-date", time});
  if (!credentials.session_token.empty())
    request.headers.push_back({"x-amz-security-token", credentials.session_token});

  std::map<std::string, std::string> headers{{"host", std::string(scope.host)}};
  for (const auto& [name, value] : request.headers) headers.emplace(name, with_single_spaces(value));
  std::string lines;
  std::string names;
  for (const auto& [name, value] : headers) {
    lines += fmt::format("{}:{}\n", name, value);
    names += (names.empty() ? "" : ";") + name;
  }
  const std::vector<std::string_view> target = split_at(request.target, '?');
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, target.front(), target.size() > 1 ? target[1] : "", lines,
                  names, headers[kPayloadHashHeader]);

  const std::string credential_scope = fmt::format("{}/{}/s3/aws4_request", time.substr(0, 8), scope.region);
  ByteVector key = to_vector(as_bytes("AWS4" + credentials.secret_access_key));
  for (const std::string_view part : split_at(credential_scope, '/')) key = hmac(Sha2::sha256, key, as_bytes(part));
  const std::string text = fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, credential_scope,
                                       digest_as_hex(sha2(Sha2::sha256, as_bytes(canonical))));
  request.headers.push_back(
      {"authorization",
       fmt::format("AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}", credentials.access_key_id,
                   credential_scope, names, digest_as_hex(hmac(Sha2::sha256, key, as_bytes(text))))});
}

}  // namespace cordwood::remote_log::s3
