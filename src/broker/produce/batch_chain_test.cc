#include "broker/produce/batch_chain.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>

#include "record/builder.h"

namespace cordwood::broker::batch_chain_test {
namespace {

using protocol::ErrorCode;

constexpr ErrorCode kRetriable = ErrorCode::NOT_ENOUGH_REPLICAS;

struct Sent {
  std::int32_t sequence = 0;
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
    topic.name = sent.topic;
    data = {sent.partition, protocol::Records{bytes, {}}};
  }

  ByteVector bytes;
  protocol::ProduceRequest::Topic topic;
  protocol::ProduceRequest::Partition data;
  protocol::ProduceResponse::Partition result;
  ProduceEntry entry{.topic = &topic, .data = &data, .result = &result};
};

class BatchChainTest : public testing::Test {
 protected:
  ErrorCode settle(Request& request, ErrorCode error) {
    request.result.error_code = error;
    return chain_->settle(request.entry);
  }
  void reject(const Sent& sent, ErrorCode error = kRetriable) {
    Request request(sent);
    chain_->link(request.entry);
    settle(request, error);
  }
  ErrorCode admit(const Sent& sent) {
    Request request(sent);
    return settle(request, chain_->link(request.entry));
  }

  BatchChain::FailureCount failures_ = std::make_shared<std::atomic<std::size_t>>(0);
  std::optional<BatchChain> chain_{failures_};
};

TEST_F(BatchChainTest, TheNextBatchGetsTheErrorOnce) {
  reject({5});
  reject({5}, ErrorCode::KAFKA_STORAGE_ERROR);
  EXPECT_EQ(admit({6}), ErrorCode::KAFKA_STORAGE_ERROR);
  EXPECT_EQ(admit({6}), ErrorCode::NONE);
}

TEST_F(BatchChainTest, SoDoesOneThatWasAdmittedEarlier) {
  constexpr ErrorCode kGap = ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER;
  const auto response_after = [&](std::optional<ErrorCode> first_result) {
    Request first({5});
    Request second({6});
    for (Request* request : {&first, &second}) EXPECT_EQ(chain_->link(request->entry), ErrorCode::NONE);
    EXPECT_FALSE(first.entry.transaction_rules.needs_predecessor);
    EXPECT_TRUE(second.entry.transaction_rules.needs_predecessor);
    if (first_result) settle(first, *first_result);
    return settle(second, kGap);
  };
  EXPECT_EQ(response_after(kRetriable), kRetriable);
  EXPECT_EQ(response_after(std::nullopt), BatchChain::kSendAgain);
  EXPECT_EQ(response_after(ErrorCode::NONE), BatchChain::kSendAgain);
  EXPECT_EQ(response_after(kGap), kGap);
}

TEST_F(BatchChainTest, AnInvalidBatchDoesNotHideAnUnfinishedOneBeforeIt) {
  Request first({5});
  chain_->link(first.entry);
  reject({6}, ErrorCode::MESSAGE_TOO_LARGE);
  EXPECT_EQ(admit({7}), BatchChain::kSendAgain);
}

TEST_F(BatchChainTest, ARetryEndsAllRejectionsOfItsProducer) {
  for (const std::int32_t sequence : {5, 6, 7}) reject({sequence});
  for (const std::int32_t sequence : {5, 6, 7, 8}) EXPECT_EQ(admit({sequence}), ErrorCode::NONE) << sequence;
}

TEST_F(BatchChainTest, OtherConnectionsProducersAndPartitionsAreIndependent) {
  reject({5});
  for (const std::int32_t sequence : {5, 6}) {
    Request elsewhere({sequence});
    EXPECT_EQ(BatchChain(failures_).link(elsewhere.entry), ErrorCode::NONE);
    EXPECT_EQ(admit({.sequence = sequence, .producer_id = 8}), ErrorCode::NONE);
    EXPECT_EQ(admit({.sequence = sequence, .topic = "u"}), ErrorCode::NONE);
    EXPECT_EQ(admit({.sequence = sequence, .partition = 1}), ErrorCode::NONE);
  }
  EXPECT_EQ(admit({6}), kRetriable);
}

TEST_F(BatchChainTest, ANewEpochInheritsNothing) {
  reject({5});
  EXPECT_EQ(admit({.sequence = 6, .producer_epoch = 1}), ErrorCode::NONE);
}

TEST_F(BatchChainTest, ErrorsThatClientsDoNotRetryAreNotPassedOn) {
  for (const ErrorCode error : {ErrorCode::MESSAGE_TOO_LARGE, ErrorCode::CORRUPT_MESSAGE}) {
    reject({5}, error);
    EXPECT_EQ(admit({6}), ErrorCode::NONE);
  }
}

TEST_F(BatchChainTest, SequencesWrapAround) {
  reject({INT32_MAX});
  EXPECT_EQ(admit({0}), kRetriable);
}

TEST_F(BatchChainTest, FailuresCountUntilTheirRetryOrTheEndOfTheirConnection) {
  for (const std::int32_t sequence : {5, 6}) reject({sequence});
  reject({.partition = 1});
  EXPECT_EQ(*failures_, 2U);
  admit({5});
  EXPECT_EQ(*failures_, 1U);
  chain_.reset();
  EXPECT_EQ(*failures_, 0U);
}

}  // namespace
}  // namespace cordwood::broker::batch_chain_test
