// Which Produce requests are merged. tests/scenarios/test_pipelined_produce.py checks that merging changes no result.
#include "broker/handlers/produce_merge.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <functional>

#include "broker/api/throttle.h"
#include "broker/broker_testing.h"
#include "protocol/messages/produce.h"
#include "record/builder.h"

namespace cordwood::broker::produce_merge_test {
namespace {

using protocol::ErrorCode;
using protocol::ProduceRequest;
using protocol::ProduceResponse;

class OwnedFrame final : public protocol::Frame {
 public:
  explicit OwnedFrame(BytesView bytes) : bytes_(to_vector(bytes)) {}
  MutableBytesView bytes() override { return bytes_; }

 private:
  ByteVector bytes_;
};

// A connection that has read `following` after the request.
struct ReadAheadChannel final : protocol::ResponseChannel {
  void send(std::uint64_t /*sequence*/, protocol::Payload payload) override { sent = flatten(payload); }
  void send_nothing(std::uint64_t /*sequence*/) override { sent.emplace(); }
  void close(std::uint64_t /*sequence*/, std::string why) override {
    ADD_FAILURE() << why;
    sent.emplace();
  }
  BytesView read_ahead(std::uint64_t /*sequence*/) override { return following; }
  std::unique_ptr<protocol::Frame> merge(std::uint64_t /*sequence*/, std::size_t count, std::size_t size) override {
    merged = count;
    return std::make_unique<OwnedFrame>(BytesView(following).first(size));
  }

  ByteVector following;
  std::size_t merged = 0;
  std::optional<ByteVector> sent;
};

struct Produce {
  std::int16_t version = 12;
  std::string client_id = "producer";
  std::optional<std::string> transactional_id;
  std::int16_t acks = 1;
  std::string topic = "t";
  Uuid topic_id;
  std::int32_t partition = 0;
  record::BatchOptions batch;
  bool is_corrupt = false;
};

ByteVector frame_of(const Produce& produce, std::int32_t correlation_id) {
  record::BatchBuilder builder(produce.batch);
  builder.add(TimestampMs{1'700'000'000'000}, {}, as_bytes(std::string(static_cast<std::size_t>(correlation_id), 'v')));
  ByteVector batch = builder.build();
  if (produce.is_corrupt) batch[record::kCrc] ^= std::byte{1};
  ProduceRequest request{.transactional_id = produce.transactional_id, .acks = produce.acks};
  request.topic_data.push_back({.name = produce.topic,
                                .topic_id = produce.topic_id,
                                .partition_data = {{produce.partition, protocol::Records{batch, {}}}}});
  protocol::Encoder encoder(ProduceRequest::form(produce.version));
  protocol::encode_request_header({ProduceRequest::kApiKey, produce.version, correlation_id, produce.client_id},
                                  encoder);
  encode(request, encoder, produce.version);
  return encoder.take_bytes();
}

class ProduceMergeTest : public testing::Test {
 protected:
  ProduceMergeTest() {
    broker_.create_topic("t", 2);
    broker_.produce("t", 0, {"first"});
  }

  // Hands the first request to the broker, with the others as read ahead. The correlation ids count from 0.
  std::shared_ptr<ReadAheadChannel> deliver(const std::vector<Produce>& produces, std::size_t missing_bytes = 0) {
    ByteWriter following;
    for (std::size_t i = 1; i < produces.size(); ++i) {
      const ByteVector frame = frame_of(produces[i], static_cast<std::int32_t>(i));
      following.i32(static_cast<std::int32_t>(frame.size()));
      following.bytes(frame);
    }
    auto channel = std::make_shared<ReadAheadChannel>();
    channel->following = to_vector(following.view().first(following.size() - missing_bytes));
    broker_->handle({std::make_unique<OwnedFrame>(frame_of(produces.front(), 0)), broker_.connection()->peer,
                     protocol::Responder(channel, 1), broker_.clock().monotonic()});
    // The connection reuses its read buffer before the batches are written.
    channel->following = ByteVector();
    while (!channel->sent) broker_.step();
    return channel;
  }

  static std::vector<ProduceResponse::Partition> results_in(BytesView sent, std::int16_t version) {
    std::vector<ProduceResponse::Partition> results;
    for (ByteReader reader(sent); reader.remaining() > 0;) {
      const BytesView frame = reader.bytes(reader.i32());
      ProduceResponse response;
      read_answer(frame, version, response).value();
      EXPECT_EQ(load_be<std::int32_t>(frame, 0), std::ssize(results));
      EXPECT_EQ(response.responses.at(0).partition_responses.size(), 1U);
      results.push_back(response.responses.at(0).partition_responses.at(0));
    }
    return results;
  }

  TestBroker broker_;
};

TEST_F(ProduceMergeTest, EachMergedRequestGetsItsOwnResponse) {
  std::int64_t next_offset = 1;
  for (std::int16_t version = 3; version <= 13; ++version) {
    const std::uint64_t received = broker_->requests_of(ProduceRequest::kApiKey);
    // The length of the last batches takes two bytes in a flexible version.
    const auto channel = deliver(std::vector<Produce>(64, {.version = version, .topic_id = broker_.topic_id("t")}));
    EXPECT_EQ(channel->merged, 63U);
    EXPECT_EQ(broker_->requests_of(ProduceRequest::kApiKey) - received, 64U);
    const auto results = results_in(channel->sent.value_or(ByteVector()), version);
    ASSERT_EQ(results.size(), 64U);
    for (const ProduceResponse::Partition& result : results) EXPECT_EQ(result.base_offset, next_offset++);
  }
}

TEST_F(ProduceMergeTest, TheOffsetIsFoundAfterATopicNameOfAnyLength) {
  for (const std::size_t length : {126, 127, 249}) {
    const std::string topic(length, 'n');
    broker_.create_topic(topic, 1);
    std::int64_t next_offset = 0;
    for (const std::int16_t version : std::initializer_list<std::int16_t>{8, 9}) {
      const auto channel = deliver(std::vector<Produce>(2, {.version = version, .topic = topic}));
      for (const auto& result : results_in(channel->sent.value_or(ByteVector()), version)) {
        EXPECT_EQ(result.base_offset, next_offset++);
      }
    }
    EXPECT_EQ(next_offset, 4);
  }
}

TEST_F(ProduceMergeTest, AFailedFlushFailsThoseThatNeededIt) {
  broker_.create_topic("flushed", 1, {{"flush.messages", "4"}});
  broker_.produce("flushed", 0, {"first"});
  broker_.faults().arm({.counted = io::FileCall::sync, .fail_at = 1, .sys_errno = EIO});
  const auto channel = deliver(std::vector<Produce>(5, {.topic = "flushed"}));
  const auto results = results_in(channel->sent.value_or(ByteVector()), 12);
  ASSERT_EQ(results.size(), 5U);
  for (std::size_t i = 0; i < results.size(); ++i) {
    EXPECT_EQ(results[i].error_code, i < 2 ? ErrorCode::NONE : ErrorCode::KAFKA_STORAGE_ERROR) << i;
    EXPECT_EQ(results[i].base_offset, i < 2 ? static_cast<std::int64_t>(i) + 1 : -1) << i;
  }
}

TEST_F(ProduceMergeTest, EachGetsTheLogAppendTime) {
  broker_.create_topic("stamped", 1, {{"message.timestamp.type", "LogAppendTime"}});
  const auto channel = deliver(std::vector<Produce>(3, {.version = 13, .topic_id = broker_.topic_id("stamped")}));
  const auto results = results_in(channel->sent.value_or(ByteVector()), 13);
  ASSERT_EQ(results.size(), 3U);
  for (const auto& result : results) EXPECT_EQ(result.log_append_time_ms, broker_.clock().now().value);
}

TEST_F(ProduceMergeTest, AFailedWriteFailsAllOfThem) {
  broker_.faults().arm({.counted = io::FileCall::write, .fail_at = 1, .sys_errno = ENOSPC});
  const auto results = results_in(deliver(std::vector<Produce>(3))->sent.value_or(ByteVector()), 12);
  ASSERT_EQ(results.size(), 3U);
  for (const ProduceResponse::Partition& result : results) EXPECT_EQ(result.error_code, ErrorCode::KAFKA_STORAGE_ERROR);
}

TEST_F(ProduceMergeTest, StopsAtTheFirstRequestThatDiffers) {
  const std::vector<Produce> others{
      {.version = 11},
      {.client_id = "produceR"},
      {.transactional_id = "tx"},
      {.acks = -1},
      {.partition = 1},
      {.is_corrupt = true},
      {.batch = {.compression = {record::Codec::lz4, {}}}},
      {.batch = {.producer_id = 7, .producer_epoch = 0, .base_sequence = 0}},
  };
  for (std::size_t i = 0; i < others.size(); ++i) EXPECT_EQ(deliver({{}, {}, others[i], {}})->merged, 1U) << i;
}

TEST_F(ProduceMergeTest, StopsAtAnIncompleteRequestAndAtTheLimit) {
  EXPECT_EQ(deliver(std::vector<Produce>(3), 1)->merged, 1U);
  EXPECT_EQ(deliver(std::vector<Produce>(70))->merged, 63U);
}

TEST_F(ProduceMergeTest, SomeRequestsAreNeverMerged) {
  const std::vector<Produce> kinds{
      {.transactional_id = "tx"},
      {.acks = 0},
      {.batch = {.compression = {record::Codec::lz4, {}}}},
      {.batch = {.producer_id = 7, .producer_epoch = 0, .base_sequence = 0}},
  };
  for (std::size_t i = 0; i < kinds.size(); ++i) EXPECT_EQ(deliver({kinds[i], kinds[i]})->merged, 0U) << i;
}

TEST_F(ProduceMergeTest, AThrottleSeesEveryRequest) {
  struct NoPause final : Throttle {
    DurationMs record(const Exchange& /*request*/, const RequestUsage& /*usage*/) override { return {0}; }
  };
  broker_.start_options.throttle = std::make_shared<NoPause>();
  broker_.restart();
  EXPECT_EQ(deliver(std::vector<Produce>(3))->merged, 0U);
}

}  // namespace
}  // namespace cordwood::broker::produce_merge_test
