#include "remote_log/reading/segment_cache.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cstdint>
#include <utility>

namespace cordwood::remote_log {
namespace {

constexpr std::int64_t kMinCachedBlockBytes = 128 * KiB;
constexpr std::int64_t kMaxCachedBlockBytes = 4 * MiB;
constexpr std::int64_t kMinBlocksInPool = 16;
constexpr std::int64_t kMaxReadAheadBlocks = 16;
constexpr std::int64_t kReadAheadGrowth = 4;
// A consumer with default settings reads a smaller segment with one fetch, and needs no index for that.
constexpr ByteCount kPrefetchIndexFrom{1 * MiB};

// A power of two, because chunk sizes usually are.
ByteCount block_bytes_for(const MemoryPool& memory) {
  const std::int64_t share = memory.capacity().value / kMinBlocksInPool;
  const auto bytes = static_cast<std::uint64_t>(std::clamp(share, kMinCachedBlockBytes, kMaxCachedBlockBytes));
  return {static_cast<std::int64_t>(std::bit_floor(bytes))};
}

PartKey block_key(const RemoteSegment& segment, FilePosition position, ByteCount block_size) {
  const std::int64_t start = position.value / block_size.value * block_size.value;
  return PartKey::of(segment, PartKind::block, {start}, std::min(block_size, segment.size - ByteCount{start}));
}

Companion companion_of(PartKind kind) {
  if (kind == PartKind::offset_index) return Companion::offset_index;
  return kind == PartKind::time_index ? Companion::time_index : Companion::txn_index;
}

}  // namespace

SegmentCache::SegmentCache(SegmentStore& store, const Clock& clock, std::shared_ptr<MemoryPool> memory,
                           IoPool* read_ahead)
    : store_(store),
      parts_(std::move(memory), clock),
      pool_(read_ahead),
      block_bytes_(block_bytes_for(parts_.memory())) {}

Result<std::shared_ptr<const StoredSegment>> SegmentCache::open(const RemoteSegment& segment,
                                                                const std::stop_token& stop) {
  const auto load_manifest = [&](CachedPart& part) -> Result<void> {
    part.stored = TRY(store_.open(segment, stop));
    if (part.stored->size() == segment.size) return {};
    return Error{Errc::corrupt,
                 fmt::format("it has {} bytes, but the catalog says {}", part.stored->size(), segment.size)};
  };
  return TRY(parts_.get(PartKey::of(segment, PartKind::manifest), Need::required, load_manifest, stop)).part->stored;
}

Result<void> SegmentCache::load(const RemoteSegment& segment, CachedPart& part, const std::stop_token& stop) {
  const std::shared_ptr<const StoredSegment> stored = TRY(open(segment, stop));
  if (part.key.kind == PartKind::block) {
    // Compressed or encrypted chunks pass through a buffer of about their size.
    const ByteCount transformed = stored->chunk_size().value > 1 ? part.key.size : ByteCount{0};
    const MemoryReservation memory = parts_.memory().reserve_anyway(transformed);
    return stored->read_log(part.key.start, part.bytes, stop);
  }
  std::optional<ByteVector> index = TRY(stored->read_companion(companion_of(part.key.kind), stop));
  if (index) part.vector = *std::move(index);
  return {};
}

Result<PartPtr> SegmentCache::index(const RemoteSegment& segment, PartKind kind, const std::stop_token& stop) {
  const auto load_index = [&](CachedPart& part) { return load(segment, part, stop); };
  return TRY(parts_.get(PartKey::of(segment, kind), Need::required, load_index, stop)).part;
}

Result<PartPtr> SegmentCache::block(const RemoteSegment& segment, FilePosition position, Need need,
                                    const NextSegment* next, const std::stop_token& stop) {
  const std::int64_t chunk = TRY(open(segment, stop))->chunk_size().value;
  const ByteCount block_size{std::max(chunk, block_bytes_.value / chunk * chunk)};
  const auto load_block = [&](CachedPart& part) { return load(segment, part, stop); };
  const PartCache::Got got = TRY(parts_.get(block_key(segment, position, block_size), need, load_block, stop));
  if (next != nullptr && pool_ != nullptr && !got.part->has_started_read_ahead.exchange(true)) {
    read_ahead(segment, got, block_size, *next, stop);
  }
  return got.part;
}

// It assumes that later segments have the same chunk size. If one does not, its reader loads other blocks.
void SegmentCache::read_ahead(RemoteSegment segment, const PartCache::Got& current, ByteCount block_size,
                              const NextSegment& next, const std::stop_token& stop) {
  const std::int64_t wanted = current.part->window_bytes * (current.was_ready ? 1 : kReadAheadGrowth);
  const std::int64_t max_window =
      std::min(kMaxReadAheadBlocks * block_size.value, parts_.memory().capacity().value / 2);
  const std::int64_t window = std::min(std::max(wanted, block_size.value), max_window);
  const auto prefetch_index = [&] {
    if (segment.size > kPrefetchIndexFrom) load_later(segment, PartKey::of(segment, PartKind::offset_index), stop);
  };
  if (current.part->key.start.value == 0) prefetch_index();

  FilePosition position = current.part->key.end();
  for (std::int64_t left = window; left > 0;) {
    if (position.value >= segment.size.value) {
      std::optional<RemoteSegment> later = next(segment);
      if (!later || later->size.value == 0) return;
      segment = *std::move(later);
      position = {0};
      prefetch_index();
    }
    const PartPtr ahead = load_later(segment, block_key(segment, position, block_size), stop);
    if (!ahead) return;
    ahead->window_bytes = window;
    position = ahead->key.end();
    // A tiny segment still costs a request.
    left -= std::max(ahead->key.size.value, block_size.value / 4);
  }
}

PartPtr SegmentCache::load_later(const RemoteSegment& segment, const PartKey& key, const std::stop_token& stop) {
  PartCache::Announced announced = parts_.announce(key);
  if (!announced.is_new) return std::move(announced.part);
  // The task's own copy of the segment also gives it a lane of its own.
  const auto copy = std::make_shared<const RemoteSegment>(segment);
  const bool is_posted = pool_->post(copy.get(), [self = shared_from_this(), copy, key, stop] {
    self->parts_.load_announced(key, [&](CachedPart& part) { return self->load(*copy, part, stop); });
  });
  return is_posted ? std::move(announced.part) : nullptr;
}

}  // namespace cordwood::remote_log
