// The wire behaviour of InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn, EndTxn, DescribeTransactions and
// ListTransactions. The state machine behind them is tested in broker/transactions/.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "broker/authorizer.h"
#include "broker/transactions/coordinator_testing.h"
#include "protocol/messages/add_offsets_to_txn.h"
#include "protocol/messages/describe_transactions.h"
#include "protocol/messages/list_transactions.h"

namespace cordwood::broker::transaction_handlers_test {
namespace {

using namespace protocol;
using transactions::TestProducer;
using transactions::TransactionalBroker;
using Lines = std::vector<std::string>;

template <class Topic>
Lines lines_of(const std::vector<Topic>& topics) {
  Lines lines;
  for (const Topic& topic : topics) {
    for (const auto& partition : topic.results_by_partition) {
      lines.push_back(
          fmt::format("{}-{} {}", topic.name, partition.partition_index, name_of(partition.partition_error_code)));
    }
  }
  return lines;
}

class TransactionHandlersTest : public ::testing::Test {
 protected:
  Lines add(const AddPartitionsToTxnRequest& request, std::int16_t version = 3) {
    return lines_of(broker_->call<AddPartitionsToTxnResponse>(request, version)->results_by_topic_v3_and_below);
  }
  ErrorCode add_offsets(const TestProducer& producer, const std::string& group, std::int16_t version = 4) {
    const AddOffsetsToTxnRequest request{producer.transactional_id, producer.id, producer.epoch, group};
    return broker_->call<AddOffsetsToTxnResponse>(request, version)->error_code;
  }
  DescribeTransactionsResponse::State describe(const std::string& id) {
    return broker_->call<DescribeTransactionsResponse>(DescribeTransactionsRequest{{id}}, 0)->transaction_states.at(0);
  }
  Lines list(const ListTransactionsRequest& request) {
    const auto response = broker_->call<ListTransactionsResponse>(request, 2);
    if (response->error_code != ErrorCode::NONE) return {std::string(name_of(response->error_code))};
    Lines lines;
    for (const std::string& state : response->unknown_state_filters) lines.push_back("unknown " + state);
    for (const auto& state : response->transaction_states) {
      lines.push_back(fmt::format("{} {} {}", state.transactional_id, state.producer_id, state.transaction_state));
    }
    return lines;
  }

  TransactionalBroker broker_;
};

TEST_F(TransactionHandlersTest, InitChecksTheIdAndTheTimeout) {
  InitProducerIdRequest request = TransactionalBroker::init_request({"tx", -1, -1, {}});
  for (const std::int32_t timeout : {-1, 0, 900'001}) {
    request.transaction_timeout_ms = timeout;
    const auto response = broker_->call<InitProducerIdResponse>(request, 5);
    EXPECT_EQ(response->error_code, ErrorCode::INVALID_TRANSACTION_TIMEOUT);
    EXPECT_EQ(response->producer_id, -1);
    EXPECT_EQ(response->producer_epoch, -1);
  }
  request.transaction_timeout_ms = 900'000;
  for (const std::string& id : {std::string("\n\x1b[0m"), std::string(32'767, 'x')}) {
    request.transactional_id = id;
    EXPECT_EQ(broker_->call<InitProducerIdResponse>(request, 5)->error_code, ErrorCode::NONE);
    broker_->restart();
    EXPECT_EQ(describe(id).transaction_timeout_ms, 900'000);
  }
}

TEST_F(TransactionHandlersTest, OldVersionsDoNotKnowProducerFenced) {
  const TestProducer zombie = broker_.init("tx");
  broker_.init("tx");
  for (const bool is_old : {true, false}) {
    const ErrorCode expected = is_old ? ErrorCode::INVALID_PRODUCER_EPOCH : ErrorCode::PRODUCER_FENCED;
    const std::int16_t version = is_old ? 1 : 2;
    const auto init = TransactionalBroker::init_request(zombie);
    EXPECT_EQ(broker_->call<InitProducerIdResponse>(init, is_old ? 3 : 4)->error_code, expected);
    EXPECT_EQ(add(TransactionalBroker::add_request(zombie, {"a"}), version),
              Lines{fmt::format("a-0 {}", name_of(expected))});
    EXPECT_EQ(add_offsets(zombie, "g", version), expected);
    EXPECT_EQ(broker_->call<EndTxnResponse>(TransactionalBroker::end_request(zombie, true), version)->error_code,
              expected);
  }
}

TEST_F(TransactionHandlersTest, OneBadPartitionKeepsAllFromBeingAdded) {
  const TestProducer producer = broker_.init("tx");
  auto request = TransactionalBroker::add_request(producer, {"__transaction_state", "a", "missing"});
  request.v3_and_below_topics[1].partitions = {0, 1, 0};
  EXPECT_EQ(add(request), (Lines{"__transaction_state-0 TOPIC_AUTHORIZATION_FAILED", "a-0 OPERATION_NOT_ATTEMPTED",
                                 "a-1 UNKNOWN_TOPIC_OR_PARTITION", "missing-0 UNKNOWN_TOPIC_OR_PARTITION"}));
  EXPECT_EQ(describe("tx").transaction_state, "Empty");
}

TEST_F(TransactionHandlersTest, ABrokerAddsAndVerifiesForSeveralTransactions) {
  const TestProducer verified = broker_.init("verified");
  ASSERT_EQ(broker_.add(verified, {"b"}), ErrorCode::NONE);
  const TestProducer added = broker_.init("added");
  AddPartitionsToTxnRequest request;
  EXPECT_TRUE(broker_->call<AddPartitionsToTxnResponse>(request, 5)->results_by_transaction.empty());
  request.transactions = {{"verified", verified.id, verified.epoch, true, {{"b", {0}}, {"a", {0}}}},
                          {"added", added.id, added.epoch, false, {{"a", {0}}}},
                          {"unknown", 0, 0, true, {{"a", {0}}}},
                          {"", 0, 0, false, {{"a", {0}}}}};
  const auto results = broker_->call<AddPartitionsToTxnResponse>(request, 5)->results_by_transaction;
  ASSERT_EQ(results.size(), 4U);
  EXPECT_EQ(results[0].transactional_id, "verified");
  EXPECT_EQ(lines_of(results[0].topic_results), (Lines{"a-0 TRANSACTION_ABORTABLE", "b-0 NONE"}));
  EXPECT_EQ(lines_of(results[1].topic_results), Lines{"a-0 NONE"});
  EXPECT_EQ(lines_of(results[2].topic_results), Lines{"a-0 INVALID_PRODUCER_ID_MAPPING"});
  EXPECT_EQ(lines_of(results[3].topic_results), Lines{"a-0 INVALID_REQUEST"});
  EXPECT_EQ(describe("verified").topics.size(), 1U);
  EXPECT_EQ(describe("added").transaction_state, "Ongoing");
}

TEST_F(TransactionHandlersTest, Describe) {
  EXPECT_EQ(describe("").error_code, ErrorCode::INVALID_REQUEST);
  EXPECT_EQ(describe("tx").error_code, ErrorCode::TRANSACTIONAL_ID_NOT_FOUND);
  const TestProducer producer = broker_.init("tx");
  EXPECT_EQ(describe("tx").transaction_start_time_ms, -1);
  ASSERT_EQ(broker_.add(producer, {"a"}), ErrorCode::NONE);
  ASSERT_EQ(add_offsets(producer, "g"), ErrorCode::NONE);
  const DescribeTransactionsResponse::State expected{ErrorCode::NONE,
                                                     "tx",
                                                     "Ongoing",
                                                     TransactionalBroker::kTimeoutMs,
                                                     broker_->clock().now().value,
                                                     producer.id,
                                                     producer.epoch,
                                                     {{"__consumer_offsets", {0}}, {"a", {0}}}};
  EXPECT_EQ(describe("tx"), expected);
}

TEST_F(TransactionHandlersTest, ListFilters) {
  broker_.init("idle");
  ASSERT_EQ(broker_.add(broker_.init("open-old"), {"a"}), ErrorCode::NONE);
  broker_.advance({100});
  ASSERT_EQ(broker_.add(broker_.init("open-new"), {"a"}), ErrorCode::NONE);
  const std::string idle = "idle 0 Empty";
  const std::string old = "open-old 1 Ongoing";
  const std::string recent = "open-new 2 Ongoing";
  EXPECT_EQ(list({{}, {}, -1, ""}), (Lines{idle, recent, old}));
  EXPECT_EQ(list({{"Ongoing", "ongoing", "Dead"}, {}, -1, {}}), (Lines{"unknown ongoing", recent, old}));
  EXPECT_EQ(list({{"Nothing"}, {}, -1, {}}), Lines{"unknown Nothing"});
  EXPECT_EQ(list({{}, {2, 0, 9}, -1, {}}), (Lines{idle, recent}));
  EXPECT_EQ(list({{}, {}, 99, {}}), (Lines{idle, old}));
  EXPECT_EQ(list({{}, {}, 100, {}}), Lines{idle});
  EXPECT_EQ(list({{}, {}, INT64_MAX, {}}), Lines{});
  EXPECT_EQ(list({{}, {}, -1, "open-o.*"}), Lines{old});
  EXPECT_EQ(list({{}, {}, -1, "open"}), Lines{});
  EXPECT_EQ(list({{}, {}, -1, "("}), Lines{"INVALID_REGULAR_EXPRESSION"});
}

// Denies everything on the cluster, on the topic "b", and on any resource named "secret".
class SelectiveAuthorizer final : public Authorizer {
 public:
  Verdict authorize(const Exchange& /*request*/, Operation /*operation*/, Resource resource,
                    std::string_view name) const override {
    return resource == Resource::cluster || name == "b" || name == "secret" ? Verdict::denied : Verdict::allowed;
  }
};

TEST_F(TransactionHandlersTest, Authorization) {
  TestProducer secret = broker_.init("secret");
  const TestProducer producer = broker_.init("tx");
  ASSERT_EQ(broker_.add(producer, {"a", "b"}), ErrorCode::NONE);
  broker_->start_options.authorizer = std::make_shared<SelectiveAuthorizer>();
  broker_->restart();

  constexpr ErrorCode kDenied = ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
  EXPECT_EQ(broker_->call<InitProducerIdResponse>(TransactionalBroker::init_request(secret), 5)->error_code, kDenied);
  EXPECT_EQ(broker_.add(secret, {"a"}), kDenied);
  EXPECT_EQ(add_offsets(secret, "g"), kDenied);
  EXPECT_EQ(broker_.end(secret, false, transactions::TransactionVersion::v2), kDenied);
  EXPECT_EQ(describe("secret").error_code, kDenied);
  EXPECT_EQ(list({}), Lines{"tx 1 Ongoing"});

  EXPECT_EQ(broker_.add(producer, {"b"}), ErrorCode::TOPIC_AUTHORIZATION_FAILED);
  EXPECT_EQ(add_offsets(producer, "secret"), ErrorCode::GROUP_AUTHORIZATION_FAILED);
  EXPECT_EQ(describe("tx").topics, (std::vector<DescribeTransactionsResponse::Topic>{{"a", {0}}}));
  EXPECT_EQ(broker_->call<AddPartitionsToTxnResponse>(AddPartitionsToTxnRequest{}, 4)->error_code,
            ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
}

}  // namespace
}  // namespace cordwood::broker::transaction_handlers_test
