// The memory that the connections of one event loop read into, one at a time.
//
// Frames are normally copied out of it, so that the next read can reuse it. After a large read they borrow it instead,
// and the next read gets another block. A borrowed block counts towards the budget until its last frame is freed.
//
// Thread safety: one thread, the loop. Frames may be freed on any thread, and may outlive this object.
#pragma once

#include <cstddef>
#include <memory>

#include "base/bytes.h"
#include "net/byte_budget.h"
#include "net/frame_memory.h"
#include "protocol/exchange.h"

namespace cordwood::net {

class ReadBuffer {
 public:
  // Smaller frames are cheap to copy, and include those that wait longest, such as Fetch and JoinGroup.
  static constexpr std::size_t kMinBorrowedBytes = 8 * KiB;

  ReadBuffer(std::size_t capacity, std::shared_ptr<ByteBudget> budget);

  // Returns the memory for the next read. It is valid until the next call of prepare() or release().
  MutableBytesView prepare();
  // Records how many bytes that read has returned.
  void commit(std::size_t count) { filled_ = count; }
  // Returns a frame that refers to `part`, or null if the caller must copy: `part` is small or not from the last read,
  // that read has filled less than half of the buffer, or a check finds the budget used up.
  std::unique_ptr<protocol::Frame> borrow(BytesView part);
  // Ends the use of the last read, so that its frames alone keep a borrowed block.
  void release();

 private:
  struct Sources;
  class SharedBlock;
  class BorrowedFrame;

  bool may_lend_block();

  const std::size_t capacity_;
  const std::shared_ptr<Sources> sources_;
  MemoryBlock block_;                    // moves into shared_ when the first frame borrows it
  std::shared_ptr<SharedBlock> shared_;  // null until then
  std::byte* data_ = nullptr;
  std::size_t filled_ = 0;
  ByteCount allowance_;  // may be lent before the budget is checked again; at most a 64th of the budget
};

}  // namespace cordwood::net
