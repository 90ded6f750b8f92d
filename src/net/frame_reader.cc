#include "net/frame_reader.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/resources/memory_pool.h"
#include "base/threads/spares.h"

namespace cordwood::net {

void FrameReader::Sources::give_back(MemoryBlock block, std::size_t frame_size, std::size_t charged) const {
  if (frame_size <= kFirstPiece) {
    pool->give_back_small(std::move(block));
  } else {
    pool->give_back(std::move(block));
  }
  budget->give_back({static_cast<std::int64_t>(charged)});
}

struct FrameReader::Reservations {
  std::vector<MemoryReservation> each;
};

class FrameReader::PooledFrame final : public protocol::Frame {
 public:
  PooledFrame(MemoryBlock block, std::size_t size, std::size_t charged, std::shared_ptr<const Sources> sources,
              std::unique_ptr<Reservations> reservations)
      : block_(std::move(block)),
        size_(size),
        charged_(charged),
        sources_(std::move(sources)),
        reservations_(std::move(reservations)) {}
  ~PooledFrame() override { sources_->give_back(std::move(block_), size_, charged_); }
  MutableBytesView bytes() override { return {block_.data(), size_}; }

  static void* operator new(std::size_t /*size*/) { return ReusingAllocator<PooledFrame>().allocate(1); }
  static void operator delete(void* memory) {
    ReusingAllocator<PooledFrame>().deallocate(static_cast<PooledFrame*>(memory), 1);
  }

 private:
  MemoryBlock block_;
  std::size_t size_;
  std::size_t charged_;
  std::shared_ptr<const Sources> sources_;
  std::unique_ptr<Reservations> reservations_;
};

FrameReader::FrameReader(std::shared_ptr<FramePool> pool, std::shared_ptr<ByteBudget> budget, ByteCount largest)
    : sources_(std::make_shared<Sources>(Sources{std::move(pool), std::move(budget)})), largest_(largest.value) {}

FrameReader::~FrameReader() {
  sources_->give_back(std::move(block_), static_cast<std::size_t>(size_), charged_);
  if (overdrawn_) budget().end_overdraft(this);
}

void FrameReader::set_limits(std::shared_ptr<ByteBudget> budget, ByteCount largest, Advance advance) {
  CHECK(!inside_frame(), "the limits changed inside a frame");
  sources_ = std::make_shared<Sources>(Sources{sources_->pool, std::move(budget)});
  largest_ = largest.value;
  advance_ = advance;
}

ByteBudget& FrameReader::budget() const { return *sources_->budget; }

FrameReader::State FrameReader::take(BytesView& input) {
  if (size_bytes_ < 4) {
    std::size_t count = std::min(4 - size_bytes_, input.size());
    if (count == 0) return State::need_bytes;
    std::memcpy(size_field_ + size_bytes_, input.data(), count);
    size_bytes_ += count;
    input = input.subspan(count);
    if (size_bytes_ < 4) return State::need_bytes;
    size_ = load_be<std::int32_t>(size_field_, 0);
  }
  if (size_ <= 0 || size_ > largest_) return State::bad_size;
  auto size = static_cast<std::size_t>(size_);
  while (filled_ < size) {
    if (!make_room()) return State::need_memory;
    if (input.empty()) return State::need_bytes;
    std::size_t count = std::min({block_.capacity() - filled_, size - filled_, input.size()});
    std::memcpy(block_.data() + filled_, input.data(), count);
    filled_ += count;
    input = input.subspan(count);
  }
  return State::frame_ready;
}

MutableBytesView FrameReader::room() {
  if (size_bytes_ < 4) return {};
  auto size = static_cast<std::size_t>(size_);
  if (size <= kFirstPiece) return {};
  return {block_.data() + filled_, std::min(block_.capacity(), size) - filled_};
}

FrameReader::State FrameReader::filled(std::size_t count) {
  filled_ += count;
  BytesView nothing;
  return take(nothing);
}

std::unique_ptr<protocol::Frame> FrameReader::frame() {
  CHECK(size_bytes_ == 4 && filled_ == static_cast<std::size_t>(size_), "no frame is complete");
  auto whole = std::make_unique<PooledFrame>(std::move(block_), filled_, std::exchange(charged_, 0), sources_,
                                             std::move(reservations_));
  is_admitted_ = false;
  rank_ = ByteBudget::Rank::later_request;
  if (std::exchange(overdrawn_, false)) budget().end_overdraft(this);
  size_bytes_ = 0;
  size_ = 0;
  filled_ = 0;
  return whole;
}

bool FrameReader::make_room() {
  if (filled_ < block_.capacity()) return true;
  if (advance_ == Advance::minimal) return make_minimal_room();
  if (advance_ == Advance::whole) return uses_large_pools() ? make_large_room() : make_whole_room();
  auto size = static_cast<std::size_t>(size_);
  if (size <= kFirstPiece) {
    budget().take({size_});
    charged_ = size;
    block_ = sources_->pool->take_small(size);
    return true;
  }
  std::size_t capacity = std::min(size, std::max(kFirstPiece, 2 * block_.capacity()));
  wanted_ = capacity - charged_;
  if (block_.capacity() == 0) {
    budget().take({static_cast<std::int64_t>(wanted_)});
    block_ = sources_->pool->take(capacity);
  } else {
    auto taken = budget().try_take({static_cast<std::int64_t>(wanted_)}, this);
    if (taken == ByteBudget::Taken::no) return false;
    overdrawn_ = overdrawn_ || taken == ByteBudget::Taken::overdrawn;
    block_.grow(capacity);
  }
  charged_ = capacity;
  return true;
}

bool FrameReader::uses_large_pools() const {
  return advance_ == Advance::whole && std::cmp_greater(size_, FramePool::kLargestKept) && large_pools_ != nullptr &&
         !large_pools_->empty();
}

bool FrameReader::make_whole_room() {
  const auto size = static_cast<std::size_t>(size_);
  const bool is_rounded_up = size > kFirstPiece && size <= FramePool::kLargestKept;
  wanted_ = is_rounded_up ? std::bit_ceil(size) : size;
  if (size <= guaranteed_size_) {
    budget().take(memory_wanted());
  } else {
    is_admitted_ = budget().take_if_available(memory_wanted(), rank_);
    if (!is_admitted_) return false;
  }
  charged_ = wanted_;
  block_ = size <= kFirstPiece ? sources_->pool->take_small(size)
           : is_rounded_up     ? sources_->pool->take_rounded_up(size)
                               : MemoryBlock(size);
  return true;
}

bool FrameReader::make_large_room() {
  // A client that only announces a large frame, such as one that speaks another protocol, reserves nothing.
  if (block_.capacity() == 0) {
    block_.grow(kMinimalPiece);
    return true;
  }
  wanted_ = static_cast<std::size_t>(size_);
  auto reservations = std::make_unique<Reservations>();
  for (const std::shared_ptr<MemoryPool>& pool : *large_pools_) {
    std::optional<MemoryReservation> reservation = pool->try_reserve(memory_wanted());
    if (!reservation) return false;
    reservations->each.push_back(*std::move(reservation));
  }
  reservations_ = std::move(reservations);
  is_admitted_ = true;
  block_.grow(wanted_);
  return true;
}

bool FrameReader::make_minimal_room() {
  const std::size_t capacity = std::min(static_cast<std::size_t>(size_), std::max(kMinimalPiece, 2 * block_.capacity()));
  wanted_ = capacity - charged_;
  if (capacity <= kMinimalGuarantee) {
    budget().take(memory_wanted());
  } else {
    const ByteBudget::Taken taken = budget().try_take(memory_wanted(), this);
    if (taken == ByteBudget::Taken::no) return false;
    overdrawn_ = overdrawn_ || taken == ByteBudget::Taken::overdrawn;
  }
  block_.grow(capacity);
  charged_ = capacity;
  return true;
}

}  // namespace cordwood::net
