#include "broker/telemetry/client_metrics.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "broker/broker_testing.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "record/compression.h"

namespace cordwood::broker::telemetry::client_metrics_test {
namespace {

using namespace protocol;

constexpr Uuid kInstance{1, 3};

Config logging_config() {
  Config config = TestBroker::test_config();
  config.given["cordwood.client.metrics.log"] = "true";
  config.given["telemetry.max.bytes"] = "100";
  return config;
}

class ClientMetricsTest : public testing::Test {
 protected:
  void subscribe(const std::string& name, const std::map<std::string, std::string>& settings) {
    IncrementalAlterConfigsRequest request{.resources = {{.resource_type = 16, .resource_name = name}}};
    for (const auto& [key, value] : settings) request.resources[0].configs.push_back({.name = key, .value = value});
    EXPECT_EQ(broker_.call<IncrementalAlterConfigsResponse>(request, 1)->responses.at(0).error_code, ErrorCode::NONE);
  }
  GetTelemetrySubscriptionsResponse get(Uuid id = kInstance, std::shared_ptr<TestConnection> on = nullptr) {
    return broker_.call<GetTelemetrySubscriptionsResponse>(GetTelemetrySubscriptionsRequest{id}, 0, std::move(on))
        .message;
  }
  ErrorCode push(PushTelemetryRequest request) {
    request.client_instance_id = kInstance;
    return broker_.call<PushTelemetryResponse>(request, 0)->error_code;
  }
  ErrorCode push_later(PushTelemetryRequest request) {
    broker_.advance(DurationMs{300'000});
    return push(std::move(request));
  }

  TestBroker broker_{logging_config()};
};

TEST_F(ClientMetricsTest, AClientGetsTheUnionOfTheSubscriptionsThatMatchIt) {
  const ApiVersionsRequest hello{.client_software_name = "apache-kafka-java", .client_software_version = "4.4.0"};
  const auto apis = broker_.call<ApiVersionsResponse>(hello, 3)->api_keys;
  EXPECT_EQ(std::ranges::count_if(apis, [](const auto& api) { return api.api_key == 71 || api.api_key == 72; }), 2);
  EXPECT_EQ(get().subscription_id, -725'132'324);  // as from Kafka 4.4.0
  subscribe("java", {{"metrics", "a."}, {"interval.ms", "1000"}, {"match", "client_software_name=apache.*"}});
  subscribe("all", {{"metrics", "a.,b."}});
  subscribe("part", {{"metrics", "*"}, {"match", "client_software_name=apache"}});
  subscribe("lookahead", {{"metrics", "*"}, {"match", "client_id=(?!x).*"}});
  const GetTelemetrySubscriptionsResponse ours = get(kZeroUuid);
  EXPECT_FALSE(ours.client_instance_id.is_reserved());
  EXPECT_EQ(ours.requested_metrics, (std::vector<std::string>{"b.", "a."}));
  EXPECT_EQ(ours.push_interval_ms, 1000);
  EXPECT_EQ(get(kZeroUuid, broker_.connect()).push_interval_ms, 300'000);
  EXPECT_TRUE(broker_.logger().contains("subscription \"lookahead\" matches no client"));
}

TEST_F(ClientMetricsTest, RequestsAreLimitedToOnePerInterval) {
  const std::int32_t id = get().subscription_id;
  EXPECT_EQ(get().error_code, ErrorCode::THROTTLING_QUOTA_EXCEEDED);
  EXPECT_EQ(push({.subscription_id = id}), ErrorCode::NONE);
  EXPECT_EQ(push({.subscription_id = id}), ErrorCode::THROTTLING_QUOTA_EXCEEDED);
  EXPECT_EQ(push_later({.subscription_id = id}), ErrorCode::NONE);
  subscribe("all", {{"metrics", "*"}});
  EXPECT_EQ(push({.subscription_id = id}), ErrorCode::UNKNOWN_SUBSCRIPTION_ID);
  const std::int32_t new_id = get().subscription_id;
  EXPECT_EQ(push({.subscription_id = new_id, .terminating = true}), ErrorCode::NONE);
  EXPECT_EQ(push_later({.subscription_id = new_id}), ErrorCode::INVALID_REQUEST);
}

TEST_F(ClientMetricsTest, AValidPayloadIsLoggedAndOthersAreRejected) {
  const auto zstd = [id = get().subscription_id](const std::string& plain) {
    PushTelemetryRequest request{.subscription_id = id, .compression_type = 4};
    record::compress({record::Codec::zstd}, as_bytes(plain), request.metrics);
    return request;
  };
  EXPECT_EQ(push(zstd("otlp")), ErrorCode::NONE);
  EXPECT_TRUE(broker_.logger().contains("terminating=false otlp=b3RscA=="));
  PushTelemetryRequest request = zstd(std::string(101, 'x'));
  EXPECT_EQ(push_later(request), ErrorCode::INVALID_RECORD);
  request.metrics.resize(101);
  EXPECT_EQ(push_later(request), ErrorCode::TELEMETRY_TOO_LARGE);
  request.compression_type = 5;
  EXPECT_EQ(push_later(request), ErrorCode::UNSUPPORTED_COMPRESSION_TYPE);
  EXPECT_EQ(get().error_code, ErrorCode::NONE);
}

TEST_F(ClientMetricsTest, AnInstanceIsForgottenWithItsConnection) {
  const auto connection = broker_.connect();
  EXPECT_EQ(get(kInstance, connection).error_code, ErrorCode::NONE);
  broker_.disconnect(connection);
  EXPECT_EQ(get().error_code, ErrorCode::NONE);
}

TEST(InstanceCache, ItDropsTheLeastRecentlyUsedAndTheExpired) {
  InstanceCache cache;
  const ClientInstance instance(0, DurationMs{1000});
  const MonotonicNs now;
  for (std::uint64_t i = 0; i < InstanceCache::kMaxInstances; ++i) cache.insert({0, i}, instance, i, now);
  EXPECT_NE(cache.find({0, 0}, now), nullptr);
  cache.insert({1, 0}, instance, 0, now);
  EXPECT_EQ(cache.size(), InstanceCache::kMaxInstances);
  EXPECT_EQ(cache.find({0, 1}, now), nullptr);
  EXPECT_NE(cache.find({0, 0}, now + to_ns(DurationMs{59'999})), nullptr);
  cache.insert({1, 1}, instance, 0, now + to_ns(DurationMs{60'000}));
  EXPECT_EQ(cache.size(), 2U);
}

}  // namespace
}  // namespace cordwood::broker::telemetry::client_metrics_test
