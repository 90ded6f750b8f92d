#include "net/client/response_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"

namespace cordwood::net {
namespace {

constexpr std::size_t kSizeFieldBytes = sizeof(std::int32_t);
constexpr std::size_t kResponsePrefixBytes = kSizeFieldBytes + sizeof(std::int32_t);
// A larger frame grows as its bytes arrive, and its memory is not kept.
constexpr std::size_t kMaxPooledResponseBytes = 32 * MiB;
// One frame can be appended to a log while the next ones arrive.
constexpr std::size_t kMaxPooledResponses = 3;

// A TLS listener responds to plaintext with an alert of seven bytes.
bool starts_with_tls_alert(BytesView bytes) {
  constexpr std::size_t kAlertBytes = 7;
  return bytes.size() == kAlertBytes && as_text(bytes).starts_with(std::string_view("\x15\x03\x03\x00\x02\x02", 6));
}

// Returns 0 if the socket has nothing to read.
Result<std::size_t> receive_some(Transport& transport, MutableBytesView into) {
  const Moved moved = transport.read(into);
  if (moved.status == Moved::Status::end) return Error{Errc::io, "the node closed the connection"};
  if (moved.status != Moved::Status::failed) return moved.count;
  if (const std::string cause = transport.failure(); !cause.empty()) return Error{Errc::io, "TLS failed: " + cause};
  return Error{Errc::io, "the connection was lost", moved.sys_errno};
}

}  // namespace

class ResponseReader::Pool {
 public:
  MemoryBlock take(std::size_t size) {
    if (size < FramePool::kSmallestKept) return MemoryBlock(size);
    MemoryBlock block;
    {
      const MutexLock lock(mu_);
      if (!kept_.empty()) {
        block = std::move(kept_.back());
        kept_.pop_back();
      }
    }
    // Rounding up avoids a reallocation for each slightly larger response. Untouched pages cost nothing.
    block.grow(std::min(std::bit_ceil(size), kMaxPooledResponseBytes));
    return block;
  }

  void give_back(MemoryBlock block) {
    if (block.capacity() < FramePool::kSmallestKept || block.capacity() > kMaxPooledResponseBytes) return;
    const MutexLock lock(mu_);
    if (kept_.size() < kMaxPooledResponses) kept_.push_back(std::move(block));
  }

 private:
  Mutex mu_;
  std::vector<MemoryBlock> kept_ GUARDED_BY(mu_);
};

class ResponseReader::PooledResponse final : public protocol::Frame {
 public:
  PooledResponse(MemoryBlock block, std::size_t size, std::shared_ptr<Pool> pool)
      : block_(std::move(block)), size_(size), pool_(std::move(pool)) {}
  ~PooledResponse() override { pool_->give_back(std::move(block_)); }
  PooledResponse(const PooledResponse&) = delete;
  PooledResponse& operator=(const PooledResponse&) = delete;

  MutableBytesView bytes() override { return {block_.data(), size_}; }

 private:
  MemoryBlock block_;
  std::size_t size_;
  std::shared_ptr<Pool> pool_;
};

ResponseReader::ResponseReader() : pool_(std::make_shared<Pool>()) {}

Result<std::shared_ptr<protocol::Frame>> ResponseReader::read(Transport& transport, std::int32_t correlation_id,
                                                              ByteCount max_size) {
  if (size_ == 0 && !TRY(begin_frame(transport, correlation_id, max_size))) return nullptr;
  while (filled_ < size_) {
    if (filled_ == block_.capacity()) block_.grow(std::min(size_, 2 * filled_));
    const std::size_t wanted = std::min(size_, block_.capacity()) - filled_;
    const std::size_t count = TRY(receive_some(transport, {block_.data() + filled_, wanted}));
    filled_ += count;
    if (count < wanted) return nullptr;
  }
  filled_ = 0;
  return std::make_shared<PooledResponse>(std::move(block_), std::exchange(size_, 0), pool_);
}

Result<bool> ResponseReader::begin_frame(Transport& transport, std::int32_t correlation_id, ByteCount max_size) {
  if (const std::size_t staged = staged_end_ - staged_begin_; staged < kResponsePrefixBytes) {
    std::memmove(staging_.data(), staging_.data() + staged_begin_, staged);
    staged_begin_ = 0;
    staged_end_ = staged;
    staged_end_ += TRY(receive_some(transport, MutableBytesView(staging_).subspan(staged)));
    if (starts_with_tls_alert(BytesView(staging_).first(staged_end_))) {
      return Error{Errc::io,
                   "the node expects TLS, but the connection is plaintext; check the listener's security protocol"};
    }
    if (staged_end_ < kResponsePrefixBytes) return false;
  }
  const auto size = load_be<std::int32_t>(staging_, staged_begin_);
  // This comes before any allocation, because the first bytes of HTTP or TLS read as a huge size.
  if (std::cmp_less(size, sizeof(correlation_id)) ||
      load_be<std::int32_t>(staging_, staged_begin_ + kSizeFieldBytes) != correlation_id) {
    return Error{Errc::io, "the node did not send the response to the request; is this a plaintext Kafka listener?"};
  }
  if (size > max_size.value) {
    return Error{Errc::io, fmt::format("the response has {} bytes, and the limit is {}", size, max_size)};
  }
  staged_begin_ += kSizeFieldBytes;
  size_ = static_cast<std::size_t>(size);
  block_ = pool_->take(size_);
  filled_ = std::min(size_, staged_end_ - staged_begin_);
  std::memcpy(block_.data(), staging_.data() + staged_begin_, filled_);
  staged_begin_ += filled_;
  return true;
}

void ResponseReader::reset() {
  pool_->give_back(std::move(block_));
  staged_begin_ = staged_end_ = size_ = filled_ = 0;
}

}  // namespace cordwood::net
