#include "remote_log/reading/stored_log.h"

#include <algorithm>
#include <cstring>
#include <span>
#include <utility>

namespace cordwood::remote_log {
namespace {

// Empty if none of the blocks holds `position`.
BytesView bytes_in_blocks(std::span<const PartPtr> blocks, FilePosition position) {
  for (const PartPtr& block : blocks) {
    if (position < block->key.start || position >= block->key.end()) continue;
    return block->bytes.subspan(static_cast<std::size_t>((position - block->key.start).value));
  }
  return {};
}

// `rest` returns the bytes that lie side by side from a position on, and none at the end.
template <class Rest>
Result<std::size_t> copy_from_blocks(FilePosition position, MutableBytesView into, const Rest& rest) {
  std::size_t done = 0;
  while (done < into.size()) {
    const BytesView bytes = TRY(rest(position + ByteCount{static_cast<std::int64_t>(done)}));
    if (bytes.empty()) break;
    const std::size_t count = std::min(bytes.size(), into.size() - done);
    std::memcpy(into.data() + done, bytes.data(), count);
    done += count;
  }
  return done;
}

class HeldBlocks final : public ByteSource {
 public:
  explicit HeldBlocks(std::vector<PartPtr> blocks) : blocks_(std::move(blocks)) {}

  int native_fd() const override { return -1; }
  BytesView bytes_in_memory(FilePosition position) const override { return bytes_in_blocks(blocks_, position); }
  Result<std::size_t> read_at(FilePosition position, MutableBytesView into) const override {
    return copy_from_blocks(position, into, [this](FilePosition at) { return Result<BytesView>(bytes_in_memory(at)); });
  }

 private:
  const std::vector<PartPtr> blocks_;
};

}  // namespace

StoredLog::StoredLog(std::shared_ptr<SegmentCache> cache, RemoteSegment segment, Keeping keeping, NextSegment next,
                     std::stop_token stop)
    : cache_(std::move(cache)),
      segment_(std::move(segment)),
      keeping_(keeping),
      next_(std::move(next)),
      stop_(std::move(stop)) {}

Result<BytesView> StoredLog::rest_of_block(FilePosition position) const {
  if (position.value < 0 || position >= end()) return BytesView();
  if (const BytesView held = bytes_in_blocks(blocks_, position); !held.empty()) return held;
  if (keeping_ == Keeping::last_block) release_before(end());
  PartPtr block = TRY(cache_->block(segment_, position, need_, next_ ? &next_ : nullptr, stop_));
  blocks_.push_back(std::move(block));
  return bytes_in_blocks(blocks_, position);
}

Result<std::size_t> StoredLog::read_at(FilePosition position, MutableBytesView into) const {
  return copy_from_blocks(position, into, [this](FilePosition at) { return rest_of_block(at); });
}

Result<BytesView> StoredLog::view(FilePosition position, ByteCount size) {
  const auto wanted = static_cast<std::size_t>(size.value);
  const BytesView bytes = TRY(rest_of_block(position));
  if (bytes.size() >= wanted) return bytes.first(wanted);
  if (joined_.size() < wanted) {
    joined_memory_ = cache_->parts().memory().reserve_anyway(size);
    joined_ = ByteVector(wanted);
  }
  const MutableBytesView joined = MutableBytesView(joined_).first(wanted);
  const std::size_t count = TRY(read_at(position, joined));
  return BytesView(joined.first(count));
}

void StoredLog::release_before(FilePosition position) const {
  std::erase_if(blocks_, [&](const PartPtr& block) {
    if (block->key.end() > position) return false;
    if (next_) cache_->parts().pass(block->key);
    return true;
  });
}

FileRange StoredLog::range(FilePosition start, FilePosition end) const {
  std::vector<PartPtr> blocks = blocks_;
  std::erase_if(blocks, [&](const PartPtr& block) { return block->key.end() <= start || block->key.start >= end; });
  return {std::make_shared<HeldBlocks>(std::move(blocks)), start, end - start};
}

}  // namespace cordwood::remote_log
