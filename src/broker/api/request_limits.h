// Limits on the cost of one request. served_apis.inc gives each API its RequestLimits; docs/reference/limits.md
// explains them.
//
// Entries and text bytes are defined by protocol::RequestSize.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/types.h"
#include "protocol/request_scan.h"

namespace cordwood::broker {

inline constexpr std::int64_t kMaxRequestTextBytes = 32 * MiB;
// A request with more text is handled by the request worker.
inline constexpr std::int64_t kMaxLoopTextBytes = 1 * MiB;
// Applies to every response whose size depends on stored data, except Fetch, which has fetch.max.bytes.
inline constexpr std::int64_t kMaxResponseBytes = 100 * MiB;

// The memory that a request needs while it is handled is a multiple of its size. With a small memory budget, the limits
// on its text, its response and its entries (from kMinDividedEntries) are therefore divided by this.
constexpr std::int64_t limit_divisor_for(ByteCount budget) {
  return budget.value >= 512 * MiB ? 1 : budget.value >= 256 * MiB ? 8 : 32;
}
inline constexpr std::int64_t kMinDividedEntries = 100'000;

// A Metadata response with more partitions is built by the request worker.
inline constexpr std::size_t kMaxLoopMetadataPartitions = 10'000;
// One Metadata request creates at most this many topics. Clients repeat the request until their topics exist.
inline constexpr std::size_t kMaxAutoCreatedTopics = 1'000;

// A Produce request that decompresses or recompresses more continues on the request worker.
inline constexpr std::int64_t kMaxLoopCodecBytes = 16 * MiB;
// Limits one batch. Once the batches of a request add up to this much, its other compressed batches are rejected.
inline constexpr std::int64_t kMaxDecompressedBytes = 256 * MiB;
// Limits the uncompressed size of a batch that must be recompressed, unless max.message.bytes is larger.
inline constexpr std::int64_t kMaxRecompressedBytes = 64 * MiB;
// A batch that decompresses to more is validated as a stream.
inline constexpr std::int64_t kMaxWholeBatchBytes = 4 * MiB;
// Each event loop keeps buffers for such batches, so many loops with a small memory budget have a lower limit.
constexpr ByteCount max_whole_batch_on_loop(ByteCount memory_budget, int loops) {
  return {std::clamp<std::int64_t>(memory_budget.value / 32 / loops, 256 * KiB, kMaxWholeBatchBytes)};
}
// A Produce response lists at most this many invalid records.
inline constexpr std::size_t kMaxRecordErrors = 10'000;

// There is no default, so an API cannot be served without stating its limits.
struct RequestLimits {
  static constexpr std::int64_t kNeverOnLoop = -1;
  static constexpr std::int64_t kAlwaysOnLoop = INT64_MAX;

  constexpr RequestLimits(std::int64_t entries, std::int64_t loop_entries)
      : max_entries(entries), max_loop_entries(loop_entries) {}

  protocol::RequestSize max_size() const { return {max_entries, kMaxRequestTextBytes}; }
  bool runs_on_loop(const protocol::RequestSize& size) const {
    return max_loop_entries == kAlwaysOnLoop || !size.exceeds({max_loop_entries, kMaxLoopTextBytes});
  }

  std::int64_t max_entries;       // a larger request is rejected
  std::int64_t max_loop_entries;  // a larger request is handled by the request worker
};

}  // namespace cordwood::broker
