#include "broker/role/topic_creator.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <future>
#include <string>
#include <vector>

#include "broker/broker_testing.h"

namespace cordwood::broker::topic_creator_test {
namespace {

using protocol::ErrorCode;

TEST(TopicCreator, EveryCallerLearnsOfOneCreation) {
  TestBroker broker;
  std::promise<void> release;
  broker->controller().run_between_changes([released = release.get_future().share()](const auto&) { released.wait(); });
  std::vector<ErrorCode> results;
  const auto note = [&](ErrorCode error) { results.push_back(error); };
  broker->topic_creator().create("t", note);
  broker->topic_creator().create("t", note);
  release.set_value();
  broker->controller().wait_until_idle();
  broker->topic_creator().create("t", note);
  broker->controller().wait_until_idle();
  EXPECT_EQ(results, std::vector(3, ErrorCode::NONE));
}

TEST(TopicCreator, WarnsAboutEachTopicOnceInAnInterval) {
  Config config = TestBroker::test_config();
  config.offsets_topic_replication_factor = 3;
  config.transaction_state_log_replication_factor = 3;
  TestBroker broker(config);
  const auto create = [&](const std::string& name) {
    broker->topic_creator().create(name,
                                   [](ErrorCode error) { EXPECT_EQ(error, ErrorCode::INVALID_REPLICATION_FACTOR); });
    broker->controller().wait_until_idle();
  };
  const auto count = [&](const std::string& text) {
    return std::ranges::count_if(broker.logger().lines(), [&](const std::string& line) { return line.contains(text); });
  };
  for (const char* name : {"__consumer_offsets", "__consumer_offsets", "__transaction_state"}) create(name);
  EXPECT_EQ(count("Set offsets.topic.replication.factor=1"), 1);
  EXPECT_EQ(count("Set transaction.state.log.replication.factor=1"), 1);
  broker.advance({10'000});
  create("__consumer_offsets");
  EXPECT_EQ(count("Set offsets.topic.replication.factor=1"), 2);
}

TEST(SingleNodeRole, NeverOverlapsBatches) {
  TestBroker broker;
  broker.create_topic("t");
  EXPECT_FALSE(broker->cluster_role().may_overlap_batches({"t", PartitionId{0}}));
}

}  // namespace
}  // namespace cordwood::broker::topic_creator_test
