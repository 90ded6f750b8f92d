#include "net/payload_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/check.h"

namespace cordwood::net {
namespace {

// The largest piece that this thread has sent, up to kReadPiece. Reading a range into it saves clearing a new buffer.
thread_local ByteVector spare_piece;
// Clearing less than this costs next to nothing.
constexpr std::int64_t kReuseFrom = 4 * KiB;

MutableBytesView joined_pieces_scratch() {
  thread_local ByteVector scratch(PayloadWriter::kGatherAtMost);
  return scratch;
}

Result<void> read_whole_range(const ByteSource& source, FilePosition position, MutableBytesView into, ReadMode mode) {
  const std::size_t count =
      TRY(mode == ReadMode::cached_only ? source.read_at_if_cached(position, into) : source.read_at(position, into));
  if (count == into.size()) return {};
  return Error{Errc::io, fmt::format("cannot send the response: a file ended {} bytes early", into.size() - count)};
}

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

bool PayloadWriter::goes_by_sendfile(const FileRange& range, const Transport& transport) const {
  return range.size.value >= kSendFileFrom && transport.can_send_file() && range.source->native_fd() >= 0;
}

// Collects the memory pieces that come next, up to the next range that goes by sendfile. False when a file failed.
bool PayloadWriter::gather(const Transport& transport) {
  gathered_.clear();
  file_follows_ = false;
  std::int64_t total = 0;
  if (length_sent_ < sizeof length_) {
    gathered_.push_back(BytesView(length_).subspan(length_sent_));
  }
  std::size_t skip = piece_at_;
  for (std::size_t i = piece_; i < payload_.pieces.size(); ++i, skip = 0) {
    if (gathered_.size() == Transport::kMostPieces || total >= kGatherAtMost) break;
    if (const auto* range = std::get_if<FileRange>(&payload_.pieces[i])) {
      if (range->size.value == 0) continue;
      if (goes_by_sendfile(*range, transport)) {
        file_follows_ = true;
        break;
      }
      if (!read_into_memory(i)) return false;
    }
    BytesView bytes = BytesView(std::get<ByteVector>(payload_.pieces[i])).subspan(skip);
    if (bytes.empty()) continue;
    gathered_.push_back(bytes);
    total += static_cast<std::int64_t>(bytes.size());
  }
  return true;
}

// Replaces a range by its bytes, or by its first kReadPiece bytes and the rest as a range.
bool PayloadWriter::read_into_memory(std::size_t index) {
  FileRange range = std::get<FileRange>(payload_.pieces[index]);
  std::int64_t size = std::min(range.size.value, kReadPiece);
  ByteVector bytes = size >= kReuseFrom ? std::exchange(spare_piece, {}) : ByteVector();
  bytes.resize(static_cast<std::size_t>(size));
  auto count = range.source->read_at(range.position, bytes);
  if (!count) {
    fail(count.error().message());
    return false;
  }
  if (*count != bytes.size()) {
    fail(fmt::format("cannot send the response: a file ended after {} of the {} expected bytes", *count,
                     range.size.value));
    return false;
  }
  ByteCount read{size};
  payload_.pieces[index] = std::move(bytes);
  if (range.size > read) {
    payload_.pieces.insert(payload_.pieces.begin() + static_cast<std::ptrdiff_t>(index) + 1,
                           FileRange{std::move(range.source), range.position + read, range.size - read});
  }
  return true;
}

void PayloadWriter::advance(std::size_t count) {
  std::size_t of_length = std::min(count, sizeof length_ - length_sent_);
  length_sent_ += of_length;
  count -= of_length;
  while (piece_ < payload_.pieces.size()) {
    auto& piece = payload_.pieces[piece_];
    if (auto* range = std::get_if<FileRange>(&piece)) {
      if (range->size.value > 0) return;
    } else {
      auto& bytes = std::get<ByteVector>(piece);
      std::size_t step = std::min(count, bytes.size() - piece_at_);
      piece_at_ += step;
      count -= step;
      if (piece_at_ < bytes.size()) return;
      if (bytes.size() > spare_piece.size() && std::cmp_less_equal(bytes.capacity(), kReadPiece)) spare_piece.swap(bytes);
      bytes = ByteVector();
    }
    ++piece_;
    piece_at_ = 0;
  }
}

PayloadWriter::Progress PayloadWriter::write(Transport& transport, ByteCount at_most, ReadMode mode) {
  if (!error_.empty()) return Progress::failed;
  if (transport.is_tls()) return write_joined(transport, at_most, mode);
  for (std::int64_t written = 0;;) {
    advance(0);
    if (length_sent_ == sizeof length_ && piece_ == payload_.pieces.size()) {
      payload_ = {};
      busy_ = false;
      return Progress::done;
    }
    if (written >= at_most.value) return Progress::used_turn;
    if (!gather(transport)) return Progress::failed;

    Moved moved;
    FileRange* range = nullptr;
    if (!gathered_.empty()) {
      moved = transport.write(gathered_, file_follows_ ? More::yes : More::no);
    } else {
      range = &std::get<FileRange>(payload_.pieces[piece_]);
      ByteCount piece{std::min(range->size.value, at_most.value - written)};
      moved = transport.send_file(range->source->native_fd(), range->position, piece);
    }

    switch (moved.status) {
      case Moved::Status::would_block: return Progress::blocked;
      case Moved::Status::end:
        return fail(fmt::format("cannot send the response: a file ended {} bytes early",
                                range != nullptr ? range->size.value : 0));
      case Moved::Status::failed: return fail_to_send(moved, transport);
      case Moved::Status::some: break;
    }
    written += static_cast<std::int64_t>(moved.count);
    bytes_sent_ += moved.count;
    if (range != nullptr) {
      ByteCount count{static_cast<std::int64_t>(moved.count)};
      range->position += count;
      range->size -= count;
    } else {
      advance(moved.count);
    }
  }
}

PayloadWriter::Progress PayloadWriter::write_joined(Transport& transport, ByteCount at_most, ReadMode mode) {
  for (std::int64_t written = 0;;) {
    // This comes first, so that no file is read for a socket that is full.
    Moved moved = transport.flush();
    if (moved.status == Moved::Status::some) {
      advance(0);
      if (length_sent_ == sizeof length_ && piece_ == payload_.pieces.size()) {
        payload_ = {};
        busy_ = false;
        return Progress::done;
      }
      if (written >= at_most.value) return Progress::used_turn;
      const MutableBytesView scratch = joined_pieces_scratch();
      const Result<std::size_t> size = join_pieces(scratch, mode);
      if (!size) return fail(size.error().message());
      if (*size == 0) return Progress::cold_file;
      const BytesView joined = scratch.first(*size);
      moved = transport.write(std::span(&joined, 1), More::no);
    }
    if (moved.status == Moved::Status::would_block) return Progress::blocked;
    if (moved.status != Moved::Status::some) return fail_to_send(moved, transport);
    written += static_cast<std::int64_t>(moved.count);
    bytes_sent_ += moved.count;
    advance_joined(moved.count);
  }
}

// Copies the next bytes to send, up to the first range that is not cached. Returns their number.
Result<std::size_t> PayloadWriter::join_pieces(MutableBytesView into, ReadMode mode) const {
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
      const std::size_t count = std::min(static_cast<std::size_t>(range.size.value), room.size());
      const Result<void> read = read_whole_range(*range.source, range.position, room.first(count), mode);
      if (!read && is_would_wait(read.error())) break;
      if (!read) return read.error();
      size += count;
    }
  }
  return size;
}

// Like advance(), but the sent bytes include those of ranges.
void PayloadWriter::advance_joined(std::size_t count) {
  while (count > 0) {
    std::size_t step = 0;
    if (length_sent_ < sizeof length_) {
      step = std::min(count, sizeof length_ - length_sent_);
      advance(step);
    } else if (auto* range = std::get_if<FileRange>(&payload_.pieces[piece_])) {
      step = std::min(count, static_cast<std::size_t>(range->size.value));
      range->position += ByteCount{static_cast<std::int64_t>(step)};
      range->size -= ByteCount{static_cast<std::int64_t>(step)};
      advance(0);
    } else {
      step = std::min(count, std::get<ByteVector>(payload_.pieces[piece_]).size() - piece_at_);
      advance(step);
    }
    count -= step;
  }
}

FileRange PayloadWriter::cold_range() const {
  FileRange range = std::get<FileRange>(payload_.pieces[piece_]);
  range.size = std::min(range.size, ByteCount{kMaxColdBytes});
  return range;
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
  auto& range = std::get<FileRange>(payload_.pieces[piece_]);
  range.position += ByteCount{std::ssize(*bytes)};
  range.size -= ByteCount{std::ssize(*bytes)};
  payload_.pieces.insert(payload_.pieces.begin() + static_cast<std::ptrdiff_t>(piece_), std::move(*bytes));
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
