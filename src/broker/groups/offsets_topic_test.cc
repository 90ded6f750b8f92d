#include "broker/groups/offsets_topic.h"

#include <gtest/gtest.h>

namespace cordwood::broker::groups::offsets_topic_test {
namespace {

// A stored group must stay in its partition, even if its id is not valid UTF-8.
TEST(OffsetsTopic, MalformedGroupIdsKeepTheirPartition) {
  constexpr std::int32_t kUnlimited = INT32_MAX;
  EXPECT_EQ(partition_of("g\xc3", kUnlimited).value, 'g' * 31 + 0xfffd);
  EXPECT_EQ(partition_of("\xe2\x82", kUnlimited).value, 0xfffd * 31 + 0x82);
  EXPECT_EQ(partition_of("\x80g", kUnlimited).value, 0x80 * 31 + 'g');
  EXPECT_EQ(partition_of("\xc3g", kUnlimited).value, (0x03 << 6) | ('g' & 0x3f));
}

}  // namespace
}  // namespace cordwood::broker::groups::offsets_topic_test
