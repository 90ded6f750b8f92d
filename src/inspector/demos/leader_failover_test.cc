// The steps of the failover demo: each replica's records, epochs and high watermark, and the producers' responses.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "inspector/demos/demos.h"

namespace cordwood::inspector::leader_failover_test {
namespace {

using testing::Each;
using testing::ElementsAre;
using testing::HasSubstr;

const api::DemoStep& step_of(std::string_view title) {
  static const Result<api::Demo> kDemo = Demos().run("leader_failover");
  if (!kDemo) throw std::runtime_error(kDemo.error().message());
  const auto found = std::ranges::find(kDemo->steps, title, &api::DemoStep::title);
  if (found == kDemo->steps.end()) throw std::runtime_error(fmt::format("there is no step {:?}", title));
  return *found;
}

// One line for each broker, such as "anna/0 | bert/0": the values with their epochs, and a bar at the high watermark.
std::vector<std::string> logs_of(std::string_view title) {
  std::vector<std::string> lines;
  for (const api::DemoLog& log : step_of(title).logs) {
    std::vector<std::string> words;
    for (const api::DemoSegment& segment : log.segments) {
      for (const api::DemoBatch& batch : segment.batches) {
        if (batch.base == log.high_watermark) words.emplace_back("|");
        words.push_back(fmt::format("{}/{}", batch.records.at(0).value.value_or(""), batch.leader_epoch));
      }
    }
    if (log.high_watermark == log.log_end) words.emplace_back("|");
    lines.push_back(fmt::format("{}", fmt::join(words, " ")));
  }
  return lines;
}

std::vector<std::string> roles_of(std::string_view title) {
  std::vector<std::string> roles;
  for (const api::DemoLog& log : step_of(title).logs) {
    roles.push_back(log.replica ? fmt::format("{}: {}", log.replica->broker, log.replica->says) : "no replica");
  }
  return roles;
}

std::string fact_of(std::string_view title, std::string_view name) {
  const std::vector<api::Fact>& facts = step_of(title).facts;
  const auto found = std::ranges::find(facts, name, &api::Fact::name);
  return found == facts.end() ? "no such fact" : found->value;
}

TEST(FailoverDemo, AWriteIsAcknowledgedOnceAllReplicasHaveIt) {
  EXPECT_THAT(roles_of("Three replicas in sync"),
              ElementsAre("1: leader in epoch 0", "2: follower in epoch 0", "3: follower in epoch 0"));
  EXPECT_THAT(logs_of("An acks=all write waits"), ElementsAre("anna/0 | bert/0", "anna/0 |", "anna/0 |"));
  EXPECT_EQ(fact_of("An acks=all write waits", "bert (acks=all)"), "waiting");
  EXPECT_THAT(logs_of("The high watermark advances"), Each("anna/0 bert/0 |"));
  EXPECT_EQ(fact_of("The high watermark advances", "bert (acks=all)"), "acknowledged at offset 1");
}

TEST(FailoverDemo, TheIsolatedLeaderAcknowledgesOnlyTheWriteWithAcksOne) {
  const std::string_view stuck = "The high watermark is stuck";
  EXPECT_THAT(logs_of(stuck), ElementsAre("anna/0 bert/0 | cleo/0 dora/0", "anna/0 bert/0 |", "anna/0 bert/0 |"));
  EXPECT_EQ(fact_of(stuck, "cleo (acks=1)"), "acknowledged at offset 2");
  EXPECT_EQ(fact_of(stuck, "dora (acks=all)"), "waiting");
  EXPECT_EQ(fact_of(stuck, "a consumer gets"), "anna, bert");
  EXPECT_EQ(fact_of(stuck, "in-sync replicas"), "1, 2, 3");
}

TEST(FailoverDemo, TheNewLeaderReusesTheOffsets) {
  EXPECT_THAT(roles_of("A new leader"), ElementsAre("1: leader in epoch 0, cut off, not in the ISR",
                                                    "2: leader in epoch 1", "3: follower in epoch 1"));
  EXPECT_THAT(logs_of("The logs diverge"), ElementsAre("anna/0 bert/0 | cleo/0 dora/0", "anna/0 bert/0 emil/1 finn/1 |",
                                                       "anna/0 bert/0 emil/1 finn/1 |"));
  EXPECT_THAT(step_of("The logs diverge").says, HasSubstr("get offsets 2 to 3"));
  EXPECT_EQ(fact_of("The logs diverge", "dora (acks=all)"), "waiting");
}

TEST(FailoverDemo, TheOldLeaderTruncatesAndCatchesUp) {
  EXPECT_EQ(roles_of("The old leader steps down").at(0), "1: follower in epoch 1, not in the ISR");
  EXPECT_EQ(fact_of("The old leader steps down", "dora (acks=all)"), "NOT_LEADER_OR_FOLLOWER");
  EXPECT_EQ(logs_of("A diverging epoch").at(0), "anna/0 bert/0 | cleo/0 dora/0");
  EXPECT_EQ(fact_of("A diverging epoch", "Fetch request"), "offset 4, last fetched epoch 0");
  EXPECT_EQ(fact_of("A diverging epoch", "DivergingEpoch"), "epoch 0, end offset 2");
  EXPECT_EQ(logs_of("Truncation").at(0), "anna/0 bert/0 |");
  EXPECT_THAT(logs_of("Back in sync"), Each("anna/0 bert/0 emil/1 finn/1 |"));
  EXPECT_EQ(fact_of("Back in sync", "in-sync replicas"), "1, 2, 3");
  EXPECT_EQ(fact_of("Back in sync", "leader"), "broker 2");
}

TEST(FailoverDemo, OnlyTheWriteWithAcksOneIsLost) {
  EXPECT_THAT(logs_of("What was lost"), Each("anna/0 bert/0 emil/1 finn/1 dora/1 |"));
  EXPECT_EQ(fact_of("What was lost", "a consumer gets"), "anna, bert, emil, finn, dora");
  EXPECT_EQ(fact_of("What was lost", "acknowledged and lost"), "cleo (acks=1)");
}

}  // namespace
}  // namespace cordwood::inspector::leader_failover_test
