#include "net/payload_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/threads/spares.h"

namespace cordwood::net {
namespace {

constexpr std::size_t kMaxJoinedResponseBytes = 4 * KiB;
constexpr std::size_t kMaxColdRanges = 256;

MutableBytesView joined_pieces_scratch() {
  // Not cleared, so that a thread with small responses touches only its first page.
  thread_local const auto scratch = std::make_unique_for_overwrite<std::byte[]>(PayloadWriter::kGatherAtMost);
  return {scratch.get(), PayloadWriter::kGatherAtMost};
}

// The open file of a range that goes by sendfile, or null. A file that cannot be opened is left to a read.
std::shared_ptr<const ByteSource> file_for_sendfile(const FileRange& range, const Transport& transport, ReadMode mode) {
  if (range.size.value < PayloadWriter::kSendFileFrom || !transport.can_send_file()) return nullptr;
  Result<std::shared_ptr<const ByteSource>> file = open_source(range, mode);
  return file && (*file)->native_fd() >= 0 ? std::move(*file) : nullptr;
}

// The first bytes of a range that is written from the memory of its source, or none.
BytesView bytes_to_write_in_place(const FileRange& range) {
  if (range.size.value < PayloadWriter::kSendFileFrom) return {};
  const BytesView bytes = range.source->bytes_in_memory(range.position);
  return bytes.first(std::min(bytes.size(), static_cast<std::size_t>(range.size.value)));
}

Result<void> read_whole_range(const ByteSource& source, FilePosition position, MutableBytesView into, ReadMode mode) {
  const std::size_t count =
      TRY(mode == ReadMode::cached_only ? source.read_at_if_cached(position, into) : source.read_at(position, into));
  if (count == into.size()) return {};
  return Error{Errc::io, fmt::format("cannot send the response: a file ended {} bytes early", into.size() - count)};
}

// Several ranges as one file, so that a response with many small ranges needs few tasks on the pool.
class ConcatenatedRanges final : public ByteSource {
 public:
  explicit ConcatenatedRanges(std::vector<FileRange> ranges) : ranges_(std::move(ranges)) {}
  int native_fd() const override { return -1; }
  Result<std::size_t> read_at(FilePosition position, MutableBytesView into) const override {
    ByteCount skip{position.value};
    std::size_t done = 0;
    for (const FileRange& range : ranges_) {
      const ByteCount skipped = std::min(skip, range.size);
      skip -= skipped;
      const std::size_t count = std::min(static_cast<std::size_t>((range.size - skipped).value), into.size() - done);
      if (count == 0) continue;
      TRY(read_whole_range(*range.source, range.position + skipped, into.subspan(done, count), ReadMode::may_wait));
      done += count;
    }
    return done;
  }

 private:
  std::vector<FileRange> ranges_;
};

}  // namespace

void PayloadWriter::start(protocol::Payload payload) {
  CHECK(!busy_, "an answer started inside of another");
  std::int64_t size = payload.size();
  if (size > INT32_MAX) {
    fail(fmt::format("a response of {} bytes exceeds the protocol's limit of {}; request less at a time", size,
                     INT32_MAX));
    busy_ = true;
    return;
  }
  store_be<std::int32_t>(length_, 0, static_cast<std::int32_t>(size));
  error_.clear();
  payload_ = std::move(payload);
  length_sent_ = 0;
  piece_ = 0;
  piece_at_ = 0;
  busy_ = true;
}

ByteCount PayloadWriter::memory_held() const {
  if (!busy_) return {0};
  std::size_t bytes = rest_.capacity() + payload_.pieces.capacity() * sizeof(protocol::Payload::Piece);
  for (const protocol::Payload::Piece& piece : payload_.pieces) {
    if (const auto* memory = std::get_if<ByteVector>(&piece)) bytes += memory->capacity();
  }
  return {static_cast<std::int64_t>(bytes)};
}

bool PayloadWriter::holds_source_memory() const {
  return busy_ && std::ranges::any_of(payload_.pieces, [](const protocol::Payload::Piece& piece) {
           const auto* const range = std::get_if<FileRange>(&piece);
           return range != nullptr && range->size.value > 0 && !range->source->bytes_in_memory(range->position).empty();
         });
}

bool PayloadWriter::join(protocol::Payload& payload) {
  if (!error_.empty() || payload_.pieces.size() != 1 || payload.pieces.size() != 1) return false;
  auto* const first = std::get_if<ByteVector>(&payload_.pieces.front());
  const auto* const next = std::get_if<ByteVector>(&payload.pieces.front());
  if (first == nullptr || next == nullptr || next->size() > kMaxJoinedResponseBytes) return false;
  const std::size_t at = first->size();
  if (std::cmp_greater(at, kReadPiece)) return false;
  first->resize(at + sizeof length_ + next->size());
  store_be<std::int32_t>(*first, at, static_cast<std::int32_t>(next->size()));
  std::copy(next->begin(), next->end(), first->data() + at + sizeof length_);
  protocol::recycle(payload);
  return true;
}

PayloadWriter::Progress PayloadWriter::write(Transport& transport, ByteCount at_most, ReadMode mode) {
  if (!error_.empty()) return Progress::failed;
  const std::uint64_t sent_before = bytes_sent_;
  for (;;) {
    // This comes first, so that no file is read for a socket that is full.
    Moved moved = send_rest(transport);
    if (moved.status == Moved::Status::some) {
      advance(0);
      const bool is_length_sent = length_sent_ == sizeof length_;
      if (is_length_sent && piece_ == payload_.pieces.size()) {
        protocol::recycle(payload_);
        busy_ = false;
        return Progress::done;
      }
      const ByteCount allowed = at_most - ByteCount{static_cast<std::int64_t>(bytes_sent_ - sent_before)};
      if (allowed.value <= 0) return Progress::used_turn;
      FileRange* const range = is_length_sent ? std::get_if<FileRange>(&payload_.pieces[piece_]) : nullptr;
      if (const auto file = range != nullptr ? file_for_sendfile(*range, transport, mode) : nullptr) {
        moved = send_range(transport, *file, *range, allowed);
        if (moved.status == Moved::Status::end) {
          return fail(fmt::format("cannot send the response: a file ended {} bytes early", range->size));
        }
      } else if (BytesView bytes = range != nullptr ? bytes_to_write_in_place(*range) : BytesView(); !bytes.empty()) {
        bytes = bytes.first(std::min(bytes.size(), static_cast<std::size_t>(allowed.value)));
        moved = transport.write(std::span(&bytes, 1), More::no);
        bytes_sent_ += moved.count;
        advance(moved.count);
      } else {
        const Result<Joined> joined = join_pieces(transport, mode);
        if (!joined) return fail(joined.error().message());
        if (joined->bytes.empty()) {
          // Without TLS the read only has to open the file. The rest of a large range then goes by sendfile.
          max_cold_bytes_ = {transport.is_tls() ? kMaxColdBytes : kGatherAtMost};
          return Progress::cold_file;
        }
        moved = send_joined(transport, *joined);
      }
    }
    if (moved.status == Moved::Status::would_block) return Progress::blocked;
    if (moved.status != Moved::Status::some) return fail_to_send(moved, transport);
  }
}

// Returns `some` once nothing is left of earlier writes, here or in the transport.
Moved PayloadWriter::send_rest(Transport& transport) {
  while (rest_sent_ < rest_.size()) {
    const BytesView rest = BytesView(rest_).subspan(rest_sent_);
    const Moved moved = transport.write(std::span(&rest, 1), More::no);
    if (moved.status != Moved::Status::some) return moved;
    bytes_sent_ += moved.count;
    rest_sent_ += moved.count;
  }
  if (!rest_.empty()) {
    keep_spare<PayloadWriter>(rest_);
    rest_ = ByteVector();
    rest_sent_ = 0;
  }
  return transport.flush();
}

Moved PayloadWriter::send_range(Transport& transport, const ByteSource& file, const FileRange& range, ByteCount at_most) {
  const Moved moved = transport.send_file(file.native_fd(), range.position, std::min(range.size, at_most));
  bytes_sent_ += moved.count;
  advance(moved.count);
  return moved;
}

Moved PayloadWriter::send_joined(Transport& transport, const Joined& joined) {
  const Moved moved = transport.write(std::span(&joined.bytes, 1), joined.more);
  bytes_sent_ += moved.count;
  advance(joined.bytes.size());
  if (moved.count < joined.bytes.size()) {
    const BytesView rest = joined.bytes.subspan(moved.count);
    rest_ = take_spare<ByteVector, PayloadWriter>();
    rest_.assign(rest.begin(), rest.end());
  }
  return moved;
}

// Copies the next bytes to send, up to the first range that goes by sendfile or is not cached.
Result<PayloadWriter::Joined> PayloadWriter::join_pieces(const Transport& transport, ReadMode mode) const {
  const MutableBytesView into = joined_pieces_scratch();
  std::size_t size = sizeof length_ - length_sent_;
  std::ranges::copy(BytesView(length_).subspan(length_sent_), into.begin());
  std::size_t skip = piece_at_;
  for (std::size_t i = piece_; i < payload_.pieces.size() && size < into.size(); ++i, skip = 0) {
    const MutableBytesView room = into.subspan(size);
    if (const auto* bytes = std::get_if<ByteVector>(&payload_.pieces[i])) {
      const std::size_t count = std::min(bytes->size() - skip, room.size());
      if (count > 0) std::memcpy(room.data(), bytes->data() + skip, count);
      size += count;
    } else if (const auto& range = std::get<FileRange>(payload_.pieces[i]); range.size.value > 0) {
      if (size > 0 && (file_for_sendfile(range, transport, mode) || !bytes_to_write_in_place(range).empty())) {
        return Joined{into.first(size), More::yes};
      }
      const std::size_t count = std::min(static_cast<std::size_t>(range.size.value), room.size());
      const Result<void> read = read_start_of(range, room.first(count), transport, mode);
      if (!read && is_would_wait(read.error())) break;
      if (!read) return read.error();
      size += count;
    }
  }
  return Joined{into.first(size)};
}

Result<void> PayloadWriter::read_start_of(const FileRange& range, MutableBytesView into, const Transport& transport,
                                          ReadMode mode) const {
  if (shared_reads_ != nullptr && shared_reads_->find(range, into)) return {};
  const std::shared_ptr<const ByteSource> file = TRY(open_source(range, mode));
  TRY(read_whole_range(*file, range.position, into, transport.is_tls() ? mode : ReadMode::may_wait));
  if (shared_reads_ != nullptr) shared_reads_->offer(range, into);
  return {};
}

// Moves past `count` bytes, and past any empty pieces after them.
void PayloadWriter::advance(std::size_t count) {
  const std::size_t of_length = std::min(count, sizeof length_ - length_sent_);
  length_sent_ += of_length;
  count -= of_length;
  for (; piece_ < payload_.pieces.size(); ++piece_, piece_at_ = 0) {
    if (auto* range = std::get_if<FileRange>(&payload_.pieces[piece_])) {
      const ByteCount step = std::min(ByteCount{static_cast<std::int64_t>(count)}, range->size);
      range->position += step;
      range->size -= step;
      count -= static_cast<std::size_t>(step.value);
      if (range->size.value > 0) return;
      range->source.reset();  // it may keep a deleted file open
    } else {
      auto& bytes = std::get<ByteVector>(payload_.pieces[piece_]);
      const std::size_t step = std::min(count, bytes.size() - piece_at_);
      piece_at_ += step;
      count -= step;
      if (piece_at_ < bytes.size()) return;
      if (std::cmp_greater(bytes.capacity(), kReadPiece)) bytes = ByteVector();
    }
  }
}

FileRange PayloadWriter::cold_range() const {
  FileRange first = std::get<FileRange>(payload_.pieces[piece_]);
  first.size = std::min(first.size, max_cold_bytes_);
  std::vector<FileRange> ranges{first};
  ByteCount total = first.size;
  for (std::size_t i = piece_ + 1; i < payload_.pieces.size() && ranges.size() < kMaxColdRanges; ++i) {
    const auto* const range = std::get_if<FileRange>(&payload_.pieces[i]);
    if (range == nullptr || range->size.value == 0) continue;
    if (total + range->size > max_cold_bytes_) break;
    ranges.push_back(*range);
    total += range->size;
  }
  if (ranges.size() == 1) return first;
  return {std::make_shared<ConcatenatedRanges>(std::move(ranges)), FilePosition{0}, total};
}

Result<ByteVector> PayloadWriter::read_cold_range(const FileRange& range) {
  ByteVector bytes(static_cast<std::size_t>(range.size.value));
  TRY(read_whole_range(*range.source, range.position, bytes, ReadMode::may_wait));
  return bytes;
}

void PayloadWriter::set_cold_bytes(Result<ByteVector> bytes) {
  if (!bytes) {
    fail(bytes.error().message());
    return;
  }
  // Sent pieces are otherwise kept for recycle(), and those of earlier cold reads must not pile up.
  payload_.pieces.erase(payload_.pieces.begin(), payload_.pieces.begin() + static_cast<std::ptrdiff_t>(piece_));
  piece_ = 0;
  if (auto& first = std::get<FileRange>(payload_.pieces.front()); first.size.value >= std::ssize(*bytes)) {
    first.position += ByteCount{std::ssize(*bytes)};
    first.size -= ByteCount{std::ssize(*bytes)};
    payload_.pieces.insert(payload_.pieces.begin(), std::move(*bytes));
    return;
  }
  BytesView rest = *bytes;
  for (auto piece = payload_.pieces.begin(); !rest.empty(); ++piece) {
    const auto* const range = std::get_if<FileRange>(&*piece);
    if (range == nullptr) continue;
    const auto size = static_cast<std::size_t>(range->size.value);
    *piece = to_vector(rest.first(size));
    rest = rest.subspan(size);
  }
}

PayloadWriter::Progress PayloadWriter::fail_to_send(const Moved& moved, const Transport& transport) {
  if (const std::string cause = transport.failure(); !cause.empty()) return fail("TLS failed: " + cause);
  return fail(fmt::format("send: {} ({})", std::strerror(moved.sys_errno), moved.sys_errno),
              moved.sys_errno == EPIPE || moved.sys_errno == ECONNRESET || moved.sys_errno == ETIMEDOUT);
}

PayloadWriter::Progress PayloadWriter::fail(std::string why, bool peer_is_gone) {
  error_ = std::move(why);
  peer_is_gone_ = peer_is_gone;
  return Progress::failed;
}

}  // namespace cordwood::net
