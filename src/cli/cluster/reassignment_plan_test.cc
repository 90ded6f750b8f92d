#include "cli/cluster/reassignment_plan.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace cordwood::cli::reassignment_plan_test {
namespace {

JsonValue json(std::string_view text) {
  return parse_json_file({"f", std::string(text)}, TrailingText::ignore_prose).value();
}

TEST(ReassignmentPlan, ReadsReplicasAndDirectories) {
  const JsonValue root = json(
      R"({"version":1,"partitions":[{"topic":"t","partition":1,"replicas":[2,3],"log_dirs":["any","/d"]},{"topic":"t","partition":0,"replicas":[1]}]} and } what follows)");
  auto plan = parse_reassignment_plan(root);
  ASSERT_TRUE(plan);
  EXPECT_EQ(plan->assignment(), (Assignment{{{"t", 0}, {1}}, {{"t", 1}, {2, 3}}}));
  EXPECT_EQ(plan->directories, (ReplicaDirectories{{{3, {"t", 1}}, "/d"}}));
  EXPECT_TRUE(check_reassignment_plan(*plan, root));
}

TEST(ReassignmentPlan, ErrorsNameLineAndColumn) {
  struct Case {
    std::string_view text;
    std::string_view message;
  };
  const Case cases[] = {
      {"[1,2]", "f line 1, column 1: expected an object but found an array."},
      {R"({"version":2})", "f line 1, column 12: version 2 is not supported. Use version 1."},
      {R"({"version":"one"})", R"(f line 1, column 12: expected a whole number but found "one".)"},
      {R"({"partitions":7})", "f line 1, column 15: expected an array but found 7."},
      {R"({"partitions":[{"topic":"t","partition":0}]})",
       R"(f line 1, column 16: this object needs a value for "replicas".)"},
      {R"({"partitions":[{"topic":"t","partition":0,"replicas":["x"]}]})",
       R"(f line 1, column 55: expected a whole number but found "x".)"},
      {R"({"partitions":[{"topic":"t","partition":0,"replicas":[1],"log_dirs":["a","b"]}]})",
       R"(f line 1, column 69: "log_dirs" has size 2, but "replicas" has size 1. List one directory per replica.)"},
      {R"({"partitions":[{"topic":"t","partition":0,"replicas":[1],"logDirs":["a"]}]})",
       R"(f line 1, column 58: unknown key "logDirs". Did you mean "log_dirs"?)"},
      {"{}", R"(f line 1, column 1: "partitions" must list at least one partition.)"},
      {R"({"partitions":[{"topic":"t","partition":0,"replicas":[]}]})",
       R"(f line 1, column 16: "replicas" must list at least one broker.)"},
      {R"({"partitions":[{"topic":"t","partition":0,"replicas":[1]},{"topic":"t","partition":0,"replicas":[1]}]})",
       R"(f line 1, column 59: duplicate entry for partition 0 of topic "t". List each partition once.)"},
      {R"({"partitions":[{"topic":"t","partition":0,"replicas":[1,2,1,2]}]})",
       R"(f line 1, column 16: duplicate broker 1 in "replicas". List each broker once.)"},
  };
  for (const Case& c : cases) {
    auto plan = parse_reassignment_plan(json(c.text));
    auto checked = plan ? check_reassignment_plan(*plan, json(c.text)) : plan.error();
    ASSERT_FALSE(checked) << c.text;
    EXPECT_EQ(checked.error().message, c.message);
  }
}

TEST(ReassignmentPlan, ReadsTopicsAndBrokersToDealOut) {
  auto topics = parse_topics_to_move(json(R"({"topics":[{"topic":"b"},{"topic":"a"}]})"));
  ASSERT_TRUE(topics);
  EXPECT_EQ(*topics, (std::vector<std::string>{"b", "a"}));
  EXPECT_EQ(parse_topics_to_move(json(R"({"topics":[{"topic":"a"},{"topic":"a"}]})")).error().message,
            R"(f line 1, column 26: duplicate entry for topic "a". List each topic once.)");
  EXPECT_EQ(*parse_broker_list("3,1"), (std::set<std::int32_t>{1, 3}));
  EXPECT_EQ(parse_broker_list("1,1").error().message, "Broker list contains duplicate entries: [1]");
  EXPECT_EQ(parse_broker_list("").error().to_string(), "java.lang.NumberFormatException: For input string: \"\"");
}

TEST(ReassignmentPlan, WritesWhatItReads) {
  Assignment assignment{{{"t", 0}, {1, 2}}};
  EXPECT_EQ(reassignment_json(assignment, {{{2, {"t", 0}}, "/d"}}),
            R"({"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,2],"log_dirs":["any","/d"]}]})");
}

client::Node node(std::int32_t id, std::string rack) { return {id, "h", 1, std::move(rack)}; }

TEST(DealOut, SpreadsLeadersAndRacksEvenly) {
  const std::vector<client::Node> brokers = {node(1, "a"), node(2, "a"), node(3, "b"), node(4, "b")};
  Assignment current;
  for (std::int32_t partition = 0; partition < 8; ++partition) current[{"t", partition}] = {1, 2};
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    SeededRandom random(seed);
    auto dealt = deal_out(current, brokers, random);
    ASSERT_TRUE(dealt);
    ASSERT_EQ(dealt->size(), current.size());
    std::map<std::int32_t, int> leads;
    std::map<std::int32_t, int> holds;
    for (const auto& [key, replicas] : *dealt) {
      ASSERT_EQ(replicas.size(), 2U);
      EXPECT_NE(replicas[0] <= 2, replicas[1] <= 2) << "both replicas in one rack, seed " << seed;
      ++leads[replicas[0]];
      for (std::int32_t broker : replicas) ++holds[broker];
    }
    for (std::int32_t broker = 1; broker <= 4; ++broker) {
      EXPECT_EQ(leads[broker], 2) << seed;
      EXPECT_EQ(holds[broker], 4) << seed;
    }
  }
}

TEST(DealOut, TakesEveryBrokerWhenThereAreMoreReplicasThanRacks) {
  SeededRandom random(1);
  auto dealt = deal_out({{{"t", 0}, {1, 2, 3}}}, {node(1, "a"), node(2, "a"), node(3, "b")}, random);
  ASSERT_TRUE(dealt);
  std::vector<std::int32_t> replicas = dealt->at({"t", 0});
  std::ranges::sort(replicas);
  EXPECT_EQ(replicas, (std::vector<std::int32_t>{1, 2, 3}));
}

TEST(DealOut, RefusesWhatCannotBe) {
  SeededRandom random(1);
  EXPECT_EQ(deal_out({{{"t", 0}, {1}}}, {}, random).error().message,
            "All brokers are currently fenced, or have all their log directories cordoned.");
  EXPECT_EQ(deal_out({{{"t", 0}, {1, 2}}}, {node(1, "a")}, random).error().message,
            "The target replication factor of 2 cannot be reached because only 1 broker(s) are registered or some brokers have all "
            "their log directories cordoned.");
  EXPECT_TRUE(deal_out({}, {}, random)->empty());
}

TEST(Throttles, NameSourcesAndTrueDestinations) {
  PartitionMoves moves{{{"t", 10}, {{1}, {1, 2}}}, {{"t", 2}, {{1, 3}, {1, 3}}}};
  EXPECT_EQ(leader_throttles(moves), (std::map<std::string, std::string>{{"t", "10:1,2:1,2:3"}}));
  EXPECT_EQ(follower_throttles(moves), (std::map<std::string, std::string>{{"t", "10:2"}}));
}

}  // namespace
}  // namespace cordwood::cli::reassignment_plan_test
