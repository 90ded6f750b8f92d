#include "broker/groups/streams/topology/configured_topology.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace cordwood::broker::groups::streams::configured_topology_test {
namespace {

// A subtopology without its id.
struct Step {
  std::vector<std::string> sources;
  std::vector<InternalTopic> reads;
  std::vector<std::string> writes;
  std::vector<InternalTopic> changelogs;
  std::vector<StoredTopology::CopartitionGroup> joins;
};

// Returns the error, or else the task count of each subtopology and the status. The cluster has "two", "four" and
// "many", with 2, 4 and 1,000 partitions.
std::string outcome_of(const std::vector<Step>& steps) {
  metadata::Image image;
  for (const auto& [name, count] : std::map<std::string, int>{{"two", 2}, {"four", 4}, {"many", 1'000}}) {
    metadata::TopicState topic{.name = name};
    for (int index = 0; index < count; ++index) topic.partitions[PartitionId{index}] = {};
    image.topics[name] = std::make_shared<const metadata::TopicState>(std::move(topic));
  }
  StoredTopology stored;
  for (const Step& step : steps) {
    stored.subtopologies.push_back({std::to_string(stored.subtopologies.size()),
                                    step.sources,
                                    {},
                                    step.changelogs,
                                    step.writes,
                                    step.reads,
                                    step.joins});
  }
  const auto configured = configure_topology(Topology(stored), image);
  if (!configured) return fmt::format("{}: {}", protocol::name_of(configured.error().code), configured.error().message);
  std::string text;
  for (const auto& [id, subtopology] : configured->subtopologies) text += fmt::format("{} ", subtopology.task_count);
  for (const auto& topic : configured->missing_topics) text += fmt::format("{}={} ", topic.name, topic.num_partitions);
  if (configured->is_ready()) return text + "ready";
  return text + fmt::format("{}: {}", static_cast<int>(configured->problem->code), configured->problem->detail);
}

TEST(ConfiguredTopologyTest, DecidesPartitionCounts) {
  EXPECT_EQ(outcome_of({{.sources = {"two", "four"}}}), "4 ready");
  EXPECT_EQ(outcome_of({{.reads = {{"r"}}, .changelogs = {{"s"}}}, {.sources = {"four"}, .writes = {"r"}}}),
            "4 4 r=4 s=4 3: Internal topics are missing: r, s");
  EXPECT_EQ(outcome_of({{.sources = {"four"}, .writes = {"r"}}, {.reads = {{"r", 7}}}}),
            "4 7 r=7 3: Internal topics are missing: r");
  EXPECT_EQ(outcome_of({{.sources = {"four"}, .writes = {"r"}},
                        {.sources = {"two"}, .reads = {{"r"}}, .joins = {{{0}, {}, {0}}}}}),
            "4 2 r=2 3: Internal topics are missing: r")
      << "a repartition topic adapts to the topic that it is joined with";
  EXPECT_EQ(outcome_of({{.sources = {"two"}, .writes = {"q"}},
                        {.sources = {"four"}, .writes = {"r"}},
                        {.reads = {{"q"}, {"r"}}, .joins = {{{}, {}, {0, 1}}}}}),
            "2 4 4 q=4 r=4 3: Internal topics are missing: q, r");
  EXPECT_EQ(outcome_of({{.sources = {"two"}, .reads = {{"r"}}, .writes = {"r"}}}),
            "2 r=2 3: Internal topics are missing: r")
      << "a loop with a source is valid";
}

TEST(ConfiguredTopologyTest, ReportsTopicsThatDoNotFit) {
  EXPECT_EQ(outcome_of({{.sources = {"e", "d", "two", "c", "b", "a"}}}),
            "1: Source topics a, b, c and 2 additional topics are missing.");
  EXPECT_EQ(outcome_of({{.sources = {"two", "four"}, .joins = {{{0, 1}, {}, {}}}}}),
            "2: Following topics do not have the same number of partitions: [{four=4, two=2}]");
  EXPECT_EQ(outcome_of({{.sources = {"two"}, .reads = {{"r", 3}}, .joins = {{{0}, {}, {0}}}}}),
            "2: Number of partitions [3] of repartition topic [r] doesn't match number of partitions [2] of the source "
            "topic.");
  EXPECT_EQ(outcome_of({{.sources = {"two"}, .changelogs = {{"four"}}}}),
            "2: Existing topic four has different number of partitions: expected 2, found 4");
}

TEST(ConfiguredTopologyTest, RejectsInvalidTopologies) {
  const std::string invalid = "STREAMS_INVALID_TOPOLOGY: ";
  const std::string no_counts = invalid + "Failed to compute number of partitions for all repartition topics";
  EXPECT_EQ(outcome_of({{.reads = {{"a"}}, .writes = {"b"}}, {.reads = {{"b"}}, .writes = {"a"}}}),
            no_counts + ". There may be loops in the topology that cannot be resolved.");
  EXPECT_EQ(outcome_of({{.reads = {{"r"}}}}),
            no_counts + ", because a repartition source topic is never used as a sink topic.");
  EXPECT_EQ(outcome_of({Step()}), invalid + "No source topics found for subtopology 0");
  EXPECT_TRUE(
      outcome_of(std::vector<Step>(101, {.sources = {"many"}})).starts_with(invalid + "The topology has 101000"));

  const std::vector<Step> malformed_steps{
      {.sources = {"two"}, .joins = {{{1}, {}, {}}}},
      {.sources = {"two"}, .joins = {{{}, {}, {-1}}}},
      {.reads = {{"r", -1}}},
      {.sources = {"two"}, .changelogs = {{"s"}, {"s"}}},
      {.sources = {"two"}, .changelogs = {{"s", 0, 0, {{"key", "1"}, {"key", "2"}}}}},
  };
  for (const Step& step : malformed_steps) EXPECT_TRUE(outcome_of({step}).starts_with("UNKNOWN_SERVER_ERROR"));
}

TEST(ConfiguredTopologyTest, FollowsALongChainAgainstItsOrder) {
  constexpr int kLength = 3'000;
  std::vector<Step> steps;
  for (int i = 0; i < kLength; ++i)
    steps.push_back({.reads = {{std::to_string(i + 1)}}, .writes = {std::to_string(i)}});
  steps.push_back({.sources = {"two"}, .writes = {std::to_string(kLength)}});
  const std::string outcome = outcome_of(steps);
  EXPECT_TRUE(outcome.contains(" 1=2 "));
  EXPECT_TRUE(outcome.ends_with("and 2997 additional topics"));
}

}  // namespace
}  // namespace cordwood::broker::groups::streams::configured_topology_test
