#include "inspector/reading/backward_walk.h"

#include <algorithm>
#include <cstddef>
#include <ranges>
#include <utility>
#include <vector>

namespace cordwood::inspector {
namespace {

constexpr std::int64_t kWindowTargetBytes = 1 * MiB;
constexpr std::int64_t kMaxWindowBytes = 2 * MiB;
// For a window whose density is a guess. Abandoning it should cost little.
constexpr std::int64_t kMaxProbeWindowBytes = 128 * KiB;
constexpr double kMaxWindowGrowth = 4;
constexpr double kMaxWindowSpan = 1e18;

// Copies of the batches in a range of offsets.
struct BatchWindow {
  std::vector<std::pair<ReadBatch, ByteVector>> batches;
  std::int64_t bytes = 0;
  BatchWalk walk;  // ends before the range does if the batches are too large
};

Result<BatchWindow> read_batch_window(PartitionReader& reader, Offset from, Offset end, std::int64_t max_bytes) {
  BatchWindow window{.walk = {.next = from}};
  bool is_full = false;
  const BatchVisitor keep = [&](const ReadBatch& batch) {
    is_full = window.bytes >= max_bytes;
    if (is_full) return record::Walk::stop;
    window.batches.emplace_back(batch, to_vector(batch.bytes));
    window.bytes += std::ssize(batch.bytes);
    return record::Walk::go_on;
  };
  do {
    BatchWalk walk = TRY(reader.read(window.walk.next, end, keep));
    window.walk.next = walk.next;
    window.walk.scanned += walk.scanned;
    if (window.walk.problem.empty()) window.walk.problem = std::move(walk.problem);
  } while (window.walk.next < end && !is_full);
  return window;
}

}  // namespace

Offset BackwardWalk::window_start(Offset from, Offset end) const {
  const Offset start = end - std::min(end - from, OffsetDelta{span_});
  if (!overflow_ || *overflow_ >= end) return start;
  return std::max(start, *overflow_ + OffsetDelta{(end - *overflow_).value / 2});
}

Result<BatchWalk> BackwardWalk::read(PartitionReader& reader, Offset from, Offset end, const BatchVisitor& visit) {
  // A window stays in one tier, so that the local records do not depend on remote storage.
  if (const Offset local_start = reader.bounds().local_start; local_start < end) from = std::max(from, local_start);
  const Offset start = window_start(from, end);
  BatchWindow window =
      TRY(read_batch_window(reader, start, end, knows_density_ ? kMaxWindowBytes : kMaxProbeWindowBytes));
  if (window.walk.next < end) {
    overflow_ = window.walk.next;
    knows_density_ = false;
    return BatchWalk{.next = end, .scanned = window.walk.scanned};
  }
  knows_density_ = !window.batches.empty();
  if (knows_density_) overflow_.reset();

  BatchWalk walk = std::move(window.walk);
  walk.next = start;
  for (auto& [batch, bytes] : std::views::reverse(window.batches)) {
    batch.bytes = bytes;
    if (visit(batch) == record::Walk::stop) {
      walk.next = batch.last_offset < end ? next(batch.last_offset) : end;
      span_ = (end - start).value;  // this window was more than enough
      return walk;
    }
    if (batch.header) walk.next = std::clamp(batch.header->base_offset, from, walk.next);
  }
  const double growth = static_cast<double>(kWindowTargetBytes) / static_cast<double>(window.bytes + 1);
  const double span = static_cast<double>((end - walk.next).value) * std::min(growth, kMaxWindowGrowth);
  span_ = static_cast<std::int64_t>(std::clamp(span, 1.0, kMaxWindowSpan));
  return walk;
}

}  // namespace cordwood::inspector
