// TxnOffsetCommit through a whole broker, with the real transaction coordinator and its markers.
#include <gtest/gtest.h>

#include "broker/broker_testing.h"
#include "broker/groups/coordinator.h"
#include "broker/transactions/coordinator.h"
#include "protocol/messages/add_offsets_to_txn.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/end_txn.h"
#include "protocol/messages/init_producer_id.h"
#include "protocol/messages/txn_offset_commit.h"

namespace cordwood::broker::groups::transactional_commit_test {
namespace {

using namespace protocol;

// The parameter is the version of TxnOffsetCommit. From version 5 on, the client uses transaction version 2.
class TransactionalOffsetsTest : public testing::TestWithParam<std::int16_t> {
 public:
  TransactionalOffsetsTest() {
    broker.create_topic("t", 2);
    broker.create_topic(kOffsetsTopic, 1, {{"cleanup.policy", "compact"}});
    broker.create_topic("__transaction_state", 1, {{"cleanup.policy", "compact"}});
    init_producer();
  }

  static bool adds_implicitly() { return GetParam() >= 5; }

  void init_producer() {
    const auto response = broker.call<InitProducerIdResponse>(
        InitProducerIdRequest{.transactional_id = "tx", .transaction_timeout_ms = 60'000}, 5);
    ASSERT_EQ(response->error_code, ErrorCode::NONE);
    producer_id = response->producer_id;
    epoch = response->producer_epoch;
  }

  void begin() {
    if (adds_implicitly()) return;
    const AddOffsetsToTxnRequest request{"tx", producer_id, epoch, "g"};
    ASSERT_EQ(broker.call<AddOffsetsToTxnResponse>(request, 3)->error_code, ErrorCode::NONE);
  }

  // Returns once the marker has decided the offsets.
  void end(bool commits) {
    const auto response =
        broker.call<EndTxnResponse>(EndTxnRequest{"tx", producer_id, epoch, commits}, adds_implicitly() ? 5 : 3);
    ASSERT_EQ(response->error_code, ErrorCode::NONE);
    if (adds_implicitly()) epoch = response->producer_epoch;
    broker.step_until([this] { return broker->transactions().view_open().empty(); });
  }

  TxnOffsetCommitRequest commit_request(std::int64_t offset) {
    TxnOffsetCommitRequest request{
        .transactional_id = "tx", .group_id = "g", .producer_id = producer_id, .producer_epoch = epoch};
    request.topics.push_back({.name = "t", .topic_id = broker.topic_id("t")});
    request.topics.back().partitions.emplace_back().committed_offset = offset;
    return request;
  }
  ErrorCode send(const TxnOffsetCommitRequest& request) {
    return broker.call<TxnOffsetCommitResponse>(request, GetParam())->topics.at(0).partitions.at(0).error_code;
  }
  void commit_in_transaction(std::int64_t offset) {
    begin();
    ASSERT_EQ(send(commit_request(offset)), ErrorCode::NONE);
  }

  void commit_directly(std::int64_t offset) {
    OffsetCommitRequest request{.group_id = "g", .generation_id_or_member_epoch = -1};
    request.topics.emplace_back().name = "t";
    request.topics.back().partitions.emplace_back().committed_offset = offset;
    ASSERT_EQ(broker.call<OffsetCommitResponse>(request, 8)->topics.at(0).partitions.at(0).error_code, ErrorCode::NONE);
  }

  // Returns the offset of t-0, followed by " unstable" if a fetch with require_stable fails.
  std::string fetched() {
    OffsetFetchRequest request{.group_id = "g"};
    request.topics.emplace().push_back({.name = "t", .partition_indexes = {0, 1}});
    const auto plain = broker.call<OffsetFetchResponse>(request, 7)->topics.at(0).partitions;
    request.require_stable = true;
    const auto stable = broker.call<OffsetFetchResponse>(request, 7)->topics.at(0).partitions;
    EXPECT_EQ(stable.at(1).error_code, ErrorCode::NONE);
    const bool is_unstable = stable.at(0).error_code == ErrorCode::UNSTABLE_OFFSET_COMMIT;
    EXPECT_EQ(stable.at(0).committed_offset, is_unstable ? -1 : plain.at(0).committed_offset);
    return std::to_string(plain.at(0).committed_offset) + (is_unstable ? " unstable" : "");
  }
  void expect_fetched_also_after_restart(const std::string& expected) {
    EXPECT_EQ(fetched(), expected);
    broker.restart();
    EXPECT_EQ(fetched(), expected) << "after a restart";
  }

  TestBroker broker;
  std::int64_t producer_id = -1;
  std::int16_t epoch = -1;
};

TEST_P(TransactionalOffsetsTest, MarkersDecidePendingOffsets) {
  commit_in_transaction(10);
  expect_fetched_also_after_restart("-1 unstable");
  end(true);
  expect_fetched_also_after_restart("10");
  commit_in_transaction(20);
  EXPECT_EQ(fetched(), "10 unstable");
  end(false);
  expect_fetched_also_after_restart("10");

  commit_in_transaction(30);
  commit_directly(5);
  end(true);
  expect_fetched_also_after_restart("5");
}

TEST_P(TransactionalOffsetsTest, WritesOutsideTheTransactionAreRejected) {
  if (!adds_implicitly()) {
    EXPECT_EQ(send(commit_request(1)),
              GetParam() == 4 ? ErrorCode::TRANSACTION_ABORTABLE : ErrorCode::INVALID_TXN_STATE);
  }
  begin();
  TxnOffsetCommitRequest request = commit_request(1);
  request.producer_id += 1;
  EXPECT_EQ(send(request), ErrorCode::INVALID_PRODUCER_ID_MAPPING);
  request = commit_request(1);
  request.group_id = "";
  EXPECT_EQ(send(request), ErrorCode::INVALID_GROUP_ID);
  request = commit_request(1);
  request.topics.back() = {.name = "missing", .partitions = request.topics.back().partitions};
  EXPECT_EQ(send(request), GetParam() >= 6 ? ErrorCode::UNKNOWN_TOPIC_ID : ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  if (GetParam() >= 3) {
    request = commit_request(1);
    request.generation_id_or_member_epoch = 3;
    EXPECT_EQ(send(request), GetParam() >= 6 ? ErrorCode::GROUP_ID_NOT_FOUND : ErrorCode::ILLEGAL_GENERATION);
  }
  EXPECT_EQ(fetched(), "-1");

  const TxnOffsetCommitRequest of_zombie = commit_request(2);
  ASSERT_EQ(send(of_zombie), ErrorCode::NONE);
  end(false);
  init_producer();
  EXPECT_EQ(send(of_zombie), ErrorCode::INVALID_PRODUCER_EPOCH);
  expect_fetched_also_after_restart("-1");
}

TEST_P(TransactionalOffsetsTest, DeletedOffsetsDoNotComeBackWithTheCommit) {
  commit_in_transaction(10);
  EXPECT_EQ(broker.call<DeleteGroupsResponse>(DeleteGroupsRequest{.groups_names = {"g"}}, 2)->results.at(0).error_code,
            ErrorCode::NONE);
  EXPECT_EQ(fetched(), "-1");
  end(true);
  expect_fetched_also_after_restart("-1");

  commit_in_transaction(20);
  broker.call<DeleteTopicsResponse>(DeleteTopicsRequest{.topic_names = {"t"}, .timeout_ms = 30'000}, 5);
  broker.create_topic("t", 2);
  end(true);
  expect_fetched_also_after_restart("-1");
}

TEST_P(TransactionalOffsetsTest, CompactionKeepsWhatTheMarkersDecided) {
  const auto compact = [&] {
    const auto log = broker->logs().find({kOffsetsTopic, PartitionId{0}});
    storage::LogConfig config = log->config();
    config.min_cleanable_dirty_ratio = 0;
    log->update_config(config);
    ASSERT_TRUE(log->roll().has_value());
    broker->logs().cleaner().clean_once();
  };
  commit_in_transaction(10);
  end(true);
  commit_in_transaction(20);
  end(false);
  commit_in_transaction(30);
  compact();
  expect_fetched_also_after_restart("10 unstable");
  commit_directly(5);
  end(true);
  compact();
  expect_fetched_also_after_restart("5");
}

INSTANTIATE_TEST_SUITE_P(Versions, TransactionalOffsetsTest, testing::Values(0, 4, 5, 6));

}  // namespace
}  // namespace cordwood::broker::groups::transactional_commit_test
