#include "output.h"

#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>

namespace cordwood::bench {
namespace {

// Up to this size, reading the records and sending the response in one piece is cheaper than sendfile.
constexpr std::int64_t kMaxCopiedBytes = 16 << 10;
constexpr std::uint8_t kNoTags = 0;

// A partition of a produce response: index, error code, base offset, log append time, log start offset, no record
// errors, no message and no tags.
constexpr std::size_t kBaseOffsetAt = 6;
constexpr auto kProducedPartition = [] {
  std::array<std::byte, 33> bytes{};
  std::fill_n(bytes.begin() + kBaseOffsetAt + 8, 8, std::byte{0xff});
  bytes[30] = std::byte{1};
  return bytes;
}();
// The topic's tags, the throttle time and the response's tags.
constexpr std::array<std::byte, 6> kProduceResponseEnd{};

}  // namespace

void Output::begin_frame(std::int32_t correlation_id) {
  frame_start_ = bytes_.size();
  bytes_.u64(static_cast<std::uint32_t>(correlation_id));  // after space for the length
}

void Output::end_frame(std::int64_t file_bytes) {
  bytes_.patch(frame_start_, static_cast<std::int32_t>(bytes_.size() - frame_start_ - 4 + file_bytes));
}

void Output::add(std::int32_t correlation_id, BytesView rest) {
  begin_frame(correlation_id);
  bytes_.bytes(rest);
  end_frame(0);
}

Result<void> Output::add_fetch_response(std::int32_t correlation_id, Uuid topic, std::span<const Fetched> partitions) {
  begin_frame(correlation_id);
  bytes_.u8(kNoTags);
  bytes_.i32(0);  // throttle_time_ms
  bytes_.i16(0);  // error_code
  bytes_.i32(0);  // session_id
  bytes_.uvarint(1 + 1);
  bytes_.uuid(topic);
  bytes_.uvarint(partitions.size() + 1);
  std::int64_t file_bytes = 0;
  for (const auto& [partition, range] : partitions) {
    const auto size = static_cast<std::size_t>(range.size);
    bytes_.i32(partition);
    bytes_.i16(0);                 // error_code
    bytes_.i64(range.end_offset);  // high_watermark
    bytes_.i64(range.end_offset);  // last_stable_offset
    bytes_.i64(0);                 // log_start_offset
    bytes_.uvarint(0);             // aborted_transactions
    bytes_.i32(-1);                // preferred_read_replica
    bytes_.uvarint(size + 1);
    if (range.size > kMaxCopiedBytes) {
      files_.push_back({bytes_.size(), range});
      file_bytes += range.size;
    } else if (size > 0) {
      bytes_.buffer().resize(bytes_.size() + size);
      if (::pread(range.fd, bytes_.mutable_view().last(size).data(), size, range.position) != range.size) {
        return system_error("cannot read a log", errno);
      }
    }
    bytes_.u8(kNoTags);
  }
  bytes_.u8(kNoTags);
  bytes_.u8(kNoTags);
  end_frame(file_bytes);
  return {};
}

void Output::begin_produce_response(std::int32_t correlation_id, Uuid topic, std::size_t partitions) {
  begin_frame(correlation_id);
  bytes_.u8(kNoTags);
  bytes_.u8(1 + 1);
  bytes_.uuid(topic);
  bytes_.uvarint(partitions + 1);
}

void Output::add_produced(std::int32_t partition, std::int64_t base_offset) {
  const std::size_t start = bytes_.size();
  bytes_.bytes(kProducedPartition);
  bytes_.patch(start, partition);
  bytes_.patch(start + kBaseOffsetAt, base_offset);
}

void Output::end_produce_response() {
  bytes_.bytes(kProduceResponseEnd);
  end_frame(0);
}

Result<bool> Output::send(int socket) {
  while (bytes_sent_ < bytes_.size()) {
    FilePart* const file = files_sent_ < files_.size() ? &files_[files_sent_] : nullptr;
    const std::size_t end = file ? file->after : bytes_.size();
    const bool is_file_next = bytes_sent_ == end;
    const ssize_t count =
        is_file_next ? ::sendfile(socket, file->range.fd, &file->range.position, file->range.size)
                     : ::send(socket, bytes_.view().data() + bytes_sent_, end - bytes_sent_, file ? MSG_MORE : 0);
    if (count < 0 && errno == EAGAIN) return false;
    if (count <= 0) return Error{Errc::closed, "cannot send a response", errno};
    if (!is_file_next) {
      bytes_sent_ += static_cast<std::size_t>(count);
    } else {
      file->range.size -= count;
      if (file->range.size == 0) ++files_sent_;
    }
  }
  bytes_.clear();
  files_.clear();
  bytes_sent_ = files_sent_ = 0;
  return true;
}

}  // namespace cordwood::bench
