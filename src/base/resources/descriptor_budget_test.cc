#include "base/resources/descriptor_budget.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace cordwood::descriptor_budget_test {
namespace {

TEST(DescriptorBudget, TheSharesLeaveAReserveWithinTheLimit) {
  constexpr std::int64_t kFixed = 8;
  for (const std::int64_t limit : {512, 1024, 4096, 65'536, 1'048'576, INT32_MAX}) {
    for (const int brokers : {1, 3, 5}) {
      SCOPED_TRACE(testing::Message() << limit << " descriptors, " << brokers << " brokers");
      const DescriptorBudget budget({.descriptors = limit}, brokers);
      const auto segments = static_cast<std::int64_t>(budget.segment_files());
      const auto http = static_cast<std::int64_t>(budget.http_connections() + budget.http_probes());
      EXPECT_LT(segments, limit / 2);
      EXPECT_LE(segments + (http + budget.connections(kFixed) + kFixed) * brokers, limit - 64);
    }
  }
}

TEST(DescriptorBudget, AClusterTakesItsNeedsFirstAndNamesASufficientLimit) {
  constexpr int kBrokers = 7;
  constexpr DescriptorBudget::ClusterNeeds kNeeds{.descriptors = 430, .peer_connections = 24};
  const auto budget_with = [&](std::int64_t limit) {
    return DescriptorBudget({.descriptors = limit}, kBrokers).with_cluster_needs(kNeeds);
  };
  EXPECT_FALSE(budget_with(256).is_sufficient());
  EXPECT_GT(budget_with(256).connections(0), kNeeds.peer_connections);
  const DescriptorBudget budget = budget_with(budget_with(256).sufficient_limit());
  EXPECT_TRUE(budget.is_sufficient());
  EXPECT_FALSE(budget_with(budget.limit() / 2).is_sufficient());
  const auto http = static_cast<std::int64_t>(budget.http_connections() + budget.http_probes());
  const auto segments = static_cast<std::int64_t>(budget.segment_files());
  EXPECT_LE(kNeeds.descriptors + segments + (http + budget.connections(0)) * kBrokers, budget.limit() - 64);
}

TEST(DescriptorBudget, HasTheSharesOfTheManual) {
  const DescriptorBudget budget({.descriptors = 1024});
  EXPECT_EQ(budget.segment_files(), 448U);
  EXPECT_EQ(budget.http_connections() + budget.http_probes(), 80U);
  EXPECT_EQ(budget.connections(0), 304);
}

TEST(DescriptorBudget, ConnectionsGetWhatTheLimitOnMappingsTakesFromSegments) {
  const DescriptorBudget budget({.descriptors = 100'000, .mappings = 8000});
  EXPECT_EQ(budget.segment_files(), 3000U);
  EXPECT_GT(budget.connections(0), 90'000);
}

}  // namespace
}  // namespace cordwood::descriptor_budget_test
