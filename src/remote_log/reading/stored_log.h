// The .log file of a stored segment, read block by block through the cache. It checks nothing.
//
// Thread safety: one thread at a time. The ranges that it returns are safe for all threads.
#pragma once

#include <cstddef>
#include <memory>
#include <stop_token>
#include <vector>

#include "base/file_range.h"
#include "remote_log/reading/segment_cache.h"

namespace cordwood::remote_log {

class StoredLog final : public ByteSource {
 public:
  enum class Keeping : std::uint8_t { last_block, until_released };

  // `next` is empty unless the reader is sequential.
  StoredLog(std::shared_ptr<SegmentCache> cache, RemoteSegment segment, Keeping keeping, NextSegment next,
            std::stop_token stop);

  const RemoteSegment& segment() const { return segment_; }
  FilePosition end() const { return {segment_.size.value}; }
  Result<PartPtr> index(PartKind kind) const { return cache_->index(segment_, kind, stop_); }
  // For reads that bypass the cached blocks.
  Result<std::shared_ptr<const StoredSegment>> stored() const { return cache_->open(segment_, stop_); }
  const std::stop_token& stop() const { return stop_; }
  // Another reader of the same file, which keeps only its last block.
  StoredLog scanner() const { return {cache_, segment_, Keeping::last_block, nullptr, stop_}; }

  int native_fd() const override { return -1; }
  bool is_cached(FilePosition /*position*/, ByteCount /*size*/) const override { return false; }
  Result<std::size_t> read_at(FilePosition position, MutableBytesView into) const override;

  // These need Keeping::until_released.

  // The range must lie within the file. The result is valid until the next call.
  Result<BytesView> view(FilePosition position, ByteCount size);
  // Drops the blocks that end at or before `position`.
  void release_before(FilePosition position) const;
  // Keeps the blocks of [start, end) for as long as the result exists. All must have been read and not released.
  FileRange range(FilePosition start, FilePosition end) const;
  // From now on, a read fails with Errc::limit rather than exceed the memory.
  void read_only_what_fits() { need_ = Need::optional; }

 private:
  // The bytes from `position` to the end of their block.
  Result<BytesView> rest_of_block(FilePosition position) const;

  const std::shared_ptr<SegmentCache> cache_;
  const RemoteSegment segment_;
  const Keeping keeping_;
  const NextSegment next_;
  const std::stop_token stop_;
  Need need_ = Need::required;
  mutable std::vector<PartPtr> blocks_;
  // For bytes that lie in more than one block.
  ByteVector joined_;
  MemoryReservation joined_memory_;
};

}  // namespace cordwood::remote_log
