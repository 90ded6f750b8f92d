#include "broker/security/startup_checks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "base/executor.h"
#include "base/metrics/registry.h"
#include "broker/security/security.h"
#include "io/memory_file_system.h"

namespace cordwood::broker::startup_checks_test {
namespace {

using testing::HasSubstr;

constexpr const char* kUsersKey = "listener.name.client.plain.sasl.jaas.config";

class StartupChecksTest : public testing::Test {
 protected:
  StartupChecksTest() {
    config_.listeners = {{"CLIENT", "SASL_PLAINTEXT", "", 1}};
    config_.given = {{"sasl.enabled.mechanisms", "PLAIN"}, {kUsersKey, entry_with("static")}};
  }

  static std::string entry_with(const std::string& text) {
    return "org.apache.kafka.common.security.plain.PlainLoginModule required user_bob=\"" + text + "\";";
  }
  // Returns the error of a start.
  std::string start_with(const metadata::ConfigValues& stored) {
    metadata::Image image;
    image.configs[{metadata::ResourceType::broker, "1"}] = stored;
    metrics::Registry registry;
    const auto opened = Security::open(config_, {fs_, clock_, logger_}, registry, io_, {.stored_image = &image});
    return opened ? "" : opened.error().what;
  }

  Config config_;
  io::MemFileSystem fs_;
  ManualClock clock_;
  MemoryLogger logger_;
  ManualExecutor io_{clock_};
};

TEST_F(StartupChecksTest, AStoredPlaceholderIsNeverAPassword) {
  const metadata::ConfigValues stored = {{kUsersKey, entry_with("${vault:users:bob}")}};
  EXPECT_EQ(start_with(stored), "");
  EXPECT_TRUE(logger_.contains("the dynamic SASL settings are skipped"));
  EXPECT_FALSE(logger_.contains("replaces the static one"));
  config_.given.erase(kUsersKey);
  EXPECT_THAT(start_with(stored), HasSubstr("has a placeholder"));
}

TEST_F(StartupChecksTest, AStoredEntryThatTakesEffectIsLogged) {
  const std::string unused = "listener.name.gone.plain.sasl.jaas.config";
  EXPECT_EQ(start_with({{kUsersKey, entry_with("dynamic")}, {unused, entry_with("${env:A}")}}), "");
  EXPECT_TRUE(logger_.contains(std::string(kUsersKey) + " replaces the static one"));
  EXPECT_FALSE(logger_.contains(unused));
}

TEST_F(StartupChecksTest, ProtectionCannotBeTurnedOnByAJvmOption) {
  config_.java_variables = {{"JAVA_TOOL_OPTIONS", "-Dssl.client.auth=required"}};
  EXPECT_THAT(start_with({}), HasSubstr("-Dssl.client.auth (JAVA_TOOL_OPTIONS)"));
  config_.given["ssl.client.auth"] = "required";
  EXPECT_EQ(start_with({}), "");
  config_.java_options = "-Dauthorizer.class.name=x";
  EXPECT_THAT(start_with({}), HasSubstr("set authorizer.class.name as a broker setting"));
}

}  // namespace
}  // namespace cordwood::broker::startup_checks_test
