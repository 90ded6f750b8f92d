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
      {{"--faults", "--from", "d", "--ephemeral"}, RunBroker{.ephemeral = true, .faults = true, .from_dir = "d"}},
      {{"--broker-override", "2:broker.rack=a:b=c", "--brokers=2", "--broker-override=1:broker.rack="},
       RunBroker{.brokers = 2, .broker_overrides = {{2, "broker.rack", "a:b=c"}, {1, "broker.rack", ""}}}},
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
      {{"--faults"}, "--faults needs --ephemeral"},
      {{"--from", "d"}, "--from needs --ephemeral"},
      {{"--ephemeral", "--from="}, "--from needs a data directory or a backup"},
      {{"--ephemeral", "--from", "d", "--data-dir", "e"}, "cannot be combined with --data-dir"},
      {{"--ephemeral", "--from", "d", "--override", "metadata.log.dir=e"}, "with --override metadata.log.dir"},
      {{"--broker-override", "1:broker.rack=a"}, "--broker-override needs --brokers"},
      {{"--brokers=3", "--broker-override", "ssl.key.password=a:b"}, "not 'ssl.key.password=...'"},
      {{"--brokers=3", "--broker-override", "1:broker.rack"}, "needs ID:KEY=VALUE"},
      {{"--brokers=3", "--broker-override", "1:=a"}, "needs ID:KEY=VALUE"},
      {{"--brokers=3", "--broker-override", "one:broker.rack=a"}, "needs ID:KEY=VALUE"},
      {{"--brokers=3", "--broker-override", "0:broker.rack=a"}, "there is no broker 0; the ids are 1 to 3"},
      {{"--brokers=3", "--broker-override", "4:broker.rack=a"}, "4:broker.rack: there is no broker 4"},
      {{"--brokers=3", "--broker-override", "1:node.id=7"}, "1:node.id: the cluster assigns"},
      {{"--brokers=3", "--broker-override", "1:log.dirs=d"}, "derives each broker's ports and directories"},
      {{"--brokers=3", "--broker-override", "1:cordwood.inspector.token=t"}, "applies to the whole process"},
      {{"--brokers=3", "--broker-override", "1:min.insync.replicas=2"}, "the controller applies"},
      {{"--brokers=3", "--broker-override", "1:rsm.config.dir=d"}, "must be equal on all brokers"},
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
