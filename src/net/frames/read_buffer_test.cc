#include "net/frames/read_buffer.h"

#include <gtest/gtest.h>

#include <memory>
#include <vector>

namespace cordwood::net::read_buffer_test {
namespace {

constexpr std::int64_t kBlockBytes = 64 * KiB;
constexpr std::int64_t kBudgetBlocks = 256;

class ReadBufferTest : public testing::Test {
 public:
  // Returns how many further blocks were lent, up to `max_count`.
  std::int64_t borrow_blocks(std::int64_t max_count) {
    for (std::int64_t count = 0; count < max_count; ++count) {
      const MutableBytesView block = buffer.prepare();
      buffer.commit(block.size());
      if (!frames.emplace_back(buffer.borrow(block))) return count;
    }
    return max_count;
  }

  std::shared_ptr<ByteBudget> budget = std::make_shared<ByteBudget>(ByteCount{kBudgetBlocks * kBlockBytes});
  ReadBuffer buffer{kBlockBytes, budget};
  std::vector<std::unique_ptr<protocol::Frame>> frames;
};

TEST_F(ReadBufferTest, LendsBlocksUntilTheBudgetIsUsedUp) {
  EXPECT_EQ(borrow_blocks(2 * kBudgetBlocks), kBudgetBlocks);
  frames.front().reset();
  EXPECT_EQ(borrow_blocks(2), 1);
}

TEST_F(ReadBufferTest, SoonNoticesThatOthersHaveUsedUpTheBudget) {
  ASSERT_EQ(borrow_blocks(1), 1);
  budget->take(budget->available());
  EXPECT_LE(borrow_blocks(kBudgetBlocks), kBudgetBlocks / 64);
}

}  // namespace
}  // namespace cordwood::net::read_buffer_test
