// The steps of the demo of tiered storage: where each offset is, and what a consumer gets.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "inspector/demos/demos.h"

namespace cordwood::inspector::tiered_storage_test {
namespace {

// Such as "log 0, local 3, copied 0-3, lag 1".
std::string tiers_of(const api::DemoStep& step) {
  const api::Tiers& tiers = step.logs.at(0).tiers.value();
  std::string text = fmt::format("log {}, local {}, copied", tiers.log_start, tiers.local_start);
  for (const api::RemoteSpan& span : tiers.remote) {
    if (span.state == api::RemoteTierState::copied) text += fmt::format(" {}-{}", span.base, span.next);
  }
  return fmt::format("{}, lag {}", text, tiers.lag_segments.value());
}

std::string fact_of(const api::DemoStep& step, std::string_view name) {
  const auto found = std::ranges::find(step.facts, name, &api::Fact::name);
  return found == step.facts.end() ? "" : found->value;
}

TEST(TieredStorageDemo, OnlyRemoteRetentionDeletesRecords) {
  const Result<api::Demo> demo = Demos().run("tiered_storage");
  ASSERT_TRUE(demo) << demo.error().message();
  std::vector<std::string> steps;
  for (const api::DemoStep& step : demo->steps) steps.push_back(tiers_of(step));
  ASSERT_THAT(steps, testing::ElementsAre("log 0, local 0, copied, lag 1", "log 0, local 0, copied 0-3, lag 0",
                                          "log 0, local 3, copied 0-3, lag 0", "log 0, local 3, copied 0-3, lag 0",
                                          "log 0, local 3, copied 0-3, lag 1", "log 0, local 6, copied 0-3 3-6, lag 0",
                                          "log 3, local 6, copied 3-6, lag 0"));
  EXPECT_EQ(fact_of(demo->steps[3], "a consumer gets"), "anna, bert, cleo, dora, emil, finn");
  EXPECT_NE(fact_of(demo->steps[3], "reads from the store"), "0");
  EXPECT_NE(fact_of(demo->steps[4], "last error"), "");
  EXPECT_EQ(fact_of(demo->steps[5], "last error"), "");
  EXPECT_EQ(fact_of(demo->steps[5], "a consumer gets"), "anna, bert, cleo, dora, emil, finn, gina");
  EXPECT_EQ(fact_of(demo->steps[6], "a consumer gets"), "dora, emil, finn, gina");
}

}  // namespace
}  // namespace cordwood::inspector::tiered_storage_test
