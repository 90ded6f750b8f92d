// Precedence and quoting are those of Java 17 and of Kafka's scripts.
#include "security/java_options.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "base/clock.h"
#include "base/log.h"
#include "io/memory_file_system.h"
#include "security/sasl/jaas_lookup.h"

namespace cordwood::security::java_options_test {
namespace {

using testing::HasSubstr;

Settings options_of(const JavaVariables& variables) {
  Settings settings;
  add_java_variables(settings, variables);
  return settings;
}

TEST(JavaOptions, LaterVariablesWin) {
  const Settings options = options_of({{"JAVA_TOOL_OPTIONS", "-Da=tool -Db=tool -Dc=tool -Dd=tool -De=tool"},
                                       {"JDK_JAVA_OPTIONS", "-Db=jdk -Dc=jdk -Dd=jdk -De=jdk"},
                                       {"KAFKA_JVM_PERFORMANCE_OPTS", "-Dc=performance -Dd=performance"},
                                       {"KAFKA_OPTS", "-Dd=first -Dd=kafka -De=kafka"},
                                       {"_JAVA_OPTIONS", "-De=last"}});
  EXPECT_EQ(options.find("-Da"), "tool");
  EXPECT_EQ(options.find("-Db"), "jdk");
  EXPECT_EQ(options.find("-Dc"), "performance");
  EXPECT_EQ(options.find("-Dd"), "kafka");
  EXPECT_EQ(options.find("e"), "last");
  EXPECT_EQ(options.describe("-Db"), "-Db (JDK_JAVA_OPTIONS)");
}

TEST(JavaOptions, OnlyTheBrokersScriptReadsExtraArgs) {
  const auto all = [](std::string_view) { return std::optional<std::string>("-Da=1"); };
  EXPECT_TRUE(find_java_variables(JavaProgram::broker, all).contains("EXTRA_ARGS"));
  EXPECT_FALSE(find_java_variables(JavaProgram::command, all).contains("EXTRA_ARGS"));
}

TEST(JavaOptions, QuotesHideNoOption) {
  EXPECT_EQ(options_of({{"JAVA_TOOL_OPTIONS", "-Da='x y'z"}}).find("-Da"), "x yz");
  EXPECT_EQ(options_of({{"_JAVA_OPTIONS", "\"-Da=it's\" -Db"}}).find("-Da"), "it's");
  for (const char* text : {"-Da=1 -Db=2", "\"-Da=1 -Db=2\"", "'-Da=1' '-Db=2'", "-Da=\"1\"\n-Db='2'"}) {
    const Settings options = options_of({{"KAFKA_OPTS", text}});
    EXPECT_EQ(options.find("-Da"), "1") << text;
    EXPECT_EQ(options.find("-Db"), "2") << text;
  }
  const Settings options = options_of({{"KAFKA_OPTS", "-Da=it's -Db=\"x y\" -Dc=a'b'c -Dd= -De=\" \""}});
  EXPECT_EQ(options.find("-Da"), "it's");
  EXPECT_EQ(options.find("-Db"), "x y");
  EXPECT_EQ(options.find("-Dc"), "a'b'c");
  EXPECT_EQ(options.find("-Dd"), "");
}

TEST(JavaOptions, CanRuleOutALogin) {
  io::MemFileSystem fs;
  const ManualClock clock;
  MemoryLogger logger;
  const std::string module = "org.apache.kafka.common.security.plain.PlainLoginModule";
  ASSERT_TRUE(io::write_file_atomically(fs, "/security", as_bytes("\njdk.sasl.disabledMechanisms=CRAM-MD5, PLAIN")));
  const auto error_with = [&](const std::string& options) {
    Settings settings = options_of({{"KAFKA_OPTS", options}});
    settings.set("plain.sasl.jaas.config", module + " required;");
    const auto entries = find_server_jaas(settings, "a", "PLAIN", {fs, clock, logger});
    return entries ? "" : entries.error().what;
  };
  EXPECT_EQ(error_with("-Dorg.apache.kafka.allowed.login.modules=x," + module), "");
  EXPECT_EQ(error_with("-Dorg.apache.kafka.disallowed.login.modules=x"), "");
  EXPECT_THAT(error_with("-Dorg.apache.kafka.allowed.login.modules=x"), HasSubstr("does not allow"));
  EXPECT_THAT(error_with("-Dorg.apache.kafka.disallowed.login.modules=" + module), HasSubstr("does not allow"));
  EXPECT_THAT(error_with("-Djava.security.properties=/security"), HasSubstr("(/security line 2): it disables PLAIN"));
}

}  // namespace
}  // namespace cordwood::security::java_options_test
