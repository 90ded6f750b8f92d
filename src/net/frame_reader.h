// net/frame_reader.h — cuts the byte stream of a connection into frames: i32 size, then that many bytes.
//
// Advance says when a frame gets its memory. Between frames the reader holds none.
// One thread: the connection's loop. The frames that it hands out may be freed anywhere.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/bytes.h"
#include "net/byte_budget.h"
#include "net/frame_memory.h"
#include "protocol/exchange.h"

namespace cordwood {
class MemoryPool;
}

namespace cordwood::net {

class FrameReader {
 public:
  enum class State {
    need_bytes,
    need_memory,  // the budget is used up: wait() for it, then call take() again
    frame_ready,  // frame() has it
    bad_size,     // zero, negative or above the limit: the connection is of no use any more
  };

  FrameReader(std::shared_ptr<FramePool> pool, std::shared_ptr<ByteBudget> budget, ByteCount largest);
  ~FrameReader();
  FrameReader(const FrameReader&) = delete;
  FrameReader& operator=(const FrameReader&) = delete;

  // How much memory a frame gets before its bytes arrive.
  enum class Advance : std::uint8_t {
    normal,   // kFirstPiece, which then doubles
    minimal,  // kMinimalPiece, which then doubles; never a pooled block
    whole,    // all of it, so that a frame that waits for memory holds none
  };
  // Replaces the arguments of the constructor. Call it between frames.
  void set_limits(std::shared_ptr<ByteBudget> budget, ByteCount largest, Advance advance);
  ByteBudget& budget() const;

  // The next five are for Advance::whole.
  // A frame above FramePool::kLargestKept then reserves its memory in each of `pools` instead of in the budget. The
  // pools cannot be waited for, so the caller must try again. `pools` must outlive the reader.
  void set_large_pools(const std::vector<std::shared_ptr<MemoryPool>>& pools) { large_pools_ = &pools; }
  bool uses_large_pools() const;
  ByteBudget::Rank rank() const { return rank_; }
  // Frames of up to this size never wait for the budget. It is kFirstPiece at first, and must not be larger.
  void set_guaranteed_size(std::size_t size) { guaranteed_size_ = size; }
  // The memory of the current frame, if it has not been admitted by the budget or the pools.
  std::size_t guaranteed_bytes() const { return is_admitted_ ? 0 : block_.capacity(); }

  // Takes bytes off the front of `input` until one frame is complete or nothing is left.
  State take(BytesView& input);

  // In the middle of a large frame: where its next bytes belong, to be read from the socket without a copy; then tell
  // filled(). Empty where take() must be used.
  MutableBytesView room();
  State filled(std::size_t count);

  // After frame_ready, once.
  std::unique_ptr<protocol::Frame> frame();

  bool inside_frame() const { return size_bytes_ > 0; }
  std::int32_t announced_size() const { return size_; }
  // True while this frame takes more memory than the budget has; everybody else waits for it.
  bool overdrawn() const { return overdrawn_; }
  ByteCount memory_wanted() const { return {static_cast<std::int64_t>(wanted_)}; }

  static constexpr std::size_t kFirstPiece = 64 * KiB;
  static constexpr std::size_t kMinimalPiece = 1 * KiB;
  // With Advance::minimal, a frame of up to this size never waits for the budget. Most logins need no larger one.
  static constexpr std::size_t kMinimalGuarantee = 16 * KiB;

  // For released programs (compat/).
  std::unique_ptr<protocol::Frame> frame_of(BytesView bytes);
  std::int64_t missing_bytes() const;

 private:
  // One for each reader, so that a frame does not write to a use count that all connections share.
  struct alignas(kFalseSharingBytes / 2) Sources {
    void give_back(MemoryBlock block, std::size_t frame_size, std::size_t charged) const;

    std::shared_ptr<FramePool> pool;
    std::shared_ptr<ByteBudget> budget;
  };
  class PooledFrame;
  struct Reservations;

  bool make_room();
  bool make_minimal_room();
  bool make_whole_room();
  bool make_large_room();

  std::shared_ptr<const Sources> sources_;
  std::int64_t largest_;
  Advance advance_ = Advance::normal;

  std::byte size_field_[4]{};
  std::size_t size_bytes_ = 0;  // how many bytes of the size field are here; 0 between frames
  std::int32_t size_ = 0;
  std::size_t filled_ = 0;
  std::size_t charged_ = 0;     // taken from the budget for block_
  std::size_t wanted_ = 0;      // the piece that the budget refused
  bool overdrawn_ = false;
  bool is_admitted_ = false;
  ByteBudget::Rank rank_ = ByteBudget::Rank::first_request;
  std::size_t guaranteed_size_ = kFirstPiece;
  const std::vector<std::shared_ptr<MemoryPool>>* large_pools_ = nullptr;
  std::unique_ptr<Reservations> reservations_;  // in the large pools; released after block_
  MemoryBlock block_;
};

}  // namespace cordwood::net
