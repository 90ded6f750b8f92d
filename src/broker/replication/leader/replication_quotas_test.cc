#include "broker/replication/leader/replication_quotas.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace cordwood::broker::replication_quotas_test {
namespace {

using metadata::ResourceType;

// The broker has the default id, 1.
class ReplicationQuotasTest : public testing::Test {
 protected:
  void set_rate(const std::string& broker, const std::string& rate) {
    image_.configs[{ResourceType::broker, broker}]["leader.replication.throttled.rate"] = rate;
    quotas_.on_image(image_);
  }
  void set_replicas(const std::string& replicas) {
    image_.configs[{ResourceType::topic, "t"}]["leader.replication.throttled.replicas"] = replicas;
    quotas_.on_image(image_);
  }

  ManualClock clock_;
  metadata::Image image_;
  ReplicationQuotas quotas_{Config(), clock_};
  const TopicPartition partition_{"t", PartitionId{3}};
};

TEST_F(ReplicationQuotasTest, ListsOfReplicas) {
  set_rate("1", "1000");
  const std::vector<std::pair<std::string, bool>> rows = {
      {"*", true}, {" * ", true},  {"3:1", true},  {"0:2, 3:1 ,4:1", true},
      {"", false}, {"3:2", false}, {"1:3", false}, {"3:,:1,3,x", false}};
  for (const auto& [replicas, is_throttled] : rows) {
    set_replicas(replicas);
    EXPECT_EQ(quotas_.leader().is_throttled(partition_), is_throttled) << replicas;
    EXPECT_FALSE(quotas_.leader().is_throttled({"other", PartitionId{3}}));
    EXPECT_FALSE(quotas_.follower().is_throttled(partition_));
  }
}

TEST_F(ReplicationQuotasTest, TheBrokersOwnRateComesFirstAndRemovingAllRatesEndsTheThrottle) {
  set_replicas("*");
  set_rate("2", "1");
  EXPECT_FALSE(quotas_.leader().is_throttled(partition_));
  set_rate("", "1000");
  quotas_.leader().record({2000});
  EXPECT_TRUE(quotas_.leader().is_exceeded());
  set_rate("1", "5000");
  EXPECT_FALSE(quotas_.leader().is_exceeded());
  quotas_.on_image({});
  EXPECT_FALSE(quotas_.leader().is_throttled(partition_));
}

TEST_F(ReplicationQuotasTest, ASenderThatObeysGetsTheRate) {
  set_replicas("*");
  set_rate("1", "10000");
  std::int64_t sent = 0;
  for (int tenth = 0; tenth < 1000; ++tenth) {
    while (!quotas_.leader().is_exceeded()) {
      quotas_.leader().record({500});
      sent += 500;
    }
    clock_.advance({100});
  }
  EXPECT_NEAR(static_cast<double>(sent), 1'000'000, 100'000);
}

}  // namespace
}  // namespace cordwood::broker::replication_quotas_test
