// Each stage of the pipeline, for every served API and for every way in which a request can end.
#include "broker/pipeline/request_pipeline.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <set>

#include "base/metrics/registry.h"
#include "base/metrics/text_writer.h"
#include "broker/broker_testing.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/every_message.h"
#include "record/builder.h"

namespace cordwood::broker::request_pipeline_test {
namespace {

using namespace protocol;
using testing::ElementsAre;

constexpr std::int32_t kPauseMs = 1234;

// Allows only the operations whose bits are set.
struct MaskAuthorizer final : Authorizer {
  Verdict authorize(const Exchange&, Operation operation, Resource, std::string_view) const override {
    return (allowed & (1 << static_cast<int>(operation))) != 0 ? Verdict::allowed : Verdict::denied;
  }
  std::atomic<std::int32_t> allowed = -1;
};

struct FixedThrottle final : Throttle {
  DurationMs record(const Exchange&, const RequestUsage& usage) override {
    request_bytes = usage.request_bytes.value;
    response_bytes = usage.response_bytes.value;
    return {pause_ms};
  }
  std::atomic<std::int64_t> pause_ms = 0;
  std::atomic<std::int64_t> request_bytes = 0;
  std::atomic<std::int64_t> response_bytes = 0;
};

// A request for the topic "t" or the group "g".
struct Sample {
  template <class Request>
  Sample(const Request& request, ErrorCode code_if_denied, std::int16_t request_version = Request::kMaxVersion)
      : key(Request::kApiKey), version(request_version), denied(code_if_denied) {
    Encoder encoder(Request::form(version));
    encode(request, encoder, version);
    body = encoder.take();
  }

  std::int16_t key;
  std::int16_t version;
  ErrorCode denied;  // NONE if Kafka responds without an error to a principal that has no rights
  Payload body;
};

ProduceRequest produce_request(const std::string& topic, std::int16_t acks) {
  static const ByteVector batch = [] {
    record::BatchBuilder builder{record::BatchOptions{}};
    builder.add(ManualClock().now(), {}, as_bytes("value"));
    return builder.build();
  }();
  return {.acks = acks, .topic_data = {{.name = topic, .partition_data = {{.records = Records{batch, {}}}}}}};
}

FetchRequest fetch_request(std::int32_t max_wait_ms) {
  return {.max_wait_ms = max_wait_ms,
          .min_bytes = 1,
          .topics = {{.topic = "t", .partitions = {{.partition_max_bytes = 1 << 20}}}}};
}

JoinGroupRequest join_request(const std::string& member_id = "") {
  return {.group_id = "g",
          .session_timeout_ms = 60'000,
          .rebalance_timeout_ms = 60'000,
          .member_id = member_id,
          .protocol_type = "consumer",
          .protocols = {{.name = "range"}}};
}

template <class Request>
Request for_partition() {
  Request request;
  auto& topic = request.topics.emplace_back();
  if constexpr (requires { request.group_id; }) request.group_id = "g";
  if constexpr (requires { request.transactional_id; }) request.transactional_id = "x";
  if constexpr (requires { request.timeout_ms; }) request.timeout_ms = 60'000;
  if constexpr (requires { topic.name; }) topic.name = "t";
  if constexpr (requires { topic.topic; }) topic.topic = "t";
  if constexpr (requires { topic.partitions; }) topic.partitions.emplace_back();
  if constexpr (requires { topic.partition_indexes; }) topic.partition_indexes.emplace_back();
  return request;
}

template <class Request>
Request for_topic_config() {
  return {.resources = {{.resource_type = 2, .resource_name = "t"}}};
}

std::vector<Sample> samples() {
  constexpr ErrorCode kTopic = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
  constexpr ErrorCode kGroup = ErrorCode::GROUP_AUTHORIZATION_FAILED;
  constexpr ErrorCode kCluster = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
  constexpr ErrorCode kTransaction = ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
  constexpr ErrorCode kNoTokens = ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;  // on a PLAINTEXT listener
  MetadataRequest metadata;
  metadata.topics.emplace().emplace_back().name = "t";
  return {
      {produce_request("t", 1), kTopic, 12},
      {fetch_request(0), kTopic, 12},
      {for_partition<ListOffsetsRequest>(), kTopic},
      {metadata, kTopic},
      {for_partition<OffsetCommitRequest>(), kGroup, 9},
      {OffsetFetchRequest{.groups = {{.group_id = "g"}}}, kGroup},
      {FindCoordinatorRequest{.coordinator_keys = {"g"}}, kGroup},
      {join_request(), kGroup},
      {HeartbeatRequest{.group_id = "g"}, kGroup},
      {LeaveGroupRequest{.group_id = "g"}, kGroup},
      {SyncGroupRequest{.group_id = "g", .protocol_type = "consumer", .protocol_name = "range"}, kGroup},
      {DescribeGroupsRequest{.groups = {"g"}}, kGroup},
      {ListGroupsRequest{}, ErrorCode::NONE},
      {SaslHandshakeRequest{.mechanism = "PLAIN"}, ErrorCode::ILLEGAL_SASL_STATE},
      {ApiVersionsRequest{.client_software_name = "test", .client_software_version = "1"}, ErrorCode::NONE, 3},
      {for_partition<CreateTopicsRequest>(), kTopic},
      {DeleteTopicsRequest{.topic_names = {"other"}, .timeout_ms = 60'000}, kTopic, 5},
      {for_partition<DeleteRecordsRequest>(), kTopic},
      {InitProducerIdRequest{}, kCluster},
      {for_partition<OffsetForLeaderEpochRequest>(), kTopic},
      {AddPartitionsToTxnRequest{.v3_and_below_transactional_id = "x",
                                 .v3_and_below_topics = {{.name = "t", .partitions = {0}}}},
       kTransaction, 3},
      {AddOffsetsToTxnRequest{.transactional_id = "x", .group_id = "g"}, kTransaction},
      {EndTxnRequest{.transactional_id = "x"}, kTransaction},
      {WriteTxnMarkersRequest{.markers = {{.topics = {{.name = "unknown", .partition_indexes = {0}}}}}}, kCluster},
      {for_partition<TxnOffsetCommitRequest>(), kTransaction, 5},
      {DescribeAclsRequest{.resource_type_filter = 1, .operation = 1, .permission_type = 1}, kCluster},
      {CreateAclsRequest{.creations = {{2, "t", 3, "User:a", "*", 3, 3}}}, kCluster},
      {DeleteAclsRequest{.filters = {{.resource_type_filter = 1, .operation = 1, .permission_type = 1}}}, kCluster},
      {for_topic_config<DescribeConfigsRequest>(), kTopic},
      {for_topic_config<AlterConfigsRequest>(), kTopic},
      {AlterReplicaLogDirsRequest{.dirs = {{.path = "/data", .topics = {{.name = "t", .partitions = {0}}}}}}, kCluster},
      {DescribeLogDirsRequest{}, kCluster},
      {SaslAuthenticateRequest{}, ErrorCode::ILLEGAL_SASL_STATE},
      {for_partition<CreatePartitionsRequest>(), kTopic},
      {CreateDelegationTokenRequest{}, kNoTokens},
      {RenewDelegationTokenRequest{}, kNoTokens},
      {ExpireDelegationTokenRequest{}, kNoTokens},
      {DescribeDelegationTokenRequest{}, kNoTokens},
      {DeleteGroupsRequest{.groups_names = {"g"}}, kGroup},
      {ElectLeadersRequest{}, kCluster},
      {for_topic_config<IncrementalAlterConfigsRequest>(), kTopic},
      {for_partition<AlterPartitionReassignmentsRequest>(), kCluster},
      {ListPartitionReassignmentsRequest{}, kCluster},
      {for_partition<OffsetDeleteRequest>(), kGroup},
      {DescribeClientQuotasRequest{}, kCluster},
      {AlterClientQuotasRequest{.entries = {{.entity = {{"user", "a"}}, .ops = {{"producer_byte_rate", 1, true}}}}},
       kCluster},
      {DescribeUserScramCredentialsRequest{}, kCluster},
      {AlterUserScramCredentialsRequest{.deletions = {{.name = "a", .mechanism = 1}}}, kCluster},
      {DescribeQuorumRequest{}, kCluster},
      {UpdateFeaturesRequest{}, kCluster},
      {DescribeClusterRequest{}, ErrorCode::NONE},
      {for_partition<DescribeProducersRequest>(), kTopic},
      {UnregisterBrokerRequest{}, kCluster},
      {DescribeTransactionsRequest{.transactional_ids = {"x"}}, kTransaction},
      {ListTransactionsRequest{}, ErrorCode::NONE},
      {ConsumerGroupHeartbeatRequest{.group_id = "g"}, kGroup},
      {ConsumerGroupDescribeRequest{.group_ids = {"g"}}, kGroup},
      {GetTelemetrySubscriptionsRequest{}, ErrorCode::NONE},
      {PushTelemetryRequest{}, ErrorCode::INVALID_REQUEST},
      {ListConfigResourcesRequest{}, kCluster},
      {for_partition<DescribeTopicPartitionsRequest>(), kTopic},
      {ShareGroupHeartbeatRequest{.group_id = "g"}, kGroup},
      {ShareGroupDescribeRequest{.group_ids = {"g"}}, kGroup},
      {ShareFetchRequest{.group_id = "g", .member_id = "m"}, kGroup},
      {ShareAcknowledgeRequest{.group_id = "g", .member_id = "m"}, kGroup},
      {AddRaftVoterRequest{}, kCluster},
      {RemoveRaftVoterRequest{}, kCluster},
      {for_partition<InitializeShareGroupStateRequest>(), kCluster},
      {for_partition<ReadShareGroupStateRequest>(), kCluster},
      {for_partition<WriteShareGroupStateRequest>(), kCluster},
      {for_partition<DeleteShareGroupStateRequest>(), kCluster},
      {for_partition<ReadShareGroupStateSummaryRequest>(), kCluster},
      {StreamsGroupHeartbeatRequest{.group_id = "g"}, kGroup},
      {StreamsGroupDescribeRequest{.group_ids = {"g"}}, kGroup},
      {DescribeShareGroupOffsetsRequest{.groups = {{.group_id = "g"}}}, kGroup},
      {AlterShareGroupOffsetsRequest{.group_id = "g"}, kGroup},
      {DeleteShareGroupOffsetsRequest{.group_id = "g"}, kGroup},
      {StreamsGroupTopologyDescriptionUpdateRequest{.group_id = "g"}, kGroup},
      {UnregisterControllerRequest{}, kCluster},
  };
}

struct Decoded {
  std::optional<std::int32_t> throttle_time_ms;
  std::set<ErrorCode> errors;  // other than NONE
  std::int64_t size = 0;
};

class RequestPipelineTest : public testing::Test {
 protected:
  RequestPipelineTest() {
    broker_.create_topic("t");
    broker_.create_topic("other");
    broker_.create_topic("flushed", 1, {{"flush.messages", "1"}});
    broker_.create_topic("__consumer_offsets");
    const UpdateFeaturesRequest levels{.feature_updates = {{.feature = "metadata.version", .max_version_level = 33},
                                                           {.feature = "share.version", .max_version_level = 1},
                                                           {.feature = "streams.version", .max_version_level = 1}}};
    EXPECT_EQ(broker_.call<UpdateFeaturesResponse>(levels, 2)->error_code, ErrorCode::NONE);
    broker_.start_options.authorizer = authorizer_;
    broker_.start_options.throttle = throttle_;
    broker_.restart();
  }

  Decoded call(const Sample& sample) {
    TestConnection& connection = *broker_.connection();
    const TestOutcome outcome =
        broker_.wait(connection, connection.send(*broker_, sample.key, sample.version, sample.body).value());
    Decoded decoded{.size = std::ssize(outcome.bytes)};
    ErrorCounts counts;
    for_each_response([&]<class Response>() {
      if (Response::kApiKey != sample.key) return;
      Response response;
      if (!read_answer(outcome.bytes, sample.version, response)) fail_test("no valid response: " + outcome.why);
      if constexpr (requires { response.throttle_time_ms; }) decoded.throttle_time_ms = response.throttle_time_ms;
      count_errors(response, sample.version, counts);
    });
    for (const auto& entry : counts.errors()) decoded.errors.insert(entry.code);
    return decoded;
  }

  // Returns the value of a series in the text format, or "absent".
  std::string series(const std::string& name) {
    metrics::TextWriter writer;
    broker_->metrics_registry().write(writer);
    const std::string text = writer.take();
    const std::size_t line = text.find("\n" + name + " ");
    if (line == std::string::npos) return "absent";
    const std::size_t value = line + name.size() + 2;
    return text.substr(value, text.find('\n', value) - value);
  }
  std::string metric(std::string_view name, std::string_view api) {
    return series(fmt::format("kafka_network_requestmetrics_{}{{request=\"{}\"}}", name, api));
  }
  std::string errors(std::string_view api, ErrorCode code) {
    return series(
        fmt::format("kafka_network_requestmetrics_errors_total{{request=\"{}\",error=\"{}\"}}", api, name_of(code)));
  }

  std::shared_ptr<MaskAuthorizer> authorizer_ = std::make_shared<MaskAuthorizer>();
  std::shared_ptr<FixedThrottle> throttle_ = std::make_shared<FixedThrottle>();
  TestBroker broker_;
};

TEST(RequestPipelineSamples, CoverEveryServedApi) {
  EXPECT_TRUE(std::ranges::equal(samples(), api_table(), {}, &Sample::key, &ApiEntry::key));
}

TEST_F(RequestPipelineTest, EveryApiAsksTheAuthorizerAndCountsTheDenial) {
  authorizer_->allowed = 0;
  for (const Sample& sample : samples()) {
    const char* api = find_api(sample.key)->name;
    SCOPED_TRACE(api);
    const Decoded response = call(sample);
    if (sample.denied == ErrorCode::NONE) {
      EXPECT_THAT(response.errors, ElementsAre());
    } else {
      EXPECT_THAT(response.errors, ElementsAre(sample.denied));
    }
    EXPECT_NE(errors(api, sample.denied), "absent");
  }
  EXPECT_NE(broker_->image()->topic("other"), nullptr);
  EXPECT_EQ(broker_->logs().find({"t", PartitionId{0}})->log_end_offset(), Offset{0});
}

TEST_F(RequestPipelineTest, ListingsAndAuthorizedOperationsFollowTheAuthorizer) {
  call({for_partition<OffsetCommitRequest>(), ErrorCode::NONE, 9});
  const DescribeClusterRequest cluster{.include_cluster_authorized_operations = true};
  MetadataRequest metadata{.include_topic_authorized_operations = true};
  metadata.topics.emplace().emplace_back().name = "t";

  constexpr std::int32_t kRead = 1 << 3;
  constexpr std::int32_t kDescribe = 1 << 8;
  authorizer_->allowed = kRead | kDescribe;
  EXPECT_EQ(broker_.call<ListGroupsResponse>(ListGroupsRequest{}, 5)->groups.size(), 1u);
  EXPECT_EQ(broker_.call<DescribeClusterResponse>(cluster, 2)->cluster_authorized_operations, kDescribe);
  EXPECT_EQ(broker_.call<MetadataResponse>(metadata, 12)->topics.at(0).topic_authorized_operations, kRead | kDescribe);

  authorizer_->allowed = 0;
  EXPECT_EQ(broker_.call<ListGroupsResponse>(ListGroupsRequest{}, 5)->groups.size(), 0u);
  EXPECT_EQ(broker_.call<DescribeClusterResponse>(cluster, 2)->cluster_authorized_operations, 0);
  EXPECT_EQ(broker_.call<MetadataResponse>(metadata, 12)->topics.at(0).topic_authorized_operations, INT32_MIN);
}

TEST_F(RequestPipelineTest, EveryApiIsThrottledAndMeasuredOnce) {
  throttle_->pause_ms = kPauseMs;
  for (const Sample& sample : samples()) {
    const char* api = find_api(sample.key)->name;
    SCOPED_TRACE(api);
    const Decoded response = call(sample);
    const bool is_share_state = sample.key >= InitializeShareGroupStateRequest::kApiKey &&
                                sample.key <= ReadShareGroupStateSummaryRequest::kApiKey;
    const bool has_throttle_time = !is_share_state && sample.key != DescribeQuorumRequest::kApiKey &&
                                   sample.key != WriteTxnMarkersRequest::kApiKey &&
                                   sample.key != SaslHandshakeRequest::kApiKey &&
                                   sample.key != SaslAuthenticateRequest::kApiKey;
    EXPECT_EQ(response.throttle_time_ms, has_throttle_time ? std::optional(kPauseMs) : std::nullopt);
    EXPECT_EQ(throttle_->response_bytes, response.size);
    EXPECT_GT(throttle_->request_bytes, sample.body.size());
    EXPECT_EQ(broker_->requests_of(sample.key), 1u);
    EXPECT_EQ(metric("totaltimems_count", api), "1");
    EXPECT_EQ(metric("throttletimems_sum", api), "1234");
  }
}

TEST_F(RequestPipelineTest, PauseIsClampedToItsField) {
  const Sample heartbeat{HeartbeatRequest{.group_id = "g"}, ErrorCode::NONE};
  throttle_->pause_ms = -5;
  EXPECT_EQ(call(heartbeat).throttle_time_ms, 0);
  EXPECT_EQ(metric("throttletimems_count", "Heartbeat"), "absent");
  throttle_->pause_ms = INT64_MAX;
  EXPECT_EQ(call(heartbeat).throttle_time_ms, INT32_MAX);
}

TEST_F(RequestPipelineTest, DelayedFetchIsThrottledAndMeasuredWhenItCompletes) {
  auto fetch = broker_.send<FetchResponse>(fetch_request(500), 12, broker_.connect());
  broker_.advance({200});
  EXPECT_EQ(metric("requests_total", "Fetch"), "1");
  EXPECT_EQ(metric("totaltimems_count", "Fetch"), "absent");
  throttle_->pause_ms = kPauseMs;
  broker_.produce("t", 0, {std::string(100'000, 'x')});
  const auto response = fetch.get();
  EXPECT_EQ(response->throttle_time_ms, kPauseMs);
  EXPECT_GT(response.file_bytes, 100'000u);
  EXPECT_EQ(metric("totaltimems_sum", "Fetch"), "200");
  EXPECT_EQ(errors("Fetch", ErrorCode::NONE), "2");
}

TEST_F(RequestPipelineTest, WaitingJoinIsThrottledAndMeasuredWhenItCompletes) {
  const std::string first = broker_.call<JoinGroupResponse>(join_request(), 3)->member_id;
  auto second = broker_.send<JoinGroupResponse>(join_request(), 3, broker_.connect());
  ASSERT_FALSE(second.done());
  broker_.advance({700});
  throttle_->pause_ms = kPauseMs;
  broker_.call<JoinGroupResponse>(join_request(first), 3);
  EXPECT_EQ(second.get()->throttle_time_ms, kPauseMs);
  EXPECT_EQ(metric("totaltimems_count", "JoinGroup"), "3");
  EXPECT_EQ(metric("totaltimems_sum", "JoinGroup"), "700");
}

TEST_F(RequestPipelineTest, ProduceThatWaitsForAFlushIsThrottledAndMeasured) {
  throttle_->pause_ms = kPauseMs;
  EXPECT_EQ(call({produce_request("flushed", -1), ErrorCode::NONE, 12}).throttle_time_ms, kPauseMs);
  EXPECT_EQ(metric("totaltimems_count", "Produce"), "1");
  EXPECT_EQ(errors("Produce", ErrorCode::NONE), "1");
}

TEST_F(RequestPipelineTest, ProduceWithoutAcksMutesItsConnectionBeforeItEnds) {
  struct Channel final : ResponseChannel {
    void send(std::uint64_t, Payload) override { calls.emplace_back("send"); }
    void send_nothing(std::uint64_t) override { calls.emplace_back("nothing"); }
    void close(std::uint64_t, std::string) override { calls.emplace_back("close"); }
    void mute(DurationMs duration) override { calls.push_back(fmt::format("mute {}", duration.value)); }
    std::vector<std::string> calls;
  };
  struct OwnedFrame final : Frame {
    MutableBytesView bytes() override { return owned; }
    ByteVector owned;
  };
  Encoder encoder(Form::classic);
  encode_request_header({.api_key = ProduceRequest::kApiKey, .version = 8}, encoder);
  encode(produce_request("t", 0), encoder, 8);
  auto frame = std::make_unique<OwnedFrame>();
  frame->owned = encoder.take_bytes();
  const auto frame_size = std::ssize(frame->owned);
  const auto channel = std::make_shared<Channel>();

  throttle_->pause_ms = kPauseMs;
  broker_->handle({std::move(frame), broker_.connection()->peer, Responder(channel, 1), broker_.clock().monotonic()});
  broker_.step();
  EXPECT_THAT(channel->calls, ElementsAre("mute 1234", "nothing"));
  EXPECT_EQ(throttle_->request_bytes, frame_size);
  EXPECT_EQ(throttle_->response_bytes, 0);
  EXPECT_EQ(metric("totaltimems_count", "Produce"), "1");
}

TEST_F(RequestPipelineTest, FailedProduceWithoutAcksCountsAsClosed) {
  EXPECT_EQ(broker_.send<ProduceResponse>(produce_request("missing", 0), 12).outcome().kind, TestOutcome::Kind::closed);
  EXPECT_EQ(metric("totaltimems_count", "Produce"), "1");
  EXPECT_EQ(series("cordwood_requests_closed_total{request=\"Produce\"}"), "1");
  EXPECT_EQ(errors("Produce", ErrorCode::UNKNOWN_TOPIC_OR_PARTITION), "1");
}

TEST_F(RequestPipelineTest, RequestBeyondItsLimitIsThrottledAndMeasured) {
  JoinGroupRequest request = join_request();
  request.protocols.resize(static_cast<std::size_t>(find_api(JoinGroupRequest::kApiKey)->limits.max_entries) + 1);
  throttle_->pause_ms = kPauseMs;
  EXPECT_EQ(broker_.call<JoinGroupResponse>(request, 9)->throttle_time_ms, kPauseMs);
  EXPECT_EQ(errors("JoinGroup", ErrorCode::INVALID_REQUEST), "1");
}

TEST_F(RequestPipelineTest, BadRequestsAreCounted) {
  const auto send_header = [&](std::int16_t key, std::int16_t version) {
    Encoder encoder(request_form(key, version));
    encode_request_header({.api_key = key, .version = version}, encoder);
    return broker_.send_raw(encoder.take_bytes()).kind;
  };
  EXPECT_EQ(broker_.send_raw(as_bytes("x")).kind, TestOutcome::Kind::closed);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(send_header(999, 0), TestOutcome::Kind::closed);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(send_header(FetchRequest::kApiKey, 99), TestOutcome::Kind::closed);
  EXPECT_EQ(series("cordwood_requests_unserved_total{reason=\"malformed_header\"}"), "1");
  EXPECT_EQ(series("cordwood_requests_unserved_total{reason=\"unknown_api\"}"), "2");
  EXPECT_EQ(series("cordwood_requests_unserved_total{reason=\"unsupported_version\"}"), "3");
  EXPECT_EQ(broker_->requests_of(FetchRequest::kApiKey), 0u);

  EXPECT_EQ(send_header(FetchRequest::kApiKey, 12), TestOutcome::Kind::closed);
  EXPECT_EQ(series("cordwood_requests_closed_total{request=\"Fetch\"}"), "1");

  // The response has the layout of version 0, which lacks a throttle time.
  throttle_->pause_ms = kPauseMs;
  EXPECT_EQ(send_header(ApiVersionsRequest::kApiKey, 99), TestOutcome::Kind::answered);
  EXPECT_EQ(errors("ApiVersions", ErrorCode::UNSUPPORTED_VERSION), "1");
}

}  // namespace
}  // namespace cordwood::broker::request_pipeline_test
