#include "cli/groups/streams_groups.h"

#include <gtest/gtest.h>

namespace cordwood::cli::streams_groups_test {
namespace {

TEST(StreamsGroups, DeletesOnlyTopicsThatKafkaStreamsNames) {
  for (const char* topic : {"app-counts-changelog", "app-words-repartition", "app-j-subscription-response-topic",
                            "app-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-0000000006-topic"}) {
    EXPECT_TRUE(is_streams_internal_topic(topic, "app")) << topic;
  }
  for (const char* topic : {"apple-changelog", "other-app-changelog", "app-orders", "app-1-topic",
                            "app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE--topic"}) {
    EXPECT_FALSE(is_streams_internal_topic(topic, "app")) << topic;
  }
}

TEST(StreamsGroups, FormatsATopologyAsKafkaStreamsDoes) {
  protocol::StreamsGroupDescribeResponse::TopologyDescription topology;
  topology.subtopologies.push_back(
      {.subtopology_id = "0",
       .nodes = {{.name = "in", .node_type = 1, .source_topics = {"b", "a"}, .successors = {"out", "count"}},
                 {.name = "count", .node_type = 2, .stores = {"counts"}, .successors = {"out"}},
                 {.name = "out", .node_type = 3, .sink_topic = "results"}}});
  topology.global_stores.push_back(
      {.source = {.name = "rates", .node_type = 1, .source_topics = {"r"}, .successors = {"keep"}},
       .processor = {.name = "keep", .node_type = 2}});
  EXPECT_EQ(format_topology(topology), R"(Topologies:
   Sub-topology: 0
    Source: in (topics: [a, b])
      --> count, out
    Processor: count (stores: [counts])
      --> out
      <-- in
    Sink: out (topic: results)
      <-- count, in

   Sub-topology: 1 for global store (will not generate tasks)
    Source: rates (topics: [r])
      --> keep
    Processor: keep (stores: [])
      --> none
      <-- rates

)");
}

}  // namespace
}  // namespace cordwood::cli::streams_groups_test
