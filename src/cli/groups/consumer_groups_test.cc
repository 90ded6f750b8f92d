// What kafka-consumer-groups reads: topics with partitions, and its options.
#include "cli/groups/consumer_groups.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "command/command.h"
#include "command/session_testing.h"

namespace cordwood::cli {
extern const Command consumer_groups_command;

}  // namespace cordwood::cli

namespace cordwood::cli::consumer_groups_test {
namespace {

TEST(TopicArguments, HavePartitionsBehindAColon) {
  auto plain_topic = std::get<TopicArgument>(parse_topic_argument("orders"));
  EXPECT_EQ(plain_topic.topic, "orders");
  EXPECT_FALSE(plain_topic.partitions);
  auto some = std::get<TopicArgument>(parse_topic_argument("orders:0,2"));
  EXPECT_EQ(some.partitions, (std::vector<std::int32_t>{0, 2}));
  EXPECT_EQ(std::get<std::string>(parse_topic_argument("cg1:x")),
            "Invalid partition 'x' specified in topic arg 'cg1:x''");
  for (const char* text : {"cg1:", "cg1:0:1"}) {
    EXPECT_EQ(std::get<std::string>(parse_topic_argument(text)),
              fmt::format("Invalid topic arg '{}', expected topic name and partitions", text));
  }
}

std::string stderr_of(const Words& words) {
  TestSession test;
  EXPECT_EQ(consumer_groups_command.run(consumer_groups_command, words, test.session), 1);
  return test.err.text();
}

TEST(ConsumerGroups, RefusesWordsThatDoNotGoTogether) {
  struct Case {
    Words words;
    std::string_view begin;
  };
  const Case cases[] = {
      {{"--list"}, "Missing required argument \"[bootstrap-server]\"\n"},
      {{"--bootstrap-server", "a:1", "--describe"}, "Option [describe] takes one of these options: "},
      {{"--bootstrap-server", "a:1", "--list", "--group", "g"},
       "Option \"[group]\" can't be used with option \"[list]\"\n"},
      {{"--bootstrap-server", "a:1", "--delete", "--group", "g", "--state"},
       "Exception in thread \"main\" joptsimple.UnavailableOptionException: Option(s) [state] are unavailable"},
      {{"--bootstrap-server", "a:1", "--group", "g"}, "Command must include exactly one action: "},
      {{"--foo"},
       "Exception in thread \"main\" joptsimple.UnrecognizedOptionException: foo is not a recognized option\n"},
      {{"--bootstrap-server", "a:1", "--reset-offsets", "--to-latest"}, "WARN: No action will be performed"},
  };
  for (const Case& c : cases) {
    std::string text = stderr_of(c.words);
    EXPECT_TRUE(text.starts_with(c.begin)) << text;
  }
}

}  // namespace
}  // namespace cordwood::cli::consumer_groups_test
