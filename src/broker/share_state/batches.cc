#include "broker/share_state/batches.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <tuple>

namespace cordwood::broker::share_state {
namespace {

constexpr Offset kLowestBatchOffset{std::numeric_limits<std::int64_t>::min()};
constexpr Offset kHighestBatchOffset{std::numeric_limits<std::int64_t>::max()};

auto rank_of_batch(const StateBatch& batch) {
  return std::tuple(batch.delivery_count, batch.state);
}

void drop_batches_below(std::span<const StateBatch>& batches, Offset offset) {
  while (!batches.empty() && batches.front().last_offset < offset) batches = batches.subspan(1);
}

// `batch` must begin after the last of `batches`.
void append_or_extend(std::vector<StateBatch>& batches, const StateBatch& batch) {
  const bool continues = !batches.empty() && next(batches.back().last_offset) == batch.first_offset &&
                         rank_of_batch(batches.back()) == rank_of_batch(batch);
  if (continues) {
    batches.back().last_offset = batch.last_offset;
  } else {
    batches.push_back(batch);
  }
}

// Returns the range from `from` on, or from the next covered offset, in which neither list has a boundary.
StateBatch next_uniform_range(std::span<const StateBatch> left, std::span<const StateBatch> right, Offset from) {
  const auto begin_of = [from](const StateBatch& batch) { return std::max(batch.first_offset, from); };
  if (left.empty() || (!right.empty() && begin_of(right.front()) < begin_of(left.front()))) std::swap(left, right);
  StateBatch range = left.front();
  range.first_offset = begin_of(range);
  if (right.empty()) return range;
  const StateBatch& other = right.front();
  if (other.first_offset > range.first_offset) {
    range.last_offset = std::min(range.last_offset, Offset{other.first_offset.value - 1});
    return range;
  }
  const StateBatch& winner = rank_of_batch(other) > rank_of_batch(range) ? other : range;
  return {range.first_offset, std::min(range.last_offset, other.last_offset), winner.state, winner.delivery_count};
}

}  // namespace

std::vector<StateBatch> merge_batches(std::span<const StateBatch> left, std::span<const StateBatch> right,
                                      Offset start_offset) {
  std::vector<StateBatch> merged;
  Offset from = start_offset == kUninitializedOffset ? kLowestBatchOffset : start_offset;
  while (true) {
    drop_batches_below(left, from);
    drop_batches_below(right, from);
    if (left.empty() && right.empty()) return merged;
    if (merged.empty()) merged.reserve(left.size() + right.size());
    const StateBatch range = next_uniform_range(left, right, from);
    append_or_extend(merged, range);
    if (range.last_offset == kHighestBatchOffset) return merged;
    from = next(range.last_offset);
  }
}

// NOLINTNEXTLINE(misc-no-recursion): the depth is logarithmic.
std::vector<StateBatch> canonical_batches(std::span<const StateBatch> batches, Offset start_offset) {
  const auto is_inverted = [](const StateBatch& batch) { return batch.last_offset < batch.first_offset; };
  const auto is_out_of_order = [](const StateBatch& a, const StateBatch& b) { return b.first_offset <= a.last_offset; };
  if (std::ranges::none_of(batches, is_inverted) &&
      std::ranges::adjacent_find(batches, is_out_of_order) == batches.end()) {
    return merge_batches(batches, {}, start_offset);
  }
  if (batches.size() == 1) return {};
  const std::size_t half = batches.size() / 2;
  return merge_batches(canonical_batches(batches.first(half), start_offset),
                       canonical_batches(batches.subspan(half), start_offset), start_offset);
}

}  // namespace cordwood::broker::share_state
