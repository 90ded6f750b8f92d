#include "broker/pipeline/faults/fault_rules.h"

#include <gtest/gtest.h>

#include <atomic>
#include <thread>
#include <vector>

namespace cordwood::broker::fault_rules_test {
namespace {

constexpr std::int16_t kProduce = 0;
constexpr std::int16_t kFetch = 1;
constexpr std::int16_t kApiVersions = 18;

TEST(FaultRulesTest, ThreadsTogetherGetExactlyTheCount) {
  FaultRules rules;
  const auto rule = rules.add({.count = 3000}).value();
  std::atomic<int> fired = 0;
  std::vector<std::jthread> threads;
  for (int thread = 0; thread < 4; ++thread) {
    threads.emplace_back([&] {
      for (int i = 0; i < 1000; ++i) fired += rule->try_hit().has_value() ? 1 : 0;
    });
  }
  threads.clear();
  EXPECT_EQ(fired, 3000);
  EXPECT_EQ(rule->state().hits, 3000);
  EXPECT_TRUE(rules.active().empty());
}

TEST(FaultRulesTest, LimitsTheActiveRules) {
  FaultRules rules;
  for (std::size_t i = 0; i < FaultRules::kMaxActiveRules; ++i) ASSERT_TRUE(rules.add({}));
  EXPECT_EQ(rules.add({}).error().code, Errc::limit);
  rules.find(7)->remove();
  EXPECT_TRUE(rules.add({}));
}

TEST(FaultRulesTest, ForgetsOnlyTheOldestEndedRules) {
  FaultRules rules;
  ASSERT_TRUE(rules.add({}));
  for (std::size_t i = 0; i < FaultRules::kMaxKeptRules; ++i) rules.add({}).value()->remove();
  EXPECT_EQ(rules.all().size(), FaultRules::kMaxKeptRules);
  EXPECT_NE(rules.find(1), nullptr);
  EXPECT_EQ(rules.find(2), nullptr);
  EXPECT_NE(rules.find(3), nullptr);
}

TEST(FaultRulesTest, MatchesHeaders) {
  struct Case {
    FaultSpec spec;
    std::int16_t api_key;
    const char* client_id;
    bool matches;
  };
  const std::vector<Case> cases = {
      {{}, kProduce, "app", true},
      {{}, kApiVersions, "app", false},
      {{.api_key = kApiVersions}, kApiVersions, "app", true},
      {{.api_key = kFetch}, kProduce, "app", false},
      {{.client_id = "app"}, kProduce, "app2", false},
      {{.client_id = ""}, kProduce, "", true},
      {{.broker = NodeId{1}}, kProduce, "app", true},
      {{.broker = NodeId{2}}, kProduce, "app", false},
      {{.api_key = kFetch}, kFetch, "broker-2-fetcher-0", false},
      {{.client_id = "broker-2-fetcher-0"}, kFetch, "broker-2-fetcher-0", true},
      {{}, kProduce, "broker-12-remote-log-metadata", false},
      {{}, kFetch, "cordwood-inspector", false},
      {{}, kProduce, "broker-test", true},
      {{}, kProduce, "broker-1", true},
  };
  for (std::size_t i = 0; i < cases.size(); ++i) {
    EXPECT_EQ(matches_header(cases[i].spec, NodeId{1}, cases[i].api_key, cases[i].client_id), cases[i].matches) << i;
  }
}

}  // namespace
}  // namespace cordwood::broker::fault_rules_test
