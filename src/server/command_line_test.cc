#include "server/command_line.h"

#include <gtest/gtest.h>

namespace cordwood::server::command_line_test {
namespace {

struct Case {
  std::vector<std::string> arguments;
  Command expected;
};

TEST(CommandLine, UnderstandsWhatItIsAskedFor) {
  const std::vector<Case> cases = {
      {{}, RunBroker{}},
      {{"broker"}, RunBroker{}},
      {{"broker", "server.properties"}, RunBroker{"server.properties", {}}},
      {{"broker", "--override", "a=b", "s.p", "--override=c=d=e"}, RunBroker{"s.p", {{"a", "b"}, {"c", "d=e"}}}},
      {{"broker", "--override", "empty="}, RunBroker{"", {{"empty", ""}}}},
      {{"--override", "node.id=3"}, RunBroker{"", {{"node.id", "3"}}}},
      {{"conf/server.properties"}, RunBroker{"conf/server.properties", {}}},
      {{"--data-dir", "d", "--port=0", "--ephemeral", "--log-format", "json"},
       RunBroker{.data_dir = "d", .port = 0, .ephemeral = true, .log_format = LogFormat::json}},
      {{"--topic", "a:3", "--topic=b", "--topic", "a:3"}, RunBroker{.topics = {{"a", 3}, {"b", {}}}}},
      {{"--help"}, ShowHelp{}},
      {{"-h"}, ShowHelp{}},
      {{"broker", "--help"}, ShowHelp{}},
      {{"--version"}, ShowVersion{}},
      {{"version"}, ShowVersion{}},
      {{"broker", "--version"}, ShowVersion{}},
  };
  for (const auto& each : cases) {
    auto command = parse_command_line(each.arguments);
    ASSERT_TRUE(command) << command.error().what;
    EXPECT_TRUE(*command == each.expected) << testing::PrintToString(each.arguments);
  }
}

TEST(CommandLine, SaysInOneSentenceWhatIsWrong) {
  const std::vector<std::pair<std::vector<std::string>, std::string>> cases = {
      {{"broker", "--frob"}, "unknown option '--frob'"},
      {{"--prot", "1"}, "unknown option '--prot'"},
      {{"--datadir", "d"}, "did you mean --data-dir?"},
      {{"broker", "--override"}, "--override"},
      {{"broker", "--override", "novalue"}, "--override needs KEY=VALUE, not 'novalue'; see 'cordwood broker --help'"},
      {{"broker", "--override=" "=x"}, "--override needs KEY=VALUE, not '=x'"},
      {{"broker", "a", "b"}, "unexpected argument 'b': the broker takes one properties file"},
      {{"--port", "65536"}, "--port must be a number from 0 to 65535, not '65536'"},
      {{"--port="}, "--port must be a number"},
      {{"--data-dir="}, "--data-dir needs a directory"},
      {{"--data-dir", "a,b"}, "must not contain a comma"},
      {{"--data-dir", "a", "--override", "log.dirs=b"}, "both set the data directory"},
      {{"--log-format", "xml"}, "text, json"},
      {{"--remote-storage", " "}, "s3://BUCKET/PREFIX"},
      {{"--remote-storage", "file:///a", "--override", "cordwood.remote.storage=file:///b"}, "remove one"},
      {{"--topic", "a b"}, "--topic a b: Topic name is invalid"},
      {{"--topic", "a:0"}, "from 1 to 10000, as in --topic a:3"},
      {{"--topic", "a:3:1"}, "from 1 to 10000"},
      {{"--topic", "a:1", "--topic", "a:2"}, "twice with different partition counts"},
      {{"--topic", "__consumer_offsets"}, "creates its internal topics itself"},
  };
  for (const auto& [arguments, part] : cases) {
    auto command = parse_command_line(arguments);
    ASSERT_FALSE(command) << part;
    EXPECT_TRUE(command.error().message().contains(part)) << command.error().message();
  }
}

TEST(CommandLine, NamesTheNearestCommands) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"brokr", "unknown command 'brokr'; did you mean broker? See 'cordwood --help' for the list of commands"},
      {"topicz", "unknown command 'topicz'; did you mean topics? See 'cordwood --help' for the list of commands"},
      {"", "unknown command ''; see 'cordwood --help' for the list of commands"},
  };
  for (const auto& [word, sentence] : cases) {
    auto command = parse_command_line({word});
    ASSERT_FALSE(command) << sentence;
    EXPECT_EQ(command.error().message(), sentence);
  }
}

}  // namespace
}  // namespace cordwood::server::command_line_test
