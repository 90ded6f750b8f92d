#include "broker/configs/config_providers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "io/memory_file_system.h"

namespace cordwood::broker::configs::config_providers_test {
namespace {

using testing::HasSubstr;
using testing::Not;

class ConfigProviders : public testing::Test {
 protected:
  ConfigProviders() {
    fs_.create_directories("/sec/sub").value();
    fs_.create_directories("/se").value();
    io::write_file_atomically(fs_, "/sec/p", as_bytes("a=0\r\na=1\r\nb\\:c=2\r\n")).value();
    io::write_file_atomically(fs_, "/sec/one", as_bytes("val\n")).value();
  }
  Result<void> resolve(std::vector<Setting>& settings) {
    const auto variable = [&](std::string_view name) -> std::optional<std::string> {
      const auto found = variables_.find(std::string(name));
      if (found == variables_.end()) return std::nullopt;
      return found->second;
    };
    return resolve_placeholders(settings, {fs_, variable});
  }
  // Returns the resolved value or the error.
  std::string outcome(const std::string& value, std::vector<Setting> settings = {}) {
    settings.insert(settings.begin(), {{"config.providers", "dir"},
                                       {"config.providers.dir.class",
                                        "org.apache.kafka.common.config.provider.DirectoryConfigProvider"}});
    settings.push_back({"broker.rack", value, "f line 3"});
    const Result<void> resolved = resolve(settings);
    return resolved ? settings.back().value : resolved.error().what;
  }
  // Returns the error and all warnings for a setting whose value is `secret`.
  std::string messages(const std::string& key, const std::string& secret) {
    variables_["S"] = secret;
    std::vector<Setting> settings = {{key, "${env:S}", "f line 1"}};
    resolve(settings).value();
    MemoryLogger logger;
    const Result<Config> config = Config::from_settings(settings, logger);
    return (config ? "" : config.error().what) + testing::PrintToString(logger.lines());
  }

  io::MemFileSystem fs_;
  std::map<std::string, std::string> variables_ = {{"A", "v"}, {"EMPTY", ""}, {"NEST", "${env:A}"}};
};

// The expected values are those of Kafka 4.4.0's AbstractConfig.
TEST_F(ConfigProviders, ResolveAsKafkaDoes) {
  const std::pair<const char*, const char*> cases[] = {
      {"x${env:A}y${env:A}", "xvyv"}, {"${env::A}", "v"},           {"${env:EMPTY}", ""},
      {"${env:NEST}", "${env:A}"},    {"$${env:A}", "$v"},          {"${file:/sec/p:a}", "1"},
      {"${file:/sec/p:b:c}", "2"},    {"${dir:/sec:one}", "val\n"},
  };
  for (const auto& [value, expected] : cases) EXPECT_EQ(outcome(value), expected) << value;
  for (const char* literal : {"${env}", "${ env:A}", "${ENV:A}", "${x${env:A}}", "${vault:a:b}", "${env:A"}) {
    EXPECT_EQ(outcome(literal), literal);
  }
}

TEST_F(ConfigProviders, ExplainWhatCannotBeResolved) {
  EXPECT_EQ(
      outcome("${env:NONE}"),
      "cannot resolve ${env:NONE} in broker.rack (f line 3): the environment variable NONE is not set; set it, or "
      "write the value itself");
  EXPECT_THAT(outcome("${env:A:-d}"), HasSubstr("no default value"));
  EXPECT_THAT(outcome("${file:/sec/p}"), HasSubstr("write ${file:PATH:KEY}"));
  EXPECT_THAT(outcome("${file:/sec/p:no}"), HasSubstr("/sec/p has no key 'no'"));
  EXPECT_THAT(outcome("${file:/sec/no:a}"), HasSubstr("check the path"));
  EXPECT_THAT(outcome("${dir:/sec/sub:../one}"), HasSubstr("the name of a file in it"));
  EXPECT_THAT(outcome("${env:A}", {{"config.providers.env.class", "com.x.Y"}}), HasSubstr("Java class com.x.Y"));
  EXPECT_THAT(outcome("${vault:A}", {{"config.providers", "vault"}}),
              HasSubstr("config.providers.vault.class is not set"));
}

TEST_F(ConfigProviders, ObeyTheAllowlists) {
  const std::string pattern = "config.providers.env.param.allowlist.pattern";
  EXPECT_EQ(outcome("${env:EMPTY}", {{pattern, "EM.*"}}), "");
  EXPECT_THAT(outcome("${env:EMPTY}", {{pattern, "EM"}}), HasSubstr("does not allow this variable"));
  EXPECT_THAT(outcome("${env:A}", {{pattern, ""}}), HasSubstr("does not allow this variable"));
  EXPECT_THAT(outcome("${env:A}", {{pattern, "("}}), HasSubstr("is invalid"));
  const std::string paths = "config.providers.file.param.allowed.paths";
  for (const char* allowed : {"", "/", "/sec", "/se,/sec/p"})
    EXPECT_EQ(outcome("${file:/sec/p:a}", {{paths, allowed}}), "1");
  EXPECT_THAT(outcome("${file:/sec/p:a}", {{paths, "/se"}}), HasSubstr("does not include /sec/p"));
  EXPECT_THAT(outcome("${file:/sec/sub/../p:a}", {{paths, "/sec/sub"}}), HasSubstr("does not include"));
  EXPECT_THAT(outcome("${file:/sec/p:a}", {{paths, "/nope"}}), HasSubstr("must be an absolute path that exists"));
}

TEST_F(ConfigProviders, NeedNotResolveOverriddenKeysOrKeysWithoutEffect) {
  std::vector<Setting> settings = {
      {"log.dirs", "${env:NONE}"}, {"log.dirs", "/d"}, {"ssl.key.password", "${env:NONE}"}};
  EXPECT_TRUE(resolve(settings));
}

TEST_F(ConfigProviders, KeepResolvedTextOutOfMessages) {
  EXPECT_THAT(
      messages("num.partitions", "hunter2"),
      HasSubstr(
          "Invalid value ${env:S} for configuration num.partitions: Not a number of type INT; change it in f line 1"));
  EXPECT_THAT(messages("num.partitions", "${env:A}"), HasSubstr("Invalid value ${env:S}"));
  const std::pair<const char*, const char*> cases[] = {
      {"listeners", "hunter2://h:1"},
      {"listeners", "PLAINTEXT://h:1,hunter2"},
      {"process.roles", "broker,hunter2"},
      {"log.dirs", "\"hunter2\""},
      {"log.dirs", "~hunter2"},
      {"listener.security.protocol.map", "A:hunter2"},
      {"compression.type", " hunter2 "},
      {"group.consumer.assignors", "hunter2"},
  };
  for (const auto& [key, secret] : cases) {
    const std::string text = messages(key, secret);
    EXPECT_THAT(text, testing::AllOf(HasSubstr("${env:S}"), Not(HasSubstr("hunter2")), Not(HasSubstr("HUNTER2"))))
        << key;
  }
}

}  // namespace
}  // namespace cordwood::broker::configs::config_providers_test
