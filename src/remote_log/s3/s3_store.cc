#include "remote_log/s3/s3_store.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "remote_log/s3/aws_sources.h"
#include "remote_log/s3/aws_time.h"
#include "remote_log/s3/credential_chain.h"
#include "remote_log/s3/s3_client.h"
#include "remote_log/s3/s3_writer.h"
#include "storage/text_number.h"

namespace cordwood::remote_log {
namespace s3 {
namespace {

// A page has up to 1,000 keys of up to 1,024 bytes, each of which may need escaping.
constexpr std::size_t kMaxListPageBytes = 8 * MiB;
// For the header of a response, and for an error document in place of a small object.
constexpr std::size_t kResponseOverheadBytes = 128 * KiB;

std::optional<std::int64_t> parse_s3_size(std::string_view text) {
  const std::optional<std::int64_t> size = storage::parse_number<std::int64_t>(text);
  return size >= 0 ? size : std::nullopt;
}

// The response must hold the requested bytes, and may stop early only at the end of the object.
std::optional<S3Fault> check_range_response(const security::HttpResponse& response, FilePosition position,
                                            std::size_t size, const S3Config& config) {
  if (response.status != 206) {
    // A server may ignore the Range header, and send the whole object.
    if (response.status == 200 && position.value == 0) return std::nullopt;
    return foreign_server_fault(config, fmt::format("to a range request with the HTTP status {}", response.status));
  }
  const std::int64_t end = position.value + static_cast<std::int64_t>(response.filled);
  const std::string expected = fmt::format("bytes {}-{}/", position, end - 1);
  const std::string_view range = response.header("Content-Range");
  if (range.starts_with(expected) && !response.has_overflow &&
      (response.filled == size || parse_s3_size(range.substr(expected.size())) == end)) {
    return std::nullopt;
  }
  return S3Fault{{Errc::io, "the server sent another range than the requested one"}, Remedy::retry};
}

class S3Store final : public ObjectStore {
 public:
  S3Store(S3Config config, CredentialLoader credentials, const StoreEnvironment& environment)
      : client_(std::move(config), std::move(credentials), environment) {}

  std::string location() const override { return client_.location(); }

  Result<std::unique_ptr<ObjectWriter>> create(const std::string& key, ByteCount size_hint,
                                               const std::stop_token& stop) override {
    return open_s3_writer(client_, key, size_hint, stop);
  }

  Result<std::size_t> read(const std::string& key, FilePosition position, MutableBytesView into,
                           const std::stop_token& stop) override {
    if (into.empty()) return std::size_t{0};
    const std::int64_t last = position.value + static_cast<std::int64_t>(into.size()) - 1;
    S3Call call{.action = "read", .key = key};
    call.request.headers = {{"range", fmt::format("bytes={}-{}", position, last)}};
    call.request.into = into;
    call.check = [&](const security::HttpResponse& response, const AwsCredentials& /*credentials*/) {
      return check_range_response(response, position, into.size(), client_.config());
    };
    const Result<security::HttpResponse> response = client_.send(call, stop);
    if (response) return response->filled;
    if (response.error().code == Errc::out_of_range) return std::size_t{0};
    return response.error();
  }

  Result<ByteVector> read_all(const std::string& key, ByteCount max_size, const std::stop_token& stop) override {
    S3Call call{.action = "read", .key = key, .oversize_code = Errc::corrupt};
    call.request.max_response_bytes = static_cast<std::size_t>(max_size.value) + kResponseOverheadBytes;
    const Result<security::HttpResponse> response = client_.send(call, stop);
    if (!response && response.error().code != Errc::corrupt) return response.error();
    if (!response || std::cmp_greater(response->body.size(), max_size.value)) {
      return client_.error_of(call, {Errc::corrupt, fmt::format("the object is larger than {} bytes", max_size)});
    }
    return to_vector(as_bytes(response->body));
  }

  Result<void> list(const std::string& prefix, const std::function<void(ObjectInfo)>& visit,
                    const std::stop_token& stop) override {
    S3Call call{.action = "list", .request = {.max_response_bytes = kMaxListPageBytes}};
    for (std::string token;;) {
      call.query = {{"list-type", "2"}, {"prefix", prefix}};
      if (!token.empty()) call.query.emplace_back("continuation-token", token);
      const XmlElement page = TRY(client_.send_for_document(call, "ListBucketResult", stop));
      for (const XmlElement& entry : page.children) {
        if (entry.name != "Contents") continue;
        const std::optional<std::int64_t> size = parse_s3_size(entry["Size"].text);
        if (!size) return client_.error_of(call, {Errc::io, "the response has an object without a size"});
        visit({entry["Key"].text, ByteCount{*size}, parse_xml_time(entry["LastModified"].text).value_or(kNoTimestamp)});
      }
      if (page["IsTruncated"].text != "true") return {};
      const std::string& next = page["NextContinuationToken"].text;
      if (next.empty() || next == token) {
        return client_.error_of(call, {Errc::io, "the list is incomplete, but the response names no next page"});
      }
      token = next;
    }
  }

  Result<void> remove(const std::string& key, const std::stop_token& stop) override {
    const auto response = client_.send({.action = "delete", .key = key, .request = {.method = "DELETE"}}, stop);
    if (response || response.error().code == Errc::not_found) return {};
    return response.error();
  }

 private:
  S3Client client_;
};

}  // namespace
}  // namespace s3

Result<std::unique_ptr<ObjectStore>> open_s3_store(const S3Settings& settings, const StoreEnvironment& environment) {
  const security::Environment local{*environment.fs, *environment.clock, *environment.logger};
  const security::Settings sources = TRY(s3::gather_sources(settings, local.fs));
  s3::S3Config config = TRY(s3::resolve_s3_config(settings, sources, local));
  s3::CredentialLoader credentials = TRY(s3::choose_credential_loader(settings, sources, config, local));
  return std::unique_ptr<ObjectStore>(
      std::make_unique<s3::S3Store>(std::move(config), std::move(credentials), environment));
}

}  // namespace cordwood::remote_log
