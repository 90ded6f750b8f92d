#include "net/frames/read_buffer.h"

#include <functional>
#include <utility>

#include "base/threads/spares.h"

namespace cordwood::net {

struct ReadBuffer::Sources {
  // Twice as much as the produces of one loop iteration may stage.
  static constexpr ByteCount kMaxUnusedBytes{2 * MiB};

  explicit Sources(std::shared_ptr<ByteBudget> shared_budget) : budget(std::move(shared_budget)) {}

  FramePool pool{kMaxUnusedBytes};
  std::shared_ptr<ByteBudget> budget;
};

class ReadBuffer::SharedBlock {
 public:
  SharedBlock(MemoryBlock block, std::shared_ptr<Sources> sources)
      : block_(std::move(block)), sources_(std::move(sources)) {
    sources_->budget->take(size());
  }
  ~SharedBlock() {
    const ByteCount charged = size();
    sources_->pool.give_back(std::move(block_));
    sources_->budget->give_back(charged);
  }
  SharedBlock(const SharedBlock&) = delete;
  SharedBlock& operator=(const SharedBlock&) = delete;

 private:
  ByteCount size() const { return {static_cast<std::int64_t>(block_.capacity())}; }

  MemoryBlock block_;
  std::shared_ptr<Sources> sources_;
};

class ReadBuffer::BorrowedFrame final : public protocol::Frame {
 public:
  BorrowedFrame(std::shared_ptr<SharedBlock> block, MutableBytesView bytes) : block_(std::move(block)), bytes_(bytes) {}
  MutableBytesView bytes() override { return bytes_; }

  static void* operator new(std::size_t /*size*/) { return ReusingAllocator<BorrowedFrame>().allocate(1); }
  static void operator delete(void* memory) {
    ReusingAllocator<BorrowedFrame>().deallocate(static_cast<BorrowedFrame*>(memory), 1);
  }

 private:
  std::shared_ptr<SharedBlock> block_;
  MutableBytesView bytes_;
};

ReadBuffer::ReadBuffer(std::size_t capacity, std::shared_ptr<ByteBudget> budget)
    : capacity_(capacity), sources_(std::make_shared<Sources>(std::move(budget))) {}

MutableBytesView ReadBuffer::prepare() {
  release();
  if (block_.capacity() == 0) block_ = sources_->pool.take(capacity_);
  data_ = block_.data();
  return {data_, capacity_};
}

std::unique_ptr<protocol::Frame> ReadBuffer::borrow(BytesView part) {
  if (part.size() < kMinBorrowedBytes || filled_ < capacity_ / 2) return nullptr;
  const std::less<const std::byte*> is_before;
  if (is_before(part.data(), data_) || is_before(data_ + filled_, part.data() + part.size())) return nullptr;
  if (!shared_) {
    if (!may_lend_block()) return nullptr;
    shared_ = make_shared_reused<SharedBlock>(std::move(block_), sources_);
  }
  return std::make_unique<BorrowedFrame>(shared_, MutableBytesView(data_ + (part.data() - data_), part.size()));
}

// Checking the budget reads a cache line of every loop. So one check covers this loop's share of the available bytes.
bool ReadBuffer::may_lend_block() {
  const ByteCount size{static_cast<std::int64_t>(capacity_)};
  if (allowance_ >= size) {
    allowance_ -= size;
    return true;
  }
  const ByteCount rest = sources_->budget->available() - size;
  allowance_ = {rest.value / static_cast<std::int64_t>(ThreadSlot::kCount)};
  return rest.value >= 0;
}

void ReadBuffer::release() {
  filled_ = 0;
  shared_.reset();
}

}  // namespace cordwood::net
