// Quotas in a whole broker whose clock stands still, so that every pause is exact.
#include "broker/security/quotas/client_quotas.h"

#include <gtest/gtest.h>

#include <atomic>

#include "broker/authorizer.h"
#include "broker/broker_testing.h"
#include "broker/request_meter.h"
#include "broker/security/security.h"
#include "protocol/messages/every_message.h"
#include "record/builder.h"

namespace cordwood::broker::client_quotas_test {
namespace {

using namespace protocol;
using Entity = std::vector<AlterClientQuotasRequest::Entity>;

// Makes the broker work: each check moves the clock.
struct SlowAuthorizer final : Authorizer {
  Verdict authorize(const Exchange&, Operation, Resource, std::string_view) const override {
    clock->advance({ms_per_check});
    return Verdict::allowed;
  }
  ManualClock* clock = nullptr;
  std::atomic<std::int64_t> ms_per_check = 0;
};

class ClientQuotasTest : public testing::Test {
 protected:
  ClientQuotasTest() {
    authorizer->clock = &broker.clock();
    broker.start_options.authorizer = authorizer;
    broker.restart();
    broker.create_topic("t");
  }

  void set_quota(const Entity& entity, const std::string& key, std::optional<double> value) {
    const AlterClientQuotasRequest request{.entries = {{entity, {{key, value.value_or(0), !value}}}}};
    ASSERT_EQ(broker.call<AlterClientQuotasResponse>(request, 1)->entries.at(0).error_code, ErrorCode::NONE);
  }

  std::shared_ptr<TestConnection> client(const std::string& id, const std::string& user = "ANONYMOUS") {
    auto connection = broker.connect();
    connection->client_id = id;
    connection->peer->principal = "User:" + user;
    return connection;
  }

  // Returns the pause in whole seconds, which hides the few bytes of overhead.
  std::int32_t produce(const std::shared_ptr<TestConnection>& on, std::size_t bytes) {
    record::BatchBuilder builder{record::BatchOptions{}};
    builder.add(broker.clock().now(), {}, ByteVector(bytes));
    const ByteVector batch = builder.build();
    const ProduceRequest request{.acks = 1,
                                 .topic_data = {{.name = "t", .partition_data = {{.records = Records{batch, {}}}}}}};
    auto response = broker.call<ProduceResponse>(request, 9, on);
    EXPECT_EQ(response->responses.at(0).partition_responses.at(0).error_code, ErrorCode::NONE);
    return response->throttle_time_ms / 1000;
  }

  static FetchRequest fetch_from(std::int64_t offset) {
    return {.topics = {{.topic = "t", .partitions = {{.fetch_offset = offset, .partition_max_bytes = 1 << 20}}}}};
  }

  TestAnswer<CreateTopicsResponse> create(std::int16_t version, const std::string& name, std::int32_t partitions) {
    const CreateTopicsRequest request{
        .topics = {{.name = name, .num_partitions = partitions, .replication_factor = 1}}};
    return broker.call<CreateTopicsResponse>(request, version, client("app"));
  }

  const Entity app{{"client-id", "app"}};
  std::shared_ptr<SlowAuthorizer> authorizer = std::make_shared<SlowAuthorizer>();
  TestBroker broker;
};

TEST_F(ClientQuotasTest, UserQuotaSpansClientIdsAndADefaultCountsEachApart) {
  set_quota({{"client-id", std::nullopt}}, "producer_byte_rate", 10'000);
  set_quota({{"user", "alice"}}, "producer_byte_rate", 10'000);
  EXPECT_EQ(produce(client("a", "alice"), 90'000), 0);
  EXPECT_EQ(produce(client("b", "alice"), 40'000), 3);
  EXPECT_EQ(produce(client("a", "bob"), 90'000), 0);
  EXPECT_EQ(produce(client("b", "bob"), 90'000), 0);
  EXPECT_EQ(produce(client("b", "carol"), 110'000), 10);
}

TEST_F(ClientQuotasTest, ChangedQuotaKeepsTheUsageAndRemovedQuotaFreesAtOnce) {
  EXPECT_FALSE(broker->security().quotas().needs_meter());
  set_quota(app, "producer_byte_rate", 10'000);
  EXPECT_EQ(produce(client("app"), 200'000), 10);
  set_quota(app, "producer_byte_rate", 5000);
  EXPECT_EQ(produce(client("app"), 0), 30);
  set_quota(app, "producer_byte_rate", std::nullopt);
  EXPECT_EQ(produce(client("app"), 200'000), 0);
  EXPECT_FALSE(broker->security().quotas().needs_meter());
}

TEST_F(ClientQuotasTest, WithheldFetchIsNotChargedAndSucceedsLater) {
  for (int i = 0; i < 2; ++i) produce(client("writer"), 60'000);
  set_quota(app, "consumer_byte_rate", 10'000);
  EXPECT_EQ(broker.call<FetchResponse>(fetch_from(0), 12, client("app")).file_bytes / 1000, 60U);
  FetchRequest second = fetch_from(1);
  second.session_epoch = 0;
  for (int attempt = 0; attempt < 2; ++attempt) {
    auto withheld = broker.call<FetchResponse>(second, 12, client("app"));
    EXPECT_EQ(withheld->throttle_time_ms / 1000, 2);
    EXPECT_TRUE(withheld->responses.empty());
    EXPECT_EQ(withheld->session_id, 0);
  }
  broker.advance({11'000});
  EXPECT_EQ(broker.call<FetchResponse>(second, 12, client("app")).file_bytes / 1000, 60U);
}

TEST_F(ClientQuotasTest, SessionStillReportsAHighWatermarkThatWasWithheld) {
  // The consumer skips to the end of the log, so only the new high watermark puts the partition into a response.
  produce(client("writer"), 1);
  FetchRequest open = fetch_from(1);
  open.session_epoch = 0;
  const std::int32_t session = broker.call<FetchResponse>(open, 12, client("app"))->session_id;
  produce(client("writer"), 1);
  set_quota(app, "consumer_byte_rate", 1);
  FetchRequest next = fetch_from(2);
  next.session_id = session;
  next.session_epoch = 1;
  auto withheld = broker.call<FetchResponse>(next, 12, client("app"));
  EXPECT_GT(withheld->throttle_time_ms, 0);
  EXPECT_EQ(withheld->session_id, session);
  set_quota(app, "consumer_byte_rate", std::nullopt);
  auto response =
      broker.call<FetchResponse>(FetchRequest{.session_id = session, .session_epoch = 2}, 12, client("app"));
  ASSERT_EQ(response->responses.size(), 1U);
  EXPECT_EQ(response->responses[0].partitions.at(0).high_watermark, 2);
}

TEST_F(ClientQuotasTest, RequestTimeCountsWorkAndNotWaiting) {
  // 1 percent of ten seconds is 100 ms.
  set_quota(app, "request_percentage", 1);
  FetchRequest long_poll = fetch_from(0);
  long_poll.min_bytes = 1;
  long_poll.max_wait_ms = 5000;
  auto waiting = broker.send<FetchResponse>(long_poll, 12, client("app"));
  ASSERT_FALSE(waiting.done());
  broker.advance({5000});
  EXPECT_EQ(waiting.get()->throttle_time_ms, 0);

  broker.advance({60'000});
  authorizer->ms_per_check = 103;
  const HeartbeatRequest heartbeat{.group_id = "g"};
  EXPECT_EQ(broker.call<HeartbeatResponse>(heartbeat, 4, client("app"))->throttle_time_ms, 300);
  EXPECT_EQ(broker.call<HeartbeatResponse>(heartbeat, 4, client("app"))->throttle_time_ms, 1000);
}

TEST_F(ClientQuotasTest, FollowersAreExempt) {
  set_quota(app, "request_percentage", 1e-9);
  set_quota(app, "consumer_byte_rate", 1);
  authorizer->ms_per_check = 1;
  FetchRequest request = fetch_from(0);
  EXPECT_GT(broker.call<FetchResponse>(request, 12, client("app"))->throttle_time_ms, 0);
  request.replica_id = 7;
  EXPECT_EQ(broker.call<FetchResponse>(request, 12, client("app"))->throttle_time_ms, 0);
}

TEST_F(ClientQuotasTest, MutationsAreStrictOrPermissiveByVersion) {
  // The bucket holds 1.1 tokens, and a token takes ten seconds.
  set_quota(app, "controller_mutation_rate", 0.1);
  EXPECT_EQ(create(6, "a", 2)->throttle_time_ms, 0);
  auto rejected = create(6, "b", 1);
  EXPECT_EQ(rejected->topics.at(0).error_code, ErrorCode::THROTTLING_QUOTA_EXCEEDED);
  EXPECT_EQ(rejected->throttle_time_ms, 9000);
  auto permitted = create(5, "b", 1);
  EXPECT_EQ(permitted->topics.at(0).error_code, ErrorCode::NONE);
  EXPECT_EQ(permitted->throttle_time_ms, 19'000);

  const CreatePartitionsRequest growth{.topics = {{.name = "a", .count = 3, .assignments = std::nullopt}},
                                       .timeout_ms = 1000};
  EXPECT_EQ(broker.call<CreatePartitionsResponse>(growth, 3, client("app"))->results.at(0).error_code,
            ErrorCode::THROTTLING_QUOTA_EXCEEDED);
  EXPECT_EQ(broker.call<CreatePartitionsResponse>(growth, 2, client("app"))->throttle_time_ms, 29'000);
  const DeleteTopicsRequest deletion{.topic_names = {"a"}, .timeout_ms = 1000};
  EXPECT_EQ(broker.call<DeleteTopicsResponse>(deletion, 5, client("app"))->responses.at(0).error_code,
            ErrorCode::THROTTLING_QUOTA_EXCEEDED);
  EXPECT_EQ(broker.call<DeleteTopicsResponse>(deletion, 4, client("app"))->throttle_time_ms, 59'000);
  broker.advance({59'001});
  EXPECT_EQ(create(7, "c", 1)->topics.at(0).error_code, ErrorCode::NONE);
}

TEST(RequestMeter, WorkForOthersAndWaitingDoNotCount) {
  ManualClock clock;
  const auto mine = std::make_shared<RequestMeter>(clock);
  const auto other = std::make_shared<RequestMeter>(clock);
  {
    const MeteredWork work(mine);
    clock.advance({1});
    {
      const MeteredWork nested(other);
      clock.advance({10});
    }
    {
      const UnmeteredWork waiting;
      clock.advance({100});
    }
    const MeteredWork again(mine);
    clock.advance({2});
    EXPECT_EQ(mine->worked(), to_ns(DurationMs{3}));
  }
  clock.advance({1000});
  EXPECT_EQ(mine->worked(), to_ns(DurationMs{3}));
  EXPECT_EQ(other->worked(), to_ns(DurationMs{10}));
}

}  // namespace
}  // namespace cordwood::broker::client_quotas_test
