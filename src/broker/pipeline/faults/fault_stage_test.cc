// The effects of rules on a whole broker. tests/scenarios/test_faults.py has the cases that need sockets or clients.
#include "broker/pipeline/faults/fault_stage.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "broker/api/served_apis.h"
#include "broker/broker_testing.h"
#include "broker/pipeline/faults/api_shapes.h"
#include "protocol/messages/every_message.h"
#include "protocol/request_layout.h"
#include "record/builder.h"

namespace cordwood::broker::fault_stage_test {
namespace {

using namespace protocol;
using testing::ElementsAre;
using testing::Pair;

// No handler returns it.
constexpr ErrorCode kInjected = ErrorCode::NETWORK_EXCEPTION;
constexpr ErrorCode kNone = ErrorCode::NONE;

// Encodes a request of any API with two elements in every array. Their strings are "a" and "b", their ids are those of
// these topics, and their 32-bit numbers are 0 and 1. Single bytes are 2, which is the resource type of a topic.
struct SampleWriter {
  void structure(std::span<const FieldLayout> layout, int index) {
    for (const FieldLayout& field : layout) {
      if (field.tag != FieldLayout::kNotTagged || !field.is_in(version)) continue;
      if (field.is_array) {
        encoder.array_count(2);
        value(field, 0);
        value(field, 1);
      } else if (field.kind == FieldKind::structure && version >= field.first_nullable_version) {
        encoder.struct_mark(false);
      } else {
        value(field, index);
      }
    }
    if (encoder.form() == Form::flexible) encoder.uvarint(0);
  }

  void value(const FieldLayout& field, int index) {
    if (field.kind == FieldKind::structure) return structure(field.fields(), index);
    if (field.kind == FieldKind::string) return encoder.string(index == 0 ? "a" : "b");
    if (field.kind == FieldKind::uuid) return encoder.uuid(index == 0 ? a : b);
    if (field.kind != FieldKind::fixed) return encoder.bytes({});
    if (field.fixed_size == 1) return encoder.i8(2);
    if (field.fixed_size == 2) return encoder.i16(1);
    if (field.fixed_size == 4) return encoder.i32(index);
    encoder.i64(0);
  }

  std::int16_t version;
  Uuid a;
  Uuid b;
  Encoder encoder;
};

class FaultStageTest : public testing::Test {
 protected:
  FaultStageTest() {
    broker_.create_topic("a", 2);
    broker_.create_topic("b", 2);
    broker_.create_topic("__consumer_offsets");
    broker_.start_options.faults = rules_;
    broker_.restart();
  }

  std::shared_ptr<FaultRule> add(FaultSpec spec) { return rules_->add(std::move(spec)).value(); }
  std::shared_ptr<FaultRule> fail(FaultSpec spec) {
    spec.action = FaultAction::error;
    if (!spec.error) spec.error = kInjected;
    return add(std::move(spec));
  }
  std::shared_ptr<FaultRule> delay(DurationMs duration) {
    return add({.action = FaultAction::delay, .delay = duration});
  }

  // Returns how often the response to a sample has kInjected.
  std::uint64_t injected_errors_for_sample(const ApiEntry& api, std::int16_t version) {
    SampleWriter writer{version, broker_.topic_id("a"), broker_.topic_id("b"), Encoder(request_form(api.key, version))};
    writer.structure(request_layout(api.key), 0);
    TestConnection& connection = *broker_.connection();
    const TestOutcome outcome =
        broker_.wait(connection, connection.send(*broker_, api.key, version, writer.encoder.take()).value());
    ErrorCounts counts;
    for_each_response([&]<class Response>() {
      if (Response::kApiKey != api.key) return;
      Response response;
      EXPECT_TRUE(read_answer(outcome.bytes, version, response)) << outcome.why;
      count_errors(response, version, counts);
    });
    const auto found = std::ranges::find(counts.errors(), kInjected, &ErrorCounts::Entry::code);
    return found == counts.errors().end() ? 0 : found->count;
  }

  // One record for each partition of both topics.
  ProduceRequest produce_request(std::int16_t acks = -1) {
    ProduceRequest request{.acks = acks, .timeout_ms = 60'000};
    for (const char* name : {"a", "b"}) {
      request.topic_data.push_back({.name = name,
                                    .topic_id = broker_.topic_id(name),
                                    .partition_data = {{0, Records{batch_, {}}}, {1, Records{batch_, {}}}}});
    }
    return request;
  }
  Waiting<ProduceResponse> produce(std::int16_t acks = -1, std::shared_ptr<TestConnection> on = nullptr) {
    return broker_.send<ProduceResponse>(produce_request(acks), 13, std::move(on));
  }

  std::vector<std::int64_t> end_offsets() {
    std::vector<std::int64_t> offsets;
    for (const char* name : {"a", "b"}) {
      for (const int index : {0, 1}) {
        offsets.push_back(broker_->logs().find({name, PartitionId{index}})->log_end_offset().value);
      }
    }
    return offsets;
  }

  // Opens a session for both partitions of "a", and lets them become idle.
  FetchRequest open_fetch_session() {
    FetchRequest request{.min_bytes = 1, .session_epoch = 0};
    request.topics = {{.topic_id = broker_.topic_id("a"),
                       .partitions = {{.partition = 0, .partition_max_bytes = 1 << 20},
                                      {.partition = 1, .partition_max_bytes = 1 << 20}}}};
    request.session_id = broker_.call<FetchResponse>(request, 17)->session_id;
    request.topics.clear();
    EXPECT_THAT(fetch_next(request), ElementsAre());
    return request;
  }
  // Returns "records", "empty" or the error for each partition in the response.
  std::map<int, std::string> fetch_next(FetchRequest& request) {
    ++request.session_epoch;
    const auto response = broker_.call<FetchResponse>(request, 17);
    EXPECT_EQ(response->error_code, kNone);
    std::map<int, std::string> results;
    for (const auto& topic : response->responses) {
      for (const auto& partition : topic.partitions) {
        const std::string_view plain = partition.records->size() > 0 ? "records" : "empty";
        results[partition.partition_index] = partition.error_code == kNone ? plain : name_of(partition.error_code);
      }
    }
    return results;
  }

  static MetadataRequest metadata_for(const std::vector<std::string>& names) {
    MetadataRequest request;
    request.topics.emplace();
    for (const std::string& name : names) request.topics->emplace_back().name = name;
    return request;
  }
  std::map<std::string, ErrorCode> topic_errors(const MetadataRequest& request, std::int16_t version = 13) {
    const auto response = broker_.call<MetadataResponse>(request, version);
    EXPECT_EQ(response->brokers.size(), 1u);
    EXPECT_EQ(response->error_code, kNone);
    std::map<std::string, ErrorCode> errors;
    for (const auto& topic : response->topics) errors[*topic.name] = topic.error_code;
    return errors;
  }

  std::shared_ptr<FaultRules> rules_ = std::make_shared<FaultRules>();
  TestBroker broker_;
  const ByteVector batch_ = [] {
    record::BatchBuilder builder{record::BatchOptions{}};
    builder.add(ManualClock().now(), {}, as_bytes("value"));
    return builder.build();
  }();
};

// The samples of these APIs fail before they reach a partition, so they have tests of their own.
bool has_session(const ApiEntry& api) {
  return api.key == FetchRequest::kApiKey || api.key == ShareFetchRequest::kApiKey ||
         api.key == ShareAcknowledgeRequest::kApiKey;
}

TEST_F(FaultStageTest, EveryApiAndVersionFailsEveryEntry) {
  for (const ApiEntry& api : api_table()) {
    if (has_session(api) || std::string_view(api.name).starts_with("Sasl")) continue;
    for (std::int16_t version = api.min_version; version <= api.max_version; ++version) {
      SCOPED_TRACE(fmt::format("{} {}", api.name, version));
      const auto rule = fail({.api_key = api.key});
      const std::size_t depth = shape_of(api.key, version).result_depth.value_or(0);
      EXPECT_GE(injected_errors_for_sample(api, version), 1u << depth);
      EXPECT_EQ(rule->state().hits, 1);
    }
  }
  EXPECT_THAT(end_offsets(), ElementsAre(0, 0, 0, 0));
}

TEST_F(FaultStageTest, EveryApiWithTopicsFailsOnlyTheSelectedEntry) {
  for (const ApiEntry& api : api_table()) {
    for (std::int16_t version = api.min_version; version <= api.max_version; ++version) {
      const ApiShape shape = shape_of(api.key, version);
      // Metadata has ids in these versions, but rejects them.
      const bool is_invalid = api.key == MetadataRequest::kApiKey && (version == 10 || version == 11);
      if (has_session(api) || shape.scope == TopicScope::none || is_invalid) continue;
      SCOPED_TRACE(fmt::format("{} {}", api.name, version));
      const auto partition = shape.scope == TopicScope::partitions ? std::optional(1) : std::nullopt;
      const auto rule = fail({.api_key = api.key, .topic = "b", .partition = partition});
      const std::uint64_t errors = injected_errors_for_sample(api, version);
      // A sample names the topic once for each group or directory.
      EXPECT_GE(errors, 1u);
      EXPECT_LE(errors, shape.topic_depth);
      EXPECT_EQ(rule->state().hits, 1);
      ASSERT_NE(broker_->image()->topic("b"), nullptr);
      if (!broker_->image()->topic("a")) broker_.create_topic("a", 2);
    }
  }
}

TEST_F(FaultStageTest, ProduceWritesExactlyThePartitionsWithoutAnError) {
  const auto rule = fail({.error = ErrorCode::NOT_LEADER_OR_FOLLOWER, .topic = "a", .partition = 1});
  const auto response = produce().get();
  std::vector<ErrorCode> errors;
  for (const auto& topic : response->responses) {
    for (const auto& partition : topic.partition_responses) errors.push_back(partition.error_code);
  }
  EXPECT_THAT(errors, ElementsAre(kNone, ErrorCode::NOT_LEADER_OR_FOLLOWER, kNone, kNone));
  EXPECT_THAT(end_offsets(), ElementsAre(1, 0, 1, 1));
  EXPECT_TRUE(broker_.logger().contains("Fault rule 1, hit 1: error NOT_LEADER_OR_FOLLOWER for a Produce request"));
  produce().get();
  EXPECT_THAT(end_offsets(), ElementsAre(2, 1, 2, 2));
  EXPECT_EQ(rule->state().hits, 1);
}

TEST_F(FaultStageTest, NoBatchOvertakesAFailedFirstBatch) {
  const auto send = [this](std::int32_t partition, std::int32_t sequence) {
    record::BatchBuilder builder{
        record::BatchOptions{.producer_id = 7, .producer_epoch = 0, .base_sequence = sequence}};
    builder.add(broker_.clock().now(), {}, as_bytes("value"));
    const ByteVector batch = builder.build();
    const ProduceRequest request{
        .acks = 1,
        .topic_data = {{.topic_id = broker_.topic_id("a"), .partition_data = {{partition, Records{batch, {}}}}}}};
    return broker_.call<ProduceResponse>(request, 13)->responses.at(0).partition_responses.at(0).error_code;
  };
  const auto rule = fail({});
  EXPECT_EQ(send(0, 0), kInjected);
  EXPECT_EQ(send(0, 1), kInjected);
  EXPECT_EQ(send(1, 0), kNone);
  EXPECT_EQ(send(1, 1), kNone);
  EXPECT_EQ(send(0, 0), kNone);
  EXPECT_EQ(send(0, 1), kNone);
  EXPECT_EQ(rule->state().hits, 1);
}

TEST_F(FaultStageTest, AnErrorWithoutAcksClosesTheConnection) {
  fail({.topic = "b"});
  EXPECT_EQ(produce(0).outcome().kind, TestOutcome::Kind::closed);
  EXPECT_THAT(end_offsets(), ElementsAre(1, 1, 0, 0));
}

TEST_F(FaultStageTest, OffsetCommitStoresOnlyTheOtherPartitions) {
  fail({.topic = "a", .partition = 0});
  const OffsetCommitRequest commit{.group_id = "g",
                                   .topics = {{.topic_id = broker_.topic_id("a"), .partitions = {{0, 5}, {1, 6}}}}};
  const auto committed = broker_.call<OffsetCommitResponse>(commit, 10);
  ASSERT_EQ(committed->topics.size(), 1u);
  EXPECT_THAT(committed->topics[0].partitions,
              ElementsAre(OffsetCommitResponse::Partition{1, kNone}, OffsetCommitResponse::Partition{0, kInjected}));
  OffsetFetchRequest query{.group_id = "g"};
  query.topics.emplace().push_back({"a", {0, 1}});
  const auto offsets = broker_.call<OffsetFetchResponse>(query, 7);
  EXPECT_EQ(offsets->topics.at(0).partitions.at(0).committed_offset, -1);
  EXPECT_EQ(offsets->topics.at(0).partitions.at(1).committed_offset, 6);
}

TEST_F(FaultStageTest, MetadataKeepsItsBrokersAndCreatesNoFailedTopic) {
  const auto rule = fail({.api_key = MetadataRequest::kApiKey, .count = std::nullopt});
  EXPECT_THAT(topic_errors(metadata_for({})), ElementsAre());
  EXPECT_EQ(rule->state().hits, 0);
  EXPECT_THAT(topic_errors(metadata_for({"a", "new"})), ElementsAre(Pair("a", kInjected), Pair("new", kInjected)));
  EXPECT_THAT(topic_errors(metadata_for({"new"}), 0), ElementsAre(Pair("new", kInjected)));
  rule->remove();

  broker_.create_topic("later");  // follows any creation that the requests have started
  fail({.topic = "b"});
  MetadataRequest all;
  all.topics.reset();
  EXPECT_THAT(topic_errors(all), ElementsAre(Pair("__consumer_offsets", kNone), Pair("a", kNone), Pair("b", kInjected),
                                             Pair("later", kNone)));
}

TEST_F(FaultStageTest, AnIncrementalFetchMatchesItsSessionAndSkipsNoRecord) {
  FetchRequest request = open_fetch_session();
  const auto other_topic = fail({.api_key = FetchRequest::kApiKey, .topic = "b"});
  const auto rule = fail({.api_key = FetchRequest::kApiKey, .topic = "a", .partition = 0, .count = 2});
  EXPECT_THAT(fetch_next(request), ElementsAre(Pair(0, "NETWORK_EXCEPTION")));
  produce().get();
  EXPECT_THAT(fetch_next(request), ElementsAre(Pair(0, "NETWORK_EXCEPTION"), Pair(1, "records")));
  request.topics = {{.topic_id = broker_.topic_id("a"),
                     .partitions = {{.partition = 1, .fetch_offset = 1, .partition_max_bytes = 1 << 20}}}};
  EXPECT_THAT(fetch_next(request), ElementsAre(Pair(0, "records")));
  EXPECT_EQ(rule->state().hits, 2);
  EXPECT_EQ(other_topic->state().hits, 0);
}

TEST_F(FaultStageTest, AForgottenPartitionDoesNotMatch) {
  FetchRequest request = open_fetch_session();
  const auto rule = fail({.partition = 0});
  request.forgotten_topics_data = {{.topic_id = broker_.topic_id("a"), .partitions = {0}}};
  EXPECT_THAT(fetch_next(request), ElementsAre());
  EXPECT_EQ(rule->state().hits, 0);
}

TEST_F(FaultStageTest, ASessionErrorIsAtTheTopLevel) {
  FetchRequest request = open_fetch_session();
  fail({.error = ErrorCode::FETCH_SESSION_ID_NOT_FOUND});
  ++request.session_epoch;
  EXPECT_EQ(broker_.call<FetchResponse>(request, 17)->error_code, ErrorCode::FETCH_SESSION_ID_NOT_FOUND);
}

TEST_F(FaultStageTest, AMalformedRequestIsNoHitForAnError) {
  const auto rule = fail({});
  TestConnection& connection = *broker_.connection();
  for (const std::int16_t key : {ListOffsetsRequest::kApiKey, MetadataRequest::kApiKey}) {
    EXPECT_EQ(broker_.wait(connection, connection.send(*broker_, key, 1, {}).value()).kind, TestOutcome::Kind::closed);
  }
  EXPECT_EQ(rule->state().hits, 0);
}

TEST_F(FaultStageTest, TheOldestMatchingRuleWinsAndRulesSurviveARestart) {
  const auto disconnect = add({.action = FaultAction::disconnect});
  const auto drop = add({.action = FaultAction::drop_response});
  broker_.restart();
  EXPECT_EQ(produce().outcome().kind, TestOutcome::Kind::closed);
  EXPECT_THAT(end_offsets(), ElementsAre(0, 0, 0, 0));
  EXPECT_EQ(drop->state().hits, 0);
  EXPECT_EQ(produce().outcome().kind, TestOutcome::Kind::closed);
  EXPECT_THAT(end_offsets(), ElementsAre(1, 1, 1, 1));
  EXPECT_EQ(disconnect->state().hits + drop->state().hits, 2);
}

TEST_F(FaultStageTest, ADelayHoldsOnlyItsOwnRequest) {
  const auto rule = delay({500});
  auto held = produce();
  EXPECT_EQ(rule->state().hits, 1);
  produce(-1, broker_.connect()).get();
  broker_.advance({499});
  EXPECT_FALSE(held.done());
  EXPECT_THAT(end_offsets(), ElementsAre(1, 1, 1, 1));
  broker_.advance({1});
  EXPECT_EQ(held.get()->responses.at(0).partition_responses.at(0).base_offset, 1);
}

TEST_F(FaultStageTest, RemovingARuleEndsItsDelays) {
  const auto rule = delay({60'000});
  auto held = produce();
  rule->remove();
  broker_.advance({10});
  EXPECT_EQ(held.outcome().kind, TestOutcome::Kind::answered);
}

TEST_F(FaultStageTest, ADelayedRequestIsAppliedAfterItsClientHasGone) {
  delay({500});
  const auto connection = broker_.connect();
  auto held = produce(-1, connection);
  broker_.disconnect(connection);
  broker_.advance({499});
  EXPECT_THAT(end_offsets(), ElementsAre(0, 0, 0, 0));
  broker_.advance({1});
  held.outcome();
  EXPECT_THAT(end_offsets(), ElementsAre(1, 1, 1, 1));
}

TEST_F(FaultStageTest, AShutdownDiscardsADelayedRequest) {
  delay({60'000});
  auto held = produce();
  ASSERT_TRUE(broker_->shut_down());
  EXPECT_EQ(held.outcome().kind, TestOutcome::Kind::closed);
  broker_.restart();
  EXPECT_THAT(end_offsets(), ElementsAre(0, 0, 0, 0));
}

TEST_F(FaultStageTest, AnUnlimitedRuleLogsFewLines) {
  add({.count = std::nullopt});
  for (int i = 0; i < 150; ++i) broker_.send<HeartbeatResponse>(HeartbeatRequest{}, 0).outcome();
  const auto is_hit = [](const std::string& line) { return line.contains("Fault rule 1, hit"); };
  EXPECT_EQ(std::ranges::count_if(broker_.logger().lines(), is_hit), 11);
}

}  // namespace
}  // namespace cordwood::broker::fault_stage_test
