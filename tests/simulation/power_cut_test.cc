// What the randomized simulation has found after power cuts.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster_testing.h"

namespace cordwood::broker::simulation::power_cut_test {
namespace {

TEST(PowerCut, AGapBeforeAnEmptyMetadataSegmentIsFetchedAgain) {
  TestCluster cluster;
  const TopicPartition orders = cluster.create_topic("orders", {{1, 2, 3}});
  cluster.produce(orders, {"a"});
  const Offset beyond_the_end = cluster.image()->next_offset + OffsetDelta{50};
  cluster.machine(1).crash();
  const io::Path segment = fmt::format("/data/{}/{:020}.log", kMetadataPartition, beyond_the_end);
  ASSERT_TRUE(cluster.machine(1).disk().open(segment, io::OpenMode::create_new));

  cluster.start(1);
  cluster.wait_until_in_sync(orders);
  EXPECT_EQ(cluster.journal().count("broker1 WARN Fetching the metadata log from the controller again"), 1U);
  EXPECT_THAT(cluster.fetch(1, orders).values(), testing::ElementsAre("a"));
}

}  // namespace
}  // namespace cordwood::broker::simulation::power_cut_test
