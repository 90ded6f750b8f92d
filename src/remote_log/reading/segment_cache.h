// Loads the manifests, indexes and blocks of stored segments into a PartCache, and reads ahead of sequential readers.
//
// A block is a range of the .log file that one request fetches: up to 4 MiB, or less with little memory, in whole
// chunks. The read-ahead starts with one block. It grows whenever its reader has had to wait, so a fast store or a slow
// consumer keeps it short. Its blocks load in parallel.
//
// Thread safety: safe for all threads. Create it with std::make_shared.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>

#include "base/io_pool.h"
#include "remote_log/layouts/segment_store.h"
#include "remote_log/reading/part_cache.h"

namespace cordwood::remote_log {

// Returns the segment that a sequential reader needs after the given one, if there is one.
using NextSegment = std::function<std::optional<RemoteSegment>(const RemoteSegment&)>;

class SegmentCache : public std::enable_shared_from_this<SegmentCache> {
 public:
  // `read_ahead` may be null.
  SegmentCache(SegmentStore& store, const Clock& clock, std::shared_ptr<MemoryPool> memory, IoPool* read_ahead);

  PartCache& parts() { return parts_; }
  // A single read should return no more than this, so that others get memory too.
  ByteCount max_read_bytes() const { return {4 * block_bytes_.value}; }

  Result<std::shared_ptr<const StoredSegment>> open(const RemoteSegment& segment, const std::stop_token& stop);
  // An absent transaction index has no bytes.
  Result<PartPtr> index(const RemoteSegment& segment, PartKind kind, const std::stop_token& stop);
  // The block that holds `position`, which must lie within the segment. `next` is null for a reader that is not
  // sequential.
  Result<PartPtr> block(const RemoteSegment& segment, FilePosition position, Need need, const NextSegment* next,
                        const std::stop_token& stop);

 private:
  Result<void> load(const RemoteSegment& segment, CachedPart& part, const std::stop_token& stop);

  void read_ahead(RemoteSegment segment, const PartCache::Got& current, ByteCount block_size, const NextSegment& next,
                  const std::stop_token& stop);
  // Returns null if the memory is short.
  PartPtr load_later(const RemoteSegment& segment, const PartKey& key, const std::stop_token& stop);

  SegmentStore& store_;
  PartCache parts_;
  IoPool* const pool_;
  const ByteCount block_bytes_;
};

}  // namespace cordwood::remote_log
