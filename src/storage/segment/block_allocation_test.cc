#include "storage/segment/block_allocation.h"

#include <gtest/gtest.h>

#include <vector>

namespace cordwood::storage::segment_parts::block_allocation_test {
namespace {

// Where the steps end, in KiB, while a file grows to `final_size` in appends of `added` bytes.
std::vector<std::int64_t> step_ends(ByteCount added, ByteCount final_size) {
  std::vector<std::int64_t> ends;
  for (ByteCount size; size + added <= final_size; size += added) {
    if (const auto end = next_allocation_end(size, added)) ends.push_back(end->value / KiB);
  }
  return ends;
}

TEST(BlockAllocation, LargeAppendsStartEarlyAndTakeEachStepOnce) {
  EXPECT_TRUE(step_ends({16'000}, {64 * KiB}).empty());
  EXPECT_EQ(step_ends({16'000}, {1200 * KiB}), (std::vector<std::int64_t>{512, 1024, 1536}));
  EXPECT_EQ(step_ends({16 * KiB}, {1200 * KiB}), (std::vector<std::int64_t>{512, 1024, 1536}));
}

TEST(BlockAllocation, SmallAppendsStartAtTwoMebibytes) {
  EXPECT_EQ(step_ends({200}, {2600 * KiB}), (std::vector<std::int64_t>{2560, 3072}));
}

TEST(BlockAllocation, CoversEveryWriteWithBoundedUnusedSpace) {
  for (const std::int64_t added : {8192, 16'365, 270'000, 20'000'000}) {
    FilePosition allocated;
    for (std::int64_t size = added; size < 200 * MiB; size += added) {
      allocated = next_allocation_end({size - added}, {added}).value_or(allocated);
      if (size < kMinSizeToAllocateAhead.value) continue;
      ASSERT_GE(allocated.value, size) << added;
      ASSERT_LE(allocated.value - size, std::clamp<std::int64_t>(size / 8, 512 * KiB, 8 * MiB)) << added;
    }
  }
}

}  // namespace
}  // namespace cordwood::storage::segment_parts::block_allocation_test
