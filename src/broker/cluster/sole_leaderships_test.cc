#include "broker/cluster/sole_leaderships.h"

#include <gtest/gtest.h>

#include <memory>

namespace cordwood::broker::sole_leaderships_test {
namespace {

metadata::Image image_with(std::int32_t partition_epoch, const std::vector<NodeId>& isr,
                           const std::vector<NodeId>& elr = {}) {
  auto topic = std::make_shared<metadata::TopicState>(metadata::TopicState{"t", Uuid{7, 7}, {}});
  metadata::PartitionState state{.replicas = {{1}, {2}}, .isr = isr};
  if (!isr.empty()) state.leader = isr.front();
  state.eligible_leader_replicas = elr;
  state.partition_epoch = partition_epoch;
  topic->partitions[PartitionId{0}] = state;
  metadata::Image image;
  image.topics = {{topic->name, topic}};
  image.topics_by_id = {{topic->id, topic}};
  return image;
}

bool led_alone(const metadata::Image& local, const metadata::Image& first,
               const metadata::Image& later = image_with(9, {})) {
  SoleLeaderships leaderships(NodeId{1});
  leaderships.read_local_copy(local);
  leaderships.confirm(first);
  leaderships.apply(metadata::compare_images(first, later));
  return leaderships.contains(later, {"t", PartitionId{0}});
}

TEST(SoleLeaderships, NeedAnIsrOfOneAndAnEmptyElr) {
  EXPECT_TRUE(led_alone(image_with(1, {{1}}), image_with(3, {})));
  EXPECT_FALSE(led_alone(image_with(1, {{1}, {2}}), image_with(3, {})));
  EXPECT_FALSE(led_alone(image_with(1, {{1}}, {{2}}), image_with(3, {})));
}

TEST(SoleLeaderships, EndIfAnotherReplicaMayHaveCaughtUp) {
  EXPECT_FALSE(led_alone(image_with(1, {{1}}), image_with(4, {})));
  EXPECT_FALSE(led_alone(image_with(1, {{1}}), image_with(3, {{2}})));
  EXPECT_FALSE(led_alone(image_with(1, {{1}}), image_with(3, {}), image_with(5, {{1}, {2}})));
}

}  // namespace
}  // namespace cordwood::broker::sole_leaderships_test
