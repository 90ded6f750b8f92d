// When a Produce request lets the next one of its connection start, with the real RequestQueue and without a socket.
// tests/simulation/leader_test.cc has the cases of a cluster member.
#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/request_limits.h"
#include "broker/api/request_worker.h"
#include "broker/broker_testing.h"
#include "broker/produce/context.h"
#include "broker/simulation/owned_frame.h"
#include "protocol/messages/alter_client_quotas.h"
#include "protocol/messages/produce.h"
#include "protocol/request_queue.h"
#include "record/builder.h"

namespace cordwood::broker::pipelining_test {
namespace {

using protocol::ProduceRequest;
using State = protocol::RequestQueue::State;

// Takes the calls of requests to a queue, on its loop.
class QueueChannel final : public protocol::ResponseChannel, public std::enable_shared_from_this<QueueChannel> {
 public:
  QueueChannel(const Clock& clock, Executor& loop) : queue(clock), loop_(loop) {}

  void send(std::uint64_t sequence, protocol::Payload payload) override {
    on_loop([this, sequence, payload = std::move(payload)] { queue.respond(sequence, payload); });
  }
  void send_nothing(std::uint64_t sequence) override {
    on_loop([this, sequence] { queue.respond_nothing(sequence); });
  }
  void close(std::uint64_t sequence, std::string why) override {
    on_loop([this, sequence, why = std::move(why)] { queue.fail(sequence, why); });
  }
  void close_after(std::uint64_t sequence, std::string why) override {
    on_loop([this, sequence, why = std::move(why)] { queue.close_after(sequence, why); });
  }
  void allow_pipelining(std::uint64_t sequence, std::int16_t api_key) override {
    on_loop([this, sequence, api_key] { queue.allow_pipelining(sequence, api_key); });
  }

  protocol::RequestQueue queue;

 private:
  void on_loop(std::function<void()> call) {
    if (!RequestWorker::is_current_thread()) return call();
    loop_.post([self = shared_from_this(), call = std::move(call)] { call(); });
  }

  Executor& loop_;
};

struct BatchShape {
  std::optional<std::int32_t> sequence = std::nullopt;
  std::size_t value_size = 5;
  record::Codec codec = record::Codec::none;
};

ByteVector batch_of(const BatchShape& shape = {}) {
  record::BatchOptions options;
  options.compression.codec = shape.codec;
  if (shape.sequence) {
    options.producer_id = 7;
    options.producer_epoch = 0;
    options.base_sequence = *shape.sequence;
  }
  record::BatchBuilder builder(options);
  builder.add(TimestampMs{1'700'000'000'000}, {}, as_bytes(std::string(shape.value_size, 'v')));
  return builder.build();
}

class ProducePipelining : public testing::Test {
 protected:
  ProducePipelining() {
    broker_.create_topic("t", 2);
    broker_.produce("t", 0, {"first"});
    broker_.produce("t", 1, {"first"});
  }

  // Starts a request with batches for partitions 0, 1 and so on. Returns the state of the queue after that.
  State start(const std::vector<ByteVector>& batches, std::int16_t acks, const std::string& topic = "t") {
    constexpr std::int16_t kVersion = 12;
    ProduceRequest request;
    request.acks = acks;
    auto& data = request.topic_data.emplace_back();
    data.name = topic;
    for (const ByteVector& batch : batches) {
      data.partition_data.push_back(
          {static_cast<std::int32_t>(data.partition_data.size()), protocol::Records{batch, {}}});
    }
    protocol::Encoder encoder(ProduceRequest::form(kVersion));
    protocol::encode_request_header({.api_key = ProduceRequest::kApiKey, .version = kVersion, .client_id = "c"},
                                    encoder);
    encode(request, encoder, kVersion);
    ByteVector frame = flatten(encoder.take());
    EXPECT_TRUE(queue().may_start(frame));
    broker_->handle({.frame = std::make_unique<simulation::OwnedFrame>(std::move(frame)),
                     .peer = broker_.connection()->peer,
                     .responder = protocol::Responder(channel_, queue().start()),
                     .received = broker_.clock().monotonic()});
    return queue().state();
  }

  // Returns the number of responses that have left.
  int step() {
    broker_.step();
    int responses = 0;
    for (; queue().next_response() != nullptr; ++responses) queue().pop_response();
    return responses;
  }

  // Holds the partition's next appends in its queue until the loop is stepped.
  void queue_an_append(const std::string& topic = "t") {
    partition(topic).queue_appends({MutableBytesView(queued_)}, storage::AppendOrigin::client, {}, [](const auto&) {});
  }

  protocol::RequestQueue& queue() { return channel_->queue; }
  Partition& partition(const std::string& topic = "t") { return *broker_->partitions().find(topic, PartitionId{0}); }
  std::int64_t log_end() { return partition().log()->log_end_offset().value; }

  ByteVector queued_ = batch_of();
  TestBroker broker_;
  std::shared_ptr<QueueChannel> channel_ =
      std::make_shared<QueueChannel>(broker_.clock(), *broker_.connection()->peer->loop);
};

TEST_F(ProducePipelining, RequestsWithoutIdempotenceShareOneWrite) {
  broker_.faults().arm({.counted = io::FileCall::write});
  for (const int acks : {1, -1, 1}) ASSERT_EQ(start({batch_of()}, static_cast<std::int16_t>(acks)), State::pipelining);
  EXPECT_EQ(step(), 3);
  EXPECT_EQ(broker_.faults().calls(), 1);
}

TEST_F(ProducePipelining, OnASingleNodeNothingFollowsAnIdempotentBatchBeforeItsResponse) {
  std::int32_t sequence = 0;
  for (const int acks : {1, -1}) {
    ASSERT_EQ(start({batch_of()}, 1), State::pipelining);
    EXPECT_EQ(start({batch_of(), batch_of({sequence++})}, static_cast<std::int16_t>(acks)), State::busy);
    broker_.step();
    EXPECT_EQ(queue().state(), State::busy);
    ASSERT_EQ(step(), 2);
  }
}

TEST_F(ProducePipelining, NotEvenWhileThatBatchWaitsForItsFlush) {
  broker_.create_topic("flushed", 1, {{"flush.messages", "1"}});
  for (const bool is_idempotent : {false, true}) {
    queue_an_append("flushed");
    ASSERT_EQ(start({batch_of({is_idempotent ? std::optional(0) : std::nullopt})}, -1, "flushed"), State::busy);
    while (queue().next_response() == nullptr) broker_.step();
    EXPECT_EQ(queue().state(), is_idempotent ? State::busy : State::pipelining);
    ASSERT_EQ(step(), 1);
  }
}

TEST_F(ProducePipelining, AnIdempotentBatchCountsAlsoIfTheRequestIsAppendedInParts) {
  broker_.create_topic("plain", 2, {{"compression.type", "uncompressed"}, {"max.message.bytes", "2000000"}});
  const ByteVector inflating = batch_of({0, 1'100'000, record::Codec::zstd});
  ASSERT_EQ(start({inflating, batch_of()}, 1, "plain"), State::busy);
  while (queue().next_response() == nullptr) broker_.step();
  EXPECT_EQ(queue().state(), State::busy);
  EXPECT_EQ(partition("plain").log()->log_end_offset(), Offset{1});
}

TEST_F(ProducePipelining, NothingFollowsAFailedRequestWithoutAcks) {
  ASSERT_EQ(start({batch_of()}, 1), State::pipelining);
  queue_an_append();
  EXPECT_EQ(start({batch_of(), ByteVector(70)}, 0), State::busy);
  EXPECT_EQ(step(), 1);
  EXPECT_EQ(queue().state(), State::failed);
}

TEST_F(ProducePipelining, AFailureBeyondTheLimitOfTheChainsEndsItsConnection) {
  *broker_->produce_context().chained_failures = BatchChain::kMaxFailures - 1;
  start({batch_of({0})}, 1, "unknown");
  EXPECT_EQ(step(), 1);
  start({batch_of({0})}, 1, "also unknown");
  EXPECT_EQ(step(), 1);
  EXPECT_EQ(queue().state(), State::finished);
}

TEST_F(ProducePipelining, NothingFollowsAnyRequestWithoutAcksBeforeItsOutcome) {
  broker_.create_topic("rolling", 1, {{"segment.bytes", "1048576"}});
  broker_.produce("rolling", 0, {std::string(600'000, 'v')});
  EXPECT_EQ(start({batch_of({.value_size = 600'000})}, 0, "rolling"), State::busy) << "a roll needs the I/O pool";
  step();
  EXPECT_EQ(queue().state(), State::idle);
}

TEST_F(ProducePipelining, RequestsDoNotPileUpBehindAppendsThatWaitForTheDisk) {
  ASSERT_EQ(start({batch_of()}, 1), State::pipelining);
  queue_an_append();
  EXPECT_EQ(start({batch_of()}, 1), State::busy);
  EXPECT_EQ(step(), 2);
  EXPECT_EQ(log_end(), 4);
}

TEST_F(ProducePipelining, AThrottledRequestHoldsBackTheNext) {
  protocol::AlterClientQuotasRequest request;
  auto& entry = request.entries.emplace_back();
  entry.entity.push_back({"client-id", "c"});
  entry.ops.push_back({"producer_byte_rate", 10, false});
  broker_.call<protocol::AlterClientQuotasResponse>(request, 1);
  EXPECT_EQ(start({batch_of({.value_size = 10'000})}, 1), State::busy);
  EXPECT_EQ(step(), 1);
}

TEST_F(ProducePipelining, NothingOvertakesARequestThatMovesToTheWorker) {
  std::promise<void> release;
  broker_->request_worker().post([released = release.get_future().share()] { released.wait(); });
  EXPECT_EQ(start({batch_of()}, 1), State::pipelining);
  EXPECT_EQ(start({batch_of(), batch_of({.value_size = kMaxLoopCodecBytes, .codec = record::Codec::zstd})}, 1),
            State::busy);
  EXPECT_EQ(log_end(), 2) << "the earlier request is appended first";
  EXPECT_EQ(step(), 1);
  EXPECT_EQ(queue().state(), State::busy);
  release.set_value();
  while (step() == 0) {
  }
  EXPECT_EQ(log_end(), 3);
}

}  // namespace
}  // namespace cordwood::broker::pipelining_test
