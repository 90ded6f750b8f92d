// An embedded node behind a real HttpServer on loopback, without the inspector.
#include "node/node.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>

#include "broker/authorizer.h"
#include "io/memory_file_system.h"
#include "net/net_testing.h"

namespace cordwood::node::node_test {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::StartsWith;

class NodeHttpTest : public testing::Test {
 protected:
  NodeHttpTest() {
    const std::vector<std::pair<std::string, std::string>> settings{{"log.dirs", "/data"},
                                                                    {"listeners", "PLAINTEXT://127.0.0.1:0"}};
    node_ =
        Node::bind({&files_, &clock_, &random_, &logger_}, broker::Config::from_properties(settings, logger_).value())
            .value();
  }

  void serve_http(const std::optional<std::string>& token) {
    node_->serve_http(HttpEndpoint::open({"127.0.0.1", 0}, token, clock_, random_, logger_).value(), {.version = "7"});
  }

  // Returns the whole response, starting with its status code.
  std::string get(std::string_view target, std::string_view headers = "Host: localhost") {
    net::TestClient client(node_->http()->rules().port);
    client.send(as_bytes(fmt::format("GET {} HTTP/1.1\r\n{}\r\nConnection: close\r\n\r\n", target, headers)));
    std::string response;
    while (const auto byte = client.receive(1)) response += as_text(*byte);
    return response.substr(response.find(' ') + 1);
  }

  SystemClock clock_;
  SeededRandom random_{1};
  MemoryLogger logger_;
  io::MemFileSystem files_{&clock_};
  std::unique_ptr<Node> node_;
};

TEST_F(NodeHttpTest, HasNoHttpPortByDefault) {
  ASSERT_TRUE(node_->start().has_value());
  EXPECT_EQ(node_->http(), nullptr);
}

class UsageWarningLogger final : public Logger {
 public:
  void write(Severity /*severity*/, std::string_view line) override {
    if (line.contains("log directory /data: 90% of the file system's space is in use")) warned.set_value();
  }

  std::promise<void> warned;
};

TEST_F(NodeHttpTest, WarnsOfAFullDiskWithoutBeingScraped) {
  files_.set_space({.total = {100 * GiB}, .available = {10 * GiB}});
  UsageWarningLogger logger;
  const std::future<void> warned = logger.warned.get_future();
  const auto config =
      broker::Config::from_properties({{"log.dirs", "/data"}, {"listeners", "PLAINTEXT://127.0.0.1:0"}}, logger);
  const auto node = Node::bind({&files_, &clock_, &random_, &logger}, config.value()).value();
  ASSERT_TRUE(node->start().has_value());
  EXPECT_EQ(warned.wait_for(std::chrono::seconds(60)), std::future_status::ready);
}

TEST_F(NodeHttpTest, IsLiveAtOnceAndReadyAfterTheStart) {
  serve_http(std::nullopt);
  EXPECT_THAT(get("/live"), StartsWith("200"));
  EXPECT_THAT(get("/ready"), StartsWith("503"));
  EXPECT_THAT(get("/metrics"), StartsWith("503"));
  ASSERT_TRUE(node_->start().has_value());
  EXPECT_THAT(get("/ready"), StartsWith("200"));
  EXPECT_THAT(get("/metrics"), AllOf(StartsWith("200"), HasSubstr("\ncordwood_build_info{version=\"7\"} 1\n"),
                                     HasSubstr("\n# TYPE kafka_network_requestmetrics_totaltimems histogram\n")));
  EXPECT_THAT(get("/api/v1/about"), StartsWith("404"));
  EXPECT_THAT(get("/%zz"), StartsWith("400"));
  EXPECT_THAT(get("/metrics", "Host: other.example"), StartsWith("403"));
  EXPECT_TRUE(node_->stop().has_value());
}

TEST_F(NodeHttpTest, TokenProtectsEverythingButTheProbes) {
  serve_http("secret-token");
  ASSERT_TRUE(node_->start().has_value());
  EXPECT_THAT(get("/ready"), StartsWith("200"));
  EXPECT_THAT(get("/metrics"), AllOf(StartsWith("401"), HasSubstr("WWW-Authenticate: Bearer")));
  EXPECT_THAT(get("/metrics?token=wrong-token"), StartsWith("401"));
  EXPECT_THAT(get("/metrics?token=secret-token"), StartsWith("200"));
  EXPECT_THAT(get("/metrics", "Host: localhost\r\nAuthorization: Bearer secret-token"), StartsWith("200"));
  EXPECT_THAT(node_->http()->url(), testing::Not(HasSubstr("secret")));
}

TEST_F(NodeHttpTest, AuthorizerOfTheHostProgramMakesThePortRequireAToken) {
  struct DenyAll final : broker::Authorizer {
    broker::Verdict authorize(const broker::Exchange& /*request*/, broker::Operation /*operation*/,
                              broker::Resource /*resource*/, std::string_view /*name*/) const override {
      return broker::Verdict::denied;
    }
  };
  serve_http(std::nullopt);
  broker::Broker::StartOptions options;
  options.authorizer = std::make_shared<DenyAll>();
  ASSERT_TRUE(node_->start(std::move(options)).has_value());
  EXPECT_THAT(get("/ready"), StartsWith("200"));
  EXPECT_THAT(get("/metrics"), StartsWith("401"));
  EXPECT_THAT(get("/metrics?token=" + node_->http()->rules().token), StartsWith("200"));
}

TEST_F(NodeHttpTest, SettingsThatAskForHttpsNeverOpenAPlainPort) {
  broker::Config config;
  config.inspector_listener = "https://127.0.0.1:0";
  EXPECT_EQ(HttpEndpoint::open_configured(config, clock_, random_, logger_).error().code, Errc::invalid);
}

TEST_F(NodeHttpTest, RejectsAnEmptyOrShortToken) {
  for (const char* token : {"", "short"}) {
    EXPECT_EQ(HttpEndpoint::open({"127.0.0.1", 0}, token, clock_, random_, logger_).error().code, Errc::invalid);
  }
}

}  // namespace
}  // namespace cordwood::node::node_test
