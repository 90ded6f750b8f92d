// The steps of the demo in which a byte flips: each replica's records and role, and what the repair did.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "inspector/demos/demos.h"

namespace cordwood::inspector::self_healing_test {
namespace {

using testing::Each;
using testing::ElementsAre;
using testing::HasSubstr;

constexpr std::string_view kState = "state of broker 1's replica";

const api::DemoStep& step_of(std::string_view title) {
  static const Result<api::Demo> kDemo = Demos().run("self_healing");
  if (!kDemo) throw std::runtime_error(kDemo.error().message());
  const auto found = std::ranges::find(kDemo->steps, title, &api::DemoStep::title);
  if (found == kDemo->steps.end()) throw std::runtime_error(fmt::format("there is no step {:?}", title));
  return *found;
}

// One line for each broker, such as "[anna burt!][cleo]": the segments, with a mark after each corrupt batch.
std::vector<std::string> logs_of(std::string_view title) {
  std::vector<std::string> lines;
  for (const api::DemoLog& log : step_of(title).logs) {
    std::string& line = lines.emplace_back();
    for (const api::DemoSegment& segment : log.segments) {
      line += '[';
      for (const api::DemoBatch& batch : segment.batches) {
        if (batch.position > 0) line += ' ';
        line += batch.records.at(0).value.value_or("") + (batch.corrupt ? "!" : "");
      }
      line += ']';
    }
  }
  return lines;
}

std::string fact_of(std::string_view title, std::string_view name) {
  const std::vector<api::Fact>& facts = step_of(title).facts;
  const auto found = std::ranges::find(facts, name, &api::Fact::name);
  return found == facts.end() ? "no such fact" : found->value;
}

TEST(SelfHealingDemo, TheFlipGoesUnnoticedAtFirst) {
  EXPECT_THAT(logs_of("Three copies"), Each("[anna bert cleo][dora]"));
  EXPECT_THAT(logs_of("A byte flips"),
              ElementsAre("[anna burt! cleo][dora]", "[anna bert cleo][dora]", "[anna bert cleo][dora]"));
  EXPECT_EQ(fact_of("A byte flips", kState), "intact");
  EXPECT_EQ(fact_of("A byte flips", "leader"), "broker 1");
}

TEST(SelfHealingDemo, TheCorruptReplicaIsClosedAndAnotherServes) {
  EXPECT_THAT(fact_of("The scrubber finds it", "finding"), HasSubstr("00000000000000000000.log"));
  EXPECT_EQ(fact_of("The scrubber finds it", kState), "repairing");
  EXPECT_EQ(step_of("Another replica leads").logs.at(0).replica.value().says, "closed for repair, not in the ISR");
  EXPECT_EQ(fact_of("Another replica leads", "leader"), "broker 2");
  EXPECT_EQ(logs_of("Clients carry on").at(0), "[anna burt! cleo][dora]");
  EXPECT_EQ(fact_of("Clients carry on", "a consumer gets"), "anna, bert, cleo, dora, emil");
}

TEST(SelfHealingDemo, OneBatchIsCopiedAndTheReplicaRejoins) {
  EXPECT_EQ(fact_of("The batch is copied", "repair"), "copied offsets 1 to 1 from broker 2");
  EXPECT_EQ(logs_of("The batch is copied").at(0), "[anna bert cleo][dora]");
  EXPECT_THAT(logs_of("Healed"), Each("[anna bert cleo][dora emil]"));
  EXPECT_EQ(fact_of("Healed", "in-sync replicas"), "1, 2, 3");
  EXPECT_EQ(fact_of("Healed", "repaired segment"), "identical to the leader's");
}

}  // namespace
}  // namespace cordwood::inspector::self_healing_test
