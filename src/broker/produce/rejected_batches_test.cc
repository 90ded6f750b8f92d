#include "broker/produce/rejected_batches.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>

#include "base/clock.h"
#include "record/builder.h"

namespace cordwood::broker::rejected_batches_test {
namespace {

using protocol::ErrorCode;

constexpr ErrorCode kRetriable = ErrorCode::NOT_ENOUGH_REPLICAS;

struct Sent {
  std::int32_t sequence = 0;
  std::uint64_t connection = 1;
  std::int64_t producer_id = 7;
  std::int16_t producer_epoch = 0;
  std::string topic = "t";
  std::int32_t partition = 0;
};

// A request with one batch of one record.
struct Request {
  explicit Request(const Sent& sent) {
    record::BatchBuilder builder{record::BatchOptions{
        .producer_id = sent.producer_id, .producer_epoch = sent.producer_epoch, .base_sequence = sent.sequence}};
    builder.add(TimestampMs{1}, {}, as_bytes("value"));
    bytes = builder.build();
    peer.connection_id = sent.connection;
    topic.name = sent.topic;
    data = {sent.partition, protocol::Records{bytes, {}}};
  }

  ProduceEntry entry() const { return {.topic = &topic, .data = &data}; }
  record::BatchHeader header() const { return record::BatchView(bytes).header(); }

  ByteVector bytes;
  protocol::Peer peer;
  protocol::ProduceRequest::Topic topic;
  protocol::ProduceRequest::Partition data;
};

class RejectedBatchesTest : public testing::Test {
 protected:
  void reject(const Sent& sent, ErrorCode error = kRetriable) {
    const Request request(sent);
    rejected_.add(request.peer, request.entry(), request.header(), error);
  }
  ErrorCode admit(const Sent& sent) {
    const Request request(sent);
    return rejected_.admit(request.peer, request.entry());
  }

  ManualClock clock_;
  RejectedBatches rejected_{clock_};
};

TEST_F(RejectedBatchesTest, TheNextBatchGetsTheErrorOnce) {
  reject({5});
  reject({5}, ErrorCode::KAFKA_STORAGE_ERROR);
  EXPECT_EQ(admit({6}), ErrorCode::KAFKA_STORAGE_ERROR);
  EXPECT_EQ(admit({6}), ErrorCode::NONE);
}

TEST_F(RejectedBatchesTest, SoDoesOneThatWasAdmittedEarlier) {
  const Request second({6});
  reject({5});
  EXPECT_EQ(rejected_.take_error_before(second.peer, second.entry(), second.header()), kRetriable);
  EXPECT_EQ(rejected_.take_error_before(second.peer, second.entry(), second.header()), std::nullopt);
}

TEST_F(RejectedBatchesTest, ARetryEndsAllRejectionsOfItsProducer) {
  for (const std::int32_t sequence : {5, 6, 7}) reject({sequence});
  for (const std::int32_t sequence : {5, 6, 7, 8}) EXPECT_EQ(admit({sequence}), ErrorCode::NONE) << sequence;
}

TEST_F(RejectedBatchesTest, OtherConnectionsProducersAndPartitionsAreIndependent) {
  reject({5});
  for (const std::int32_t sequence : {5, 6}) {
    EXPECT_EQ(admit({.sequence = sequence, .connection = 0}), ErrorCode::NONE);
    EXPECT_EQ(admit({.sequence = sequence, .connection = 2}), ErrorCode::NONE);
    EXPECT_EQ(admit({.sequence = sequence, .producer_id = 8}), ErrorCode::NONE);
    EXPECT_EQ(admit({.sequence = sequence, .topic = "u"}), ErrorCode::NONE);
    EXPECT_EQ(admit({.sequence = sequence, .partition = 1}), ErrorCode::NONE);
  }
  EXPECT_EQ(admit({6}), kRetriable);
}

TEST_F(RejectedBatchesTest, ANewEpochInheritsNothing) {
  reject({5});
  EXPECT_EQ(admit({.sequence = 6, .producer_epoch = 1}), ErrorCode::NONE);
}

TEST_F(RejectedBatchesTest, ErrorsThatClientsDoNotRetryAreNotPassedOn) {
  for (const ErrorCode error : {ErrorCode::MESSAGE_TOO_LARGE, ErrorCode::CORRUPT_MESSAGE}) {
    reject({5}, error);
    EXPECT_EQ(admit({6}), ErrorCode::NONE);
  }
}

TEST_F(RejectedBatchesTest, SequencesWrapAround) {
  reject({INT32_MAX});
  EXPECT_EQ(admit({0}), kRetriable);
}

TEST_F(RejectedBatchesTest, TheOldestRejectionMakesRoom) {
  reject({.producer_id = 9});
  reject({.producer_id = 8});
  for (std::uint64_t i = 1; i < RejectedBatches::kMaxRejections; ++i) reject({.connection = i});
  EXPECT_EQ(admit({.sequence = 1, .producer_id = 9}), ErrorCode::NONE);
  EXPECT_EQ(admit({.sequence = 1, .producer_id = 8}), kRetriable);
  EXPECT_EQ(admit({1}), kRetriable);
}

TEST_F(RejectedBatchesTest, RejectionsExpire) {
  reject({.partition = 0});
  clock_.advance(DurationMs{1});
  reject({.partition = 1});
  clock_.advance(RejectedBatches::kMaxAge);
  EXPECT_EQ(admit({.sequence = 1, .partition = 0}), ErrorCode::NONE);
  EXPECT_EQ(admit({.sequence = 1, .partition = 1}), kRetriable);
}

}  // namespace
}  // namespace cordwood::broker::rejected_batches_test
