// ConnectionLimits when descriptors are the limit.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>

#include "net/connection_limits.h"

namespace cordwood::net::descriptor_limit_test {
namespace {

using Limit = ConnectionLimits::Limit;

class DescriptorLimitTest : public testing::Test {
 protected:
  DescriptorLimitTest() {
    limits.reconfigure({.exempt_listener = "BROKER", .claim_descriptors = [this](std::int64_t wanted) {
                          return claimed = std::min<std::int64_t>(wanted, 3);
                        }});
  }

  void fill(const char* listener) {
    while (limits.reached(listener) == Limit::none) ASSERT_TRUE(limits.admit("host", listener));
  }

  ConnectionLimits limits{0, 0};
  std::int64_t claimed = 0;
};

TEST_F(DescriptorLimitTest, ClientsWaitUntilOneLeavesAndReturnsItsDescriptor) {
  fill("CLIENT");
  EXPECT_EQ(limits.count(), 3);
  EXPECT_EQ(limits.reached("CLIENT"), Limit::descriptors);
  limits.leave("host", "CLIENT");
  EXPECT_EQ(claimed, 2);
  EXPECT_EQ(limits.reached("CLIENT"), Limit::none);
}

TEST_F(DescriptorLimitTest, BrokersGetInOnlyWhileAClientCanBeClosed) {
  fill("CLIENT");
  for (int i = 0; i < 3; ++i) {
    ASSERT_EQ(limits.reached("BROKER"), Limit::none);
    ASSERT_TRUE(limits.admit("host", "BROKER"));
    EXPECT_TRUE(limits.is_exceeded_by("BROKER"));
    limits.leave("host", "CLIENT");
    EXPECT_FALSE(limits.is_exceeded_by("BROKER"));
  }
  EXPECT_EQ(limits.reached("BROKER"), Limit::descriptors);
}

}  // namespace
}  // namespace cordwood::net::descriptor_limit_test
