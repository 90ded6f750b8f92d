#include "remote_log/s3/s3_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "remote_log/s3/s3_keys.h"

namespace cordwood::remote_log::s3 {
namespace {

// S3 may take minutes to join the parts, and sends blanks meanwhile.
constexpr DurationMs kCompleteUploadTimeout{600'000};
// The parts of an upload cost money until it is aborted, so even a stop waits this long for that.
constexpr DurationMs kAbortAtStopTimeout{500};

class S3Writer final : public ObjectWriter {
 public:
  S3Writer(S3Client& client, std::string key, std::stop_token stop)
      : client_(client), key_(std::move(key)), stop_(std::move(stop)) {}
  S3Writer(const S3Writer&) = delete;
  S3Writer& operator=(const S3Writer&) = delete;
  ~S3Writer() override {
    if (upload_id_) abort_upload();
  }

  Result<void> reserve_buffer(BufferSizes sizes) {
    reservation_ = {};
    ByteCount size = sizes.wanted;
    if (MemoryPool* const pool = client_.environment().memory.get()) {
      // Half of the free memory is left to other uploads.
      size = std::clamp(ByteCount{(pool->capacity() - pool->used()).value / 2}, sizes.min, sizes.wanted);
      std::optional<MemoryReservation> reserved = pool->try_reserve(size);
      if (!reserved && pool->used().value > 0) {
        return client_.error_of(call_of("PUT"), {Errc::limit, "other uploads hold the memory for its buffer"});
      }
      reservation_ = reserved ? *std::move(reserved) : pool->reserve_anyway(size);
    }
    capacity_ = static_cast<std::size_t>(size.value);
    buffer_.reserve(capacity_);
    return {};
  }

  Result<void> write(BytesView bytes) override {
    // After an error, some bytes are lost, so the object must never be committed.
    if (state_) state_ = append(bytes);
    return state_;
  }

  Result<void> commit() override {
    TRY(std::exchange(state_, client_.error_of(call_of("PUT"), {Errc::io, "its upload has ended"})));
    Result<void> done = upload_id_ ? complete_upload() : put_whole();
    buffer_ = ByteVector();
    reservation_ = {};
    return done;
  }

 private:
  S3Call call_of(const char* method) const { return {.action = "write", .key = key_, .request = {.method = method}}; }

  S3Call call_that_creates(const char* method) const {
    S3Call call = call_of(method);
    call.request.headers = {{"content-type", "application/octet-stream"}};
    const std::string& storage_class = client_.config().storage_class;
    if (!storage_class.empty()) call.request.headers.push_back({"x-amz-storage-class", storage_class});
    return call;
  }

  Result<void> append(BytesView bytes) {
    while (!bytes.empty()) {
      // A full buffer is sent only when more follows, so that the last part is never empty.
      if (buffer_.size() == capacity_) {
        const bool is_too_small = std::cmp_less(capacity_, kMinPartSize.value);  // the hint was too low
        TRY(is_too_small ? reserve_buffer({kMinPartSize, client_.config().part_size}) : put_part());
      }
      const BytesView piece = bytes.first(std::min(bytes.size(), capacity_ - buffer_.size()));
      buffer_.insert(buffer_.end(), piece.begin(), piece.end());
      bytes = bytes.subspan(piece.size());
    }
    return {};
  }

  // Returns the ETag. A server that sends none has stored nothing, whatever its status says.
  Result<std::string> put_buffer(S3Call call) {
    call.request.body = buffer_;
    call.check = [this](const security::HttpResponse& response, const AwsCredentials& /*credentials*/) {
      return response.header("ETag").empty() ? std::optional(foreign_server_fault(client_.config(), "without an ETag"))
                                             : std::nullopt;
    };
    const security::HttpResponse response = TRY(client_.send(call, stop_));
    buffer_.clear();
    return std::string(response.header("ETag"));
  }

  Result<void> put_whole() {
    TRY(put_buffer(call_that_creates("PUT")));
    return {};
  }

  Result<void> begin_upload() {
    S3Call call = call_that_creates("POST");
    call.query = {{"uploads", ""}};
    const XmlElement result = TRY(client_.send_for_document(call, "InitiateMultipartUploadResult", stop_));
    if (result["UploadId"].text.empty()) return client_.error_of(call, {Errc::io, "the response has no UploadId"});
    upload_id_ = result["UploadId"].text;
    return {};
  }

  Result<void> put_part() {
    if (!upload_id_) TRY(begin_upload());
    S3Call call = call_of("PUT");
    if (std::cmp_equal(etags_.size(), kMaxParts)) {
      return client_.error_of(
          call, {Errc::invalid, fmt::format("an object needs more than {} parts; raise {}", kMaxParts, kPartSizeKey)});
    }
    call.query = {{"partNumber", std::to_string(etags_.size() + 1)}, {"uploadId", *upload_id_}};
    etags_.push_back(TRY(put_buffer(std::move(call))));
    return {};
  }

  Result<void> complete_upload() {
    TRY(put_part());
    std::string parts = R"(<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">)";
    for (std::size_t index = 0; index < etags_.size(); ++index) {
      parts +=
          fmt::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag></Part>", index + 1, escape_xml(etags_[index]));
    }
    parts += "</CompleteMultipartUpload>";
    S3Call call = call_of("POST");
    call.query = {{"uploadId", *upload_id_}};
    call.request.headers = {{"content-type", "application/xml"}};
    call.request.body = as_bytes(parts);
    call.timeout = client_.config().call_timeout.value_or(kCompleteUploadTimeout);
    TRY(client_.send_for_document(std::move(call), "CompleteMultipartUploadResult", stop_));
    upload_id_.reset();
    return {};
  }

  void abort_upload() {
    S3Call call{.action = "abort the upload of",
                .key = key_,
                .query = {{"uploadId", *upload_id_}},
                .request = {.method = "DELETE"}};
    Result<security::HttpResponse> response = client_.send(call, stop_);
    if (!response && response.error().code == Errc::closed) {
      call.timeout = kAbortAtStopTimeout;
      response = client_.send(call, {});
    }
    if (response) return;
    client_.environment().logger->warn("{}; a lifecycle rule of the bucket can remove incomplete uploads",
                                       response.error().message());
  }

  S3Client& client_;
  const std::string key_;
  const std::stop_token stop_;
  Result<void> state_;

  MemoryReservation reservation_;
  ByteVector buffer_;
  std::size_t capacity_ = 0;

  std::optional<std::string> upload_id_;  // of a multipart upload that is not complete
  std::vector<std::string> etags_;        // of its parts
};

}  // namespace

BufferSizes buffer_sizes_for(ByteCount size_hint, ByteCount part_size) {
  // Encryption, or compression that fails, makes an object a little larger than its hint.
  const std::int64_t hint = std::max<std::int64_t>(size_hint.value, 0);
  const ByteCount expected{hint + (hint / 64) + (4 * KiB)};
  const ByteCount min_part = std::max(kMinPartSize, ByteCount{(expected.value / kMaxParts) + 1});
  return {std::min(expected, min_part), std::min(expected, std::max(part_size, min_part))};
}

Result<std::unique_ptr<ObjectWriter>> open_s3_writer(S3Client& client, const std::string& key, ByteCount size_hint,
                                                     const std::stop_token& stop) {
  auto writer = std::make_unique<S3Writer>(client, key, stop);
  TRY(writer->reserve_buffer(buffer_sizes_for(size_hint, client.config().part_size)));
  return std::unique_ptr<ObjectWriter>(std::move(writer));
}

}  // namespace cordwood::remote_log::s3
