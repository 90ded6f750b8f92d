#include "net/frames/request_reader.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/threads/spares.h"
#include "net/connection_set.h"
#include "net/memory/loop_memory.h"

namespace cordwood::net {
namespace {

// The size of a read before a login, and while the loop holds too much unfinished input.
constexpr std::size_t kSmallReadBytes = 4 * KiB;

}  // namespace

RequestReader::RequestReader(ConnectionSet& set) : set_(set), frames_(set.pool(), set.budget(), set.largest_request()) {
  set_ordinary_limits();
  frames_.set_large_pools(set.memory().limits().large_requests);
}

void RequestReader::set_login_limits(std::shared_ptr<ByteBudget> budget, ByteCount largest) {
  frames_.set_limits(std::move(budget), largest, FrameReader::Advance::minimal);
  has_login_limits_ = true;
}

void RequestReader::set_ordinary_limits() {
  frames_.set_limits(set_.budget(), set_.largest_request(), FrameReader::Advance::whole);
  has_login_limits_ = false;
}

void RequestReader::note_readable() {
  if (socket_ == Socket::drained) socket_ = Socket::readable;
}

RequestReader::State RequestReader::state() const {
  return state_ == State::reading && input_.empty() && socket_ == Socket::drained ? State::drained : state_;
}

ByteCount RequestReader::advance(Transport& transport) {
  const State now = state();
  if (now == State::reading && input_.empty()) return read(transport);
  if (now == State::reading || now == State::needs_memory) take_input();
  return {0};
}

ByteCount RequestReader::read(Transport& transport) {
  MutableBytesView into = frames_.room();
  const bool is_into_frame = !into.empty();
  if (!is_into_frame) {
    into = set_.read_buffer().prepare();
    if (has_login_limits_ || set_.memory().is_input_full()) into = into.first(kSmallReadBytes);
  }
  const Moved moved = transport.read(into);
  if (moved.status != Moved::Status::some) {
    socket_ = Socket::drained;
    if (moved.status == Moved::Status::end) state_ = State::ended;
    if (moved.status == Moved::Status::failed) state_ = State::failed;
    return {0};
  }
  // A short read has emptied the socket, and later bytes cause a new event.
  if (moved.count < into.size() && !moved.may_have_more && socket_ == Socket::readable) socket_ = Socket::drained;
  const auto count = static_cast<std::int64_t>(moved.count);
  bytes_read_ += count;
  if (is_into_frame) {
    note_progress(frames_.filled(moved.count));
  } else {
    set_.read_buffer().commit(moved.count);
    leftover_.clear();
    input_ = into.first(moved.count);
    take_input();
  }
  // Tiny TLS records cost far more than their bytes, and may keep coming without the socket ever being drained.
  return {moved.may_have_more ? std::max(count, ConnectionSet::kRequestCost) : count};
}

void RequestReader::take_input() {
  if (borrow_frame()) return;
  frames_.set_guaranteed_size(set_.memory().is_input_full() ? kSmallReadBytes : FrameReader::kFirstPiece);
  note_progress(frames_.take(input_));
}

bool RequestReader::borrow_frame() {
  if (has_login_limits_ || frames_.inside_frame() || input_.size() < ReadBuffer::kMinBorrowedBytes) return false;
  const std::int64_t size = load_be<std::int32_t>(input_, 0);
  const BytesView rest = input_.subspan(sizeof(std::int32_t));
  if (size <= 0 || size > std::ssize(rest) || size > set_.settings().request_max_bytes.value) return false;
  frame_ = set_.read_buffer().borrow(rest.first(static_cast<std::size_t>(size)));
  if (!frame_) return false;
  input_ = rest.subspan(static_cast<std::size_t>(size));
  state_ = State::has_frame;
  return true;
}

void RequestReader::note_progress(FrameReader::State progress) {
  switch (progress) {
    case FrameReader::State::need_bytes:
      state_ = State::reading;
      break;
    case FrameReader::State::need_memory:
      state_ = State::needs_memory;
      break;
    case FrameReader::State::bad_size:
      state_ = State::bad_size;
      break;
    case FrameReader::State::frame_ready:
      frame_ = frames_.frame();
      state_ = State::has_frame;
      break;
  }
}

std::unique_ptr<protocol::Frame> RequestReader::take_frame() {
  state_ = State::reading;
  return std::move(frame_);
}

void RequestReader::end_turn() {
  if (input_.empty()) {
    keep_spare<RequestReader>(leftover_);
    leftover_ = ByteVector();
  } else if (leftover_.empty()) {
    if (leftover_.capacity() == 0) leftover_ = take_spare<ByteVector, RequestReader>();
    leftover_.assign(input_.begin(), input_.end());
    input_ = leftover_;
  }
  set_.read_buffer().release();
}

ByteCount RequestReader::unadmitted_memory() const {
  return {static_cast<std::int64_t>(frames_.guaranteed_bytes() + leftover_.capacity() + (frame_ ? frame().size() : 0))};
}

}  // namespace cordwood::net
