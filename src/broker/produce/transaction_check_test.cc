// Transactional Produce against the real coordinator, in both generations of the protocol.
#include <gtest/gtest.h>

#include "broker/broker_testing.h"
#include "broker/handlers/transactional_requests_testing.h"
#include "broker/replication/delayed_operation.h"
#include "protocol/messages/incremental_alter_configs.h"

namespace cordwood::broker::transaction_check_test {
namespace {

using namespace transactional_testing;
using protocol::ErrorCode;
using protocol::ProduceResponse;
using Batches = std::vector<std::pair<TopicPartition, ByteVector>>;

const TopicPartition kFirst{"t", PartitionId{0}};
const TopicPartition kSecond{"t", PartitionId{1}};

class TransactionalProduce : public testing::Test {
 protected:
  TransactionalProduce() {
    broker_.create_topic("t", 2);
    broker_.create_topic("__transaction_state", 1);
    const auto response = broker_.call<protocol::InitProducerIdResponse>(init_request("tx", {60'000}), 5);
    producer_ = {"tx", response->producer_id, response->producer_epoch};
  }

  ByteVector batch(const Identity& producer, std::int32_t sequence) {
    return one_record_batch(producer, sequence, broker_.clock().now(), "key", "value");
  }
  ProduceResponse::Partition produce(const Identity& producer, std::int32_t sequence, std::int16_t version) {
    const Batches batches{{kFirst, batch(producer, sequence)}};
    return broker_.call<ProduceResponse>(produce_request(producer, batches), version)
        ->responses.at(0)
        .partition_responses.at(0);
  }
  ErrorCode produce(std::int32_t sequence, std::int16_t version) {
    return produce(producer_, sequence, version).error_code;
  }
  void add(const TopicPartition& partition) {
    broker_.call<protocol::AddPartitionsToTxnResponse>(add_partition_request(producer_, partition),
                                                       kClientAddPartitions);
  }
  void commit(std::int16_t version) {
    const auto response = broker_.call<protocol::EndTxnResponse>(end_request(producer_, End::commit), version);
    ASSERT_EQ(response->error_code, ErrorCode::NONE);
    if (version >= kNewEndTxn) producer_.epoch = response->producer_epoch;
    broker_.step();
  }
  // Hands a request in without running the I/O pool, which TestBroker::send() would do.
  Waiting<ProduceResponse> hand_in(const Batches& batches, const Identity& producer, std::int16_t version) {
    protocol::Encoder body(protocol::ProduceRequest::form(version));
    encode(produce_request(producer, batches), body, version);
    const auto connection = broker_.connection();
    return {broker_, connection, connection->send(*broker_, 0, version, body.take()).value(), version};
  }
  // Leaves a batch in the partition's queue, so that a verification has to wait for the I/O pool.
  void queue_plain_batch() {
    queued_ = batch({}, -1);
    partition(kFirst).queue_appends({MutableBytesView(queued_)}, storage::AppendOrigin::client, [](const auto&) {});
  }
  Partition& partition(const TopicPartition& name) { return *broker_->partitions().find(name); }
  std::int64_t log_end(const TopicPartition& name = kFirst) { return partition(name).log()->log_end_offset().value; }
  std::int64_t last_stable() { return partition(kFirst).log()->last_stable_offset().value; }

  ByteVector queued_;
  TestBroker broker_;
  Identity producer_;
};

TEST_F(TransactionalProduce, APartitionThatWasNotAddedIsRejectedWithTheCodeOfTheVersion) {
  const ProduceResponse::Partition old = produce(producer_, 0, 10);
  EXPECT_EQ(old.error_code, ErrorCode::INVALID_TXN_STATE);
  EXPECT_EQ(old.error_message, "Partition was not added to the transaction");
  const ProduceResponse::Partition newer = produce(producer_, 0, 11);
  EXPECT_EQ(newer.error_code, ErrorCode::TRANSACTION_ABORTABLE);
  EXPECT_EQ(newer.error_message, std::nullopt);
  EXPECT_EQ(log_end(), 0);
}

TEST_F(TransactionalProduce, EachPartitionHasItsOwnResult) {
  add(kSecond);
  const Batches batches{{kFirst, batch(producer_, 0)},
                        {kSecond, batch(producer_, 0)},
                        {{"unknown", PartitionId{0}}, batch({"tx", 99, 0}, 0)}};
  const auto response = broker_.call<ProduceResponse>(produce_request(producer_, batches), kOldProduce);
  EXPECT_EQ(response->responses.at(0).partition_responses.at(0).error_code, ErrorCode::INVALID_TXN_STATE);
  EXPECT_EQ(response->responses.at(0).partition_responses.at(1).error_code, ErrorCode::NONE);
  EXPECT_EQ(response->responses.at(1).partition_responses.at(0).error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
}

TEST_F(TransactionalProduce, ALateBatchOpensNoTransaction) {
  add(kFirst);
  EXPECT_EQ(produce(0, kOldProduce), ErrorCode::NONE);
  EXPECT_EQ(last_stable(), 0);
  commit(kOldEndTxn);
  EXPECT_EQ(produce(1, kOldProduce), ErrorCode::INVALID_TXN_STATE);
  EXPECT_EQ(last_stable(), 2);
  EXPECT_EQ(log_end(), 2);
}

TEST_F(TransactionalProduce, AMarkerBetweenTheVerificationAndTheAppendRejectsTheBatch) {
  broker_.produce("t", 0, {"opens the segment"});
  add(kFirst);
  auto verified = hand_in({{kFirst, batch(producer_, 0)}}, producer_, kOldProduce);
  ByteVector marker = record::make_marker_batch({.producer_id = {producer_.producer_id}, .producer_epoch = {0}});
  ASSERT_EQ(partition(kFirst).append(marker, storage::AppendOrigin::coordinator).base_offset, Offset{1});
  EXPECT_EQ(verified.get()->responses.at(0).partition_responses.at(0).error_code, ErrorCode::INVALID_TXN_STATE);
  EXPECT_EQ(last_stable(), log_end());
}

TEST_F(TransactionalProduce, Version12AddsThePartitionAndRestartsTheSequenceWithEachEpoch) {
  EXPECT_EQ(produce(5, kNewProduce), ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
  EXPECT_EQ(produce(0, kNewProduce), ErrorCode::NONE);
  const Identity previous = producer_;
  commit(kNewEndTxn);
  EXPECT_EQ(last_stable(), 2);
  EXPECT_EQ(produce(previous, 1, kNewProduce).error_code, ErrorCode::INVALID_PRODUCER_EPOCH);
  EXPECT_EQ(produce(1, kNewProduce), ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
  EXPECT_EQ(produce(0, kNewProduce), ErrorCode::NONE);
}

TEST_F(TransactionalProduce, AnotherEpochOrProducerIdIsRejectedByTheCoordinator) {
  add(kFirst);
  for (const std::int16_t version : {kOldProduce, kNewProduce}) {
    EXPECT_EQ(produce({"tx", producer_.producer_id, 4}, 0, version).error_code, ErrorCode::INVALID_PRODUCER_EPOCH);
    EXPECT_EQ(produce({"tx", 99, 0}, 0, version).error_code, ErrorCode::INVALID_PRODUCER_ID_MAPPING);
  }
}

TEST_F(TransactionalProduce, WithoutVerificationOnlyVersion12AsksTheCoordinator) {
  protocol::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = 4;
  auto& setting = resource.configs.emplace_back();
  setting.name = "transaction.partition.verification.enable";
  setting.value = "false";
  broker_.call<protocol::IncrementalAlterConfigsResponse>(request, 1);
  const Identity stranger{"unknown", 99, 0};
  EXPECT_EQ(produce(stranger, 0, kNewProduce).error_code, ErrorCode::INVALID_PRODUCER_ID_MAPPING);
  EXPECT_EQ(produce(stranger, 0, kOldProduce).error_code, ErrorCode::NONE);
}

TEST_F(TransactionalProduce, ARequestThatWaitsForItsVerificationKeepsItsPlaceInTheOrder) {
  auto plain = hand_in({{kSecond, batch({}, -1)}}, {}, kNewProduce);
  queue_plain_batch();
  auto waiting = hand_in({{kFirst, batch(producer_, 0)}, {kSecond, batch(producer_, 0)}}, producer_, kNewProduce);
  EXPECT_EQ(broker_->delayed_operations().size(), 1u);
  EXPECT_EQ(plain.get()->responses.at(0).partition_responses.at(0).base_offset, 0);
  const auto response = waiting.get();
  for (const auto& result : response->responses.at(0).partition_responses) EXPECT_EQ(result.base_offset, 1);
}

TEST_F(TransactionalProduce, ADisconnectDuringTheVerificationAppendsNothing) {
  queue_plain_batch();
  auto waiting = hand_in({{kFirst, batch(producer_, 0)}}, producer_, kNewProduce);
  broker_.disconnect(broker_.connection());
  EXPECT_EQ(waiting.outcome().kind, TestOutcome::Kind::closed);
  EXPECT_EQ(log_end(), 1);
  EXPECT_EQ(broker_->delayed_operations().size(), 0u);
}

TEST_F(TransactionalProduce, ARequestOfTheWorkerIsVerifiedToo) {
  Batches batches{{kFirst, batch(producer_, 0)}};
  for (int i = 0; i < 5100; ++i) batches.push_back({{"t", PartitionId{2 + i}}, {}});
  queue_plain_batch();
  const auto response = broker_.call<ProduceResponse>(produce_request(producer_, batches), kNewProduce);
  EXPECT_EQ(response->responses.at(0).partition_responses.at(0).base_offset, 1);
  commit(kNewEndTxn);
  EXPECT_EQ(last_stable(), 3);
}

}  // namespace
}  // namespace cordwood::broker::transaction_check_test
