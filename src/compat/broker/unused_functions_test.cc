#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "broker/broker_testing.h"
#include "broker/configs/topic_configs.h"
#include "broker/security/quotas/ip_rates.h"
#include "broker/security/quotas/quota_names.h"
#include "compat/broker/scratch_pool.h"

namespace cordwood::broker::unused_functions_test {
namespace {

TEST(ParkedFetches, AreTheDelayedOperations) {
  TestBroker broker;
  EXPECT_EQ(&broker->parked_fetches(), &broker->delayed_operations());
}

TEST(IpConnectionRates, ResolvesTheHostNamesOfAnImage) {
  const auto resolve = [](const std::string&) { return std::optional<std::string>("127.0.0.2"); };
  metadata::Image image;
  EXPECT_EQ(ip_connection_rates(image, resolve), IpConnectionRates());
  image.quotas[{.parts = {{std::string(kIpEntity), "host"}}}][std::string(kConnectionRateKey)] = 7;
  EXPECT_EQ(ip_connection_rates(image, resolve).by_address.at("127.0.0.2"), 7);
}

TEST(IsTopicListConfig, KnowsLists) {
  EXPECT_TRUE(configs::is_topic_list_config("cleanup.policy"));
  EXPECT_FALSE(configs::is_topic_list_config("retention.ms"));
  EXPECT_FALSE(configs::is_topic_list_config("nope"));
}

TEST(ScratchPool, AnOwnerFindsWhatItLeft) {
  ScratchPool<std::vector<int>> pool;
  int owner = 0;
  const int* kept = nullptr;
  {
    auto first = pool.take(&owner);
    first->assign(100, 7);
    kept = first->data();
    // Taken twice at a time there are two.
    auto second = pool.take(&owner);
    EXPECT_TRUE(second->empty());
  }
  // Both were kept, and are given out again before a new one is made.
  const auto again = pool.take(&owner);
  const auto other = pool.take(&owner);
  const auto another = pool.take(&owner);
  EXPECT_TRUE((again->data() == kept) != (other->data() == kept));
  EXPECT_TRUE(another->empty());
}

}  // namespace
}  // namespace cordwood::broker::unused_functions_test
