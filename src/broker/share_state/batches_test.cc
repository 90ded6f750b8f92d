#include "broker/share_state/batches.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <limits>
#include <map>
#include <utility>

#include "base/random.h"

namespace cordwood::broker::share_state::batches_test {
namespace {

using Batches = std::vector<StateBatch>;

// Some overlap, and some end before they begin.
Batches random_batches(Random& random) {
  Batches batches(random.below(7));
  for (StateBatch& batch : batches) {
    batch.first_offset = Offset{static_cast<std::int64_t>(random.below(30)) - 3};
    batch.last_offset = Offset{batch.first_offset.value + static_cast<std::int64_t>(random.below(10)) - 1};
    batch.state = static_cast<DeliveryState>(random.below(5));
    batch.delivery_count = static_cast<std::int16_t>(random.below(3));
  }
  return batches;
}

// Decides each offset by itself.
Batches model(const Batches& batches, Offset start) {
  std::map<Offset, std::pair<std::int16_t, DeliveryState>> offsets;
  for (const StateBatch& batch : batches) {
    for (Offset offset = batch.first_offset; offset <= batch.last_offset; offset = next(offset)) {
      if (start != kUninitializedOffset && offset < start) continue;
      offsets[offset] = std::max(offsets[offset], std::pair(batch.delivery_count, batch.state));
    }
  }
  Batches result;
  for (const auto& [offset, rank] : offsets) {
    if (!result.empty() && next(result.back().last_offset) == offset &&
        std::pair(result.back().delivery_count, result.back().state) == rank) {
      result.back().last_offset = offset;
    } else {
      result.push_back({offset, offset, rank.second, rank.first});
    }
  }
  return result;
}

TEST(ShareStateBatches, AgreeWithAModelOfSingleOffsets) {
  for (std::uint64_t seed = 0; seed < 1000; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    SeededRandom random(seed);
    const Batches first = random_batches(random);
    Batches all = random_batches(random);
    const Offset start{static_cast<std::int64_t>(random.below(12)) - 2};
    const Batches left = canonical_batches(first, kUninitializedOffset);
    const Batches right = canonical_batches(all, kUninitializedOffset);
    all.insert(all.end(), first.begin(), first.end());
    const Batches expected = model(all, start);
    ASSERT_EQ(canonical_batches(all, start), expected);
    ASSERT_EQ(merge_batches(left, right, start), expected);
    ASSERT_EQ(merge_batches(right, left, start), expected);
    ASSERT_EQ(merge_batches(expected, left, start), expected);
  }
}

TEST(ShareStateBatches, TheExtremeOffsetsDoNotOverflow) {
  constexpr Offset kMin{std::numeric_limits<std::int64_t>::min()};
  constexpr Offset kMax{std::numeric_limits<std::int64_t>::max()};
  const Batches given{{kMax, kMax, DeliveryState::archived}, {kMin, kMax}, {kMin, kMin, DeliveryState::archived}};
  EXPECT_EQ(canonical_batches(given, kUninitializedOffset),
            (Batches{given[2], {next(kMin), Offset{kMax.value - 1}}, given[0]}));
}

}  // namespace
}  // namespace cordwood::broker::share_state::batches_test
