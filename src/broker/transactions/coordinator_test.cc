#include "broker/transactions/coordinator.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cerrno>
#include <memory>
#include <string>
#include <vector>

#include "broker/metadata/topic_name.h"
#include "broker/transactions/coordinator_testing.h"
#include "broker/transactions/transaction_codec.h"
#include "protocol/messages/delete_topics.h"
#include "record/builder.h"

namespace cordwood::broker::transactions::coordinator_test {
namespace {

using enum TransactionState;
using protocol::ErrorCode;

constexpr TransactionVersion kOld = TransactionVersion::v0;
constexpr TransactionVersion kNew = TransactionVersion::v2;
constexpr bool kCommit = true;
constexpr bool kAbort = false;
// A start waits for the recovery of small logs only.
constexpr std::size_t kSlowLogBytes = 400'000;

class TransactionCoordinatorTest : public ::testing::Test {
 protected:
  TestProducer begin(const std::vector<std::string>& topics) {
    TestProducer producer = broker_.init("tx");
    for (const std::string& topic : topics) EXPECT_EQ(broker_.produce(producer, topic, kNew), ErrorCode::NONE);
    return producer;
  }
  TransactionState state() { return broker_.transaction("tx").state; }

  // The disk is full from the given append on. A commit appends its decision, one marker per partition, and its end.
  // Other files are not counted, because background threads write them at any time.
  void fill_disk_at_append(int number) {
    io::FaultyFileSystem& faults = broker_->faults();
    const auto remaining = std::make_shared<std::atomic<int>>(number);
    faults.before_each_call([&faults, remaining](io::FileCall call, const std::string& subject) {
      if (call != io::FileCall::write || !subject.contains(".log") || --*remaining != 0) return;
      faults.arm({.counted = io::FileCall::write,
                  .fail_at = 1,
                  .repeat = io::Fault::Repeat::from_then_on,
                  .sys_errno = ENOSPC});
    });
  }

  // The recovery of `directory` does not end until the gate is opened.
  void crash_and_hold_up(const std::string& directory) {
    for (const auto& log : broker_.broker().logs().all()) ASSERT_TRUE(log->flush());
    broker_->start_options.loading_grace = DurationMs{0};
    broker_->close_gate_for_start("/" + directory + "/0");
    broker_->crash();
    ASSERT_EQ(broker_.broker().partitions().loading(), 1U);
  }

  void store(const EncodedTransaction& encoded) {
    record::BatchBuilder builder({});
    builder.add(broker_->clock().now(), BytesView(encoded.key), BytesView(*encoded.value));
    ByteVector batch = builder.build();
    const auto partition = broker_.broker().partitions().find(metadata::kTransactionState, PartitionId{0});
    ASSERT_EQ(partition->append(batch, storage::AppendOrigin::coordinator).code, ErrorCode::NONE);
  }
  void store_and_restart(const EncodedTransaction& encoded) {
    store(encoded);
    broker_->restart();
  }
  void store_and_restart(const Transaction& transaction) {
    store_and_restart(encode_transaction({"tx", transaction}, kNew));
  }

  TransactionalBroker broker_;
};

TEST_F(TransactionCoordinatorTest, DecidesNothingWhileItsLogHasTooFewReplicasInSync) {
  TestProducer producer = begin({"a"});
  const TopicPartition name{std::string(metadata::kTransactionState), PartitionId{0}};
  const auto partition = broker_.broker().partitions().find(name);
  storage::LogConfig config = partition->log()->config();
  config.min_insync_replicas = 2;
  partition->log()->update_config(config);
  const metadata::PartitionState alone = *broker_.broker().image()->partition(name);
  metadata::PartitionState with_lagging_follower = alone;
  with_lagging_follower.replicas.push_back(NodeId{99});
  ASSERT_TRUE(partition->apply(with_lagging_follower));

  EXPECT_EQ(broker_.end(producer, kCommit, kNew), ErrorCode::COORDINATOR_NOT_AVAILABLE);
  EXPECT_EQ(state(), ongoing);
  EXPECT_EQ(broker_.batches("a"), "data");

  ASSERT_TRUE(partition->apply(alone));
  EXPECT_EQ(broker_.end(producer, kCommit, kNew), ErrorCode::NONE);
}

TEST_F(TransactionCoordinatorTest, BothGenerationsAtEveryFeatureLevel) {
  std::string expected;
  for (const int level : {2, 1, 0}) {
    broker_.set_transaction_version(static_cast<std::int16_t>(level));
    for (const TransactionVersion generation : {kOld, kNew}) {
      TestProducer producer = broker_.init("tx");
      for (const bool commits : {kCommit, kAbort}) {
        const std::int16_t epoch = producer.epoch;
        if (generation == kOld) {
          ASSERT_EQ(broker_.add(producer, {"a", "b"}), ErrorCode::NONE);
        }
        ASSERT_EQ(broker_.produce(producer, "a", generation), ErrorCode::NONE);
        ASSERT_EQ(broker_.produce(producer, "b", generation), ErrorCode::NONE);
        broker_->restart();
        ASSERT_EQ(broker_.end(producer, commits, generation), ErrorCode::NONE);
        step_until([&] { broker_->step(); }, [&] { return state() != prepare_abort; });
        EXPECT_EQ(state(), commits ? complete_commit : complete_abort);
        EXPECT_EQ(broker_.transaction("tx").producer.epoch.value, epoch + (generation == kNew ? 1 : 0));
        expected += std::string(expected.empty() ? "" : " ") + (commits ? "data COMMIT" : "data ABORT");
      }
    }
  }
  EXPECT_EQ(broker_.batches("a"), expected);
  EXPECT_EQ(broker_.batches("b"), expected);
}

TEST_F(TransactionCoordinatorTest, TheLevelChangesWhileATransactionIsOpen) {
  TestProducer producer = begin({"a"});
  broker_.set_transaction_version(0);
  ASSERT_EQ(broker_.end(producer, kCommit, kNew), ErrorCode::NONE);
  ASSERT_EQ(broker_.add(producer, {"a"}), ErrorCode::NONE);
  ASSERT_EQ(broker_.produce(producer, "a", kOld), ErrorCode::NONE);
  broker_.set_transaction_version(2);
  ASSERT_EQ(broker_.end(producer, kCommit, kOld), ErrorCode::NONE);
  EXPECT_EQ(broker_.batches("a"), "data COMMIT data COMMIT");
}

TEST_F(TransactionCoordinatorTest, ANewProducerFencesTheOldOne) {
  TestProducer zombie = begin({"a"});
  const auto request = TransactionalBroker::init_request({"tx", -1, -1, {}});
  EXPECT_EQ(broker_->call<protocol::InitProducerIdResponse>(request, 5)->error_code,
            ErrorCode::CONCURRENT_TRANSACTIONS);
  EXPECT_EQ(broker_.init("tx").epoch, zombie.epoch + 2);
  EXPECT_EQ(broker_.batches("a"), "data ABORT");
  EXPECT_EQ(broker_.produce(zombie, "a", kNew), ErrorCode::INVALID_PRODUCER_EPOCH);
  EXPECT_EQ(broker_.produce(zombie, "b", kNew), ErrorCode::INVALID_PRODUCER_EPOCH);
  EXPECT_EQ(broker_.end(zombie, kCommit, kNew), ErrorCode::PRODUCER_FENCED);
}

TEST_F(TransactionCoordinatorTest, ATransactionTimesOut) {
  TestProducer producer = begin({"a"});
  broker_.advance({TransactionalBroker::kTimeoutMs});
  EXPECT_EQ(state(), ongoing);
  broker_.advance({10'000});
  EXPECT_EQ(state(), complete_abort);
  EXPECT_EQ(broker_.batches("a"), "data ABORT");
  EXPECT_EQ(broker_.end(producer, kCommit, kNew), ErrorCode::INVALID_TXN_STATE);
  EXPECT_EQ(broker_.broker().transactions().counts().timed_out, 1U);
  EXPECT_TRUE(broker_->logger().contains("Transaction \"tx\" is aborted"));
}

TEST_F(TransactionCoordinatorTest, ATransactionFoundOpenTimesOutAtTheFirstCheck) {
  begin({"a"});
  broker_->clock().advance({3'600'000});
  broker_->restart();
  broker_.advance({9'999});
  EXPECT_EQ(state(), ongoing);
  broker_.advance({1});
  EXPECT_EQ(broker_.batches("a"), "data ABORT");
}

TEST_F(TransactionCoordinatorTest, IdleIdsExpire) {
  // Together, their tombstones exceed max.message.bytes.
  for (char name = 'A'; name <= 'z'; ++name) broker_.init(std::string(30'000, name));
  broker_.advance({604'800'000 - 3'600'000});
  broker_.init("tx");
  EXPECT_EQ(broker_.broker().transactions().view_all().size(), 59U);
  broker_.advance({3'600'000});
  EXPECT_EQ(broker_.broker().transactions().counts().expired_ids, 58U);
  broker_->restart();
  const std::vector<TransactionView> left = broker_.broker().transactions().view_all();
  ASSERT_EQ(left.size(), 1U);
  EXPECT_EQ(left[0].transactional_id, "tx");
}

TEST_F(TransactionCoordinatorTest, AnExhaustedEpochIsReplacedByANewProducerId) {
  TestProducer producer = broker_.init("tx");
  Transaction exhausted = broker_.transaction("tx");
  exhausted.producer.epoch.value = producer.epoch = 32766;
  store_and_restart(exhausted);
  ASSERT_EQ(broker_.produce(producer, "a", kNew), ErrorCode::NONE);
  TestProducer retrying = producer;
  ASSERT_EQ(broker_.end(producer, kCommit, kNew), ErrorCode::NONE);
  EXPECT_NE(producer.id, retrying.id);
  EXPECT_EQ(producer.epoch, 0);
  broker_->restart();
  ASSERT_EQ(broker_.end(retrying, kCommit, kNew), ErrorCode::NONE);
  EXPECT_EQ(retrying.id, producer.id);
  ASSERT_EQ(broker_.produce(producer, "a", kNew), ErrorCode::NONE);
  EXPECT_EQ(broker_.batches("a"), "data COMMIT data");
}

TEST_F(TransactionCoordinatorTest, AFailedDecisionIsUndone) {
  TestProducer producer = begin({"a"});
  fill_disk_at_append(1);
  EXPECT_EQ(broker_.end(producer, kCommit, kNew), ErrorCode::NOT_COORDINATOR);
  EXPECT_EQ(state(), ongoing);
  broker_->faults().disarm();
  EXPECT_EQ(broker_.end(producer, kAbort, kNew), ErrorCode::NONE);
  EXPECT_EQ(broker_.batches("a"), "data ABORT");
}

TEST_F(TransactionCoordinatorTest, MarkersAreRetriedAndTheNextTransactionWaitsForThem) {
  TestProducer producer = begin({"a", "b"});
  fill_disk_at_append(3);
  ASSERT_EQ(broker_.end(producer, kCommit, kNew), ErrorCode::NONE);
  EXPECT_EQ(state(), prepare_commit);
  EXPECT_EQ(broker_.transaction("tx").partitions, (std::vector<TopicPartition>{{"b", PartitionId{0}}}));

  auto next = broker_->send<protocol::AddPartitionsToTxnResponse>(TransactionalBroker::add_request(producer, {"a"}), 3);
  broker_.advance({10});
  EXPECT_FALSE(next.done());
  broker_->faults().disarm();
  broker_.advance({20});
  EXPECT_EQ(next.get()->results_by_topic_v3_and_below.at(0).results_by_partition.at(0).partition_error_code,
            ErrorCode::NONE);
  EXPECT_EQ(broker_.batches("a"), "data COMMIT");
  EXPECT_EQ(broker_.batches("b"), "data COMMIT");
}

TEST_F(TransactionCoordinatorTest, ARequestWaitsForMarkersOnlyBriefly) {
  TestProducer producer = begin({"a"});
  fill_disk_at_append(2);
  ASSERT_EQ(broker_.end(producer, kCommit, kNew), ErrorCode::NONE);
  auto next = broker_->send<protocol::InitProducerIdResponse>(TransactionalBroker::init_request(producer), 5);
  broker_.advance({99});
  EXPECT_FALSE(next.done());
  broker_.advance({1});
  EXPECT_EQ(next.get()->error_code, ErrorCode::CONCURRENT_TRANSACTIONS);
  broker_->faults().disarm();
}

TEST_F(TransactionCoordinatorTest, AShutdownLeavesATransactionWithoutMarkersPrepared) {
  TestProducer producer = begin({"a"});
  fill_disk_at_append(2);
  ASSERT_EQ(broker_.end(producer, kCommit, kNew), ErrorCode::NONE);
  broker_->faults().disarm();
  auto waiting = broker_->send<protocol::InitProducerIdResponse>(TransactionalBroker::init_request(producer), 5);
  ASSERT_TRUE(broker_.broker().shut_down());
  EXPECT_EQ(waiting.get()->error_code, ErrorCode::NOT_COORDINATOR);
  EXPECT_EQ(state(), prepare_commit);

  broker_->restart();
  step_until([&] { broker_->step(); }, [&] { return state() == complete_commit; });
  EXPECT_EQ(broker_.batches("a"), "data COMMIT");
}

TEST_F(TransactionCoordinatorTest, AFailedCompletionIsRetriedWithoutNewMarkers) {
  TestProducer producer = begin({"a"});
  fill_disk_at_append(3);
  ASSERT_EQ(broker_.end(producer, kCommit, kNew), ErrorCode::NONE);
  broker_.advance({500});
  EXPECT_EQ(state(), prepare_commit);
  broker_->faults().disarm();
  broker_.advance({500});
  EXPECT_EQ(state(), complete_commit);
  EXPECT_EQ(broker_.batches("a"), "data COMMIT");
}

TEST_F(TransactionCoordinatorTest, ADeletedTopicNeedsNoMarker) {
  TestProducer producer = begin({"a", "b"});
  protocol::DeleteTopicsRequest request;
  request.topic_names = {"a"};
  request.timeout_ms = 30'000;
  ASSERT_EQ(broker_->call<protocol::DeleteTopicsResponse>(request, 5)->responses.at(0).error_code, ErrorCode::NONE);
  ASSERT_EQ(broker_.end(producer, kCommit, kNew), ErrorCode::NONE);
  EXPECT_EQ(state(), complete_commit);
  EXPECT_EQ(broker_.batches("b"), "data COMMIT");
}

TEST_F(TransactionCoordinatorTest, AMarkerWaitsForAPartitionThatIsLoading) {
  broker_->produce("b", 0, {std::string(kSlowLogBytes, 'x')});
  TestProducer producer = begin({"a", "b"});
  crash_and_hold_up("b-0");
  ASSERT_EQ(broker_.end(producer, kCommit, kNew), ErrorCode::NONE);
  for (int second = 0; second < 10; ++second) broker_.advance({1'000});
  EXPECT_EQ(state(), prepare_commit);
  EXPECT_TRUE(broker_->logger().contains("Transaction \"tx\" cannot end"));

  broker_->gate().open_gate();
  step_until([&] { broker_->step(); }, [&] { return broker_.broker().partitions().loading() == 0; });
  step_until([&] { broker_.advance({1}); }, [&] { return state() == complete_commit; });
  EXPECT_EQ(broker_.batches("a"), "data COMMIT");
  EXPECT_EQ(broker_.batches("b"), "data data COMMIT");
}

TEST_F(TransactionCoordinatorTest, APartitionThatLoadsLateEndsItsLostTransactionBeforeTheNextOneAddsIt) {
  broker_->produce("b", 0, {std::string(kSlowLogBytes, 'x')});
  TestProducer producer = broker_.init("tx");
  const Transaction before = broker_.transaction("tx");
  ASSERT_EQ(broker_.add(producer, {"b"}), ErrorCode::NONE);
  ASSERT_EQ(broker_.produce(producer, "b", kOld), ErrorCode::NONE);
  store(encode_transaction({"tx", before}, kNew));
  crash_and_hold_up("b-0");
  EXPECT_EQ(broker_.add(producer, {"b"}), ErrorCode::CONCURRENT_TRANSACTIONS);

  broker_->gate().open_gate();
  step_until([&] { broker_.advance({10}); }, [&] { return broker_.add(producer, {"b"}) == ErrorCode::NONE; });
  EXPECT_EQ(broker_.batches("b"), "data data ABORT");
}

TEST_F(TransactionCoordinatorTest, AConditionalMarkerEndsOnlyAnUnchangedTransaction) {
  const TestProducer producer = begin({"a", "a"});
  const auto abort_after = [&](std::int64_t offset) {
    const std::vector<TopicPartition> partitions{{"a", PartitionId{0}}};
    const TxnMarker marker{
        .producer_id = {producer.id}, .producer_epoch = {producer.epoch}, .only_after = Offset{offset}};
    std::optional<ErrorCode> result;
    broker_.broker().marker_channel().write(marker, partitions, [&](auto errors) { result = errors[0]; });
    broker_->step_until([&] { return result.has_value(); });
    return *result;
  };
  const auto partition = broker_.broker().partitions().find("a", PartitionId{0});
  const storage::TransactionalWrite next_epoch{{producer.id}, {1}, 0};
  const storage::VerificationGuard guard = partition->begin_verification(next_epoch).guard;
  EXPECT_EQ(abort_after(0), ErrorCode::INVALID_TXN_STATE);
  EXPECT_EQ(abort_after(1), ErrorCode::NONE);
  EXPECT_EQ(abort_after(1), ErrorCode::INVALID_TXN_STATE);
  EXPECT_EQ(partition->begin_verification(next_epoch).guard, guard);
}

TEST_F(TransactionCoordinatorTest, ItsOwnLogLoadsLate) {
  constexpr std::size_t kIdBytes = 25'000;
  for (std::size_t size = 0; size < kSlowLogBytes; size += kIdBytes) broker_.init(std::string(kIdBytes, 'x'));
  TestProducer producer = begin({"a"});
  crash_and_hold_up("__transaction_state-0");
  EXPECT_TRUE(broker_.broker().transactions().is_loading());
  EXPECT_EQ(broker_.end(producer, kCommit, kNew), ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);

  broker_->gate().open_gate();
  step_until([&] { broker_->step(); }, [&] { return broker_.broker().transactions().view("tx").has_value(); });
  EXPECT_EQ(broker_.end(producer, kCommit, kNew), ErrorCode::NONE);
  step_until([&] { broker_->step(); }, [&] { return state() == complete_commit; });
  EXPECT_EQ(broker_.batches("a"), "data COMMIT");
}

// The coordinator's log is older than the partition, as after a power cut or a restore.
TEST_F(TransactionCoordinatorTest, APartitionThatIsAheadDoesNotBlockTheId) {
  TestProducer producer = begin({"a"});
  Transaction stale = broker_.transaction("tx");
  stale.state = prepare_commit;
  stale.producer.epoch.value += 1;
  for (int i = 0; i < 3; ++i) {
    ASSERT_EQ(broker_.produce(producer, "a", kNew), ErrorCode::NONE);
    ASSERT_EQ(broker_.end(producer, kCommit, kNew), ErrorCode::NONE);
  }
  store_and_restart(stale);

  TestProducer successor = broker_.init("tx");
  EXPECT_TRUE(broker_->logger().contains("ends without a marker in a-0"));
  EXPECT_NE(successor.id, producer.id);
  EXPECT_EQ(broker_.produce(successor, "a", kNew), ErrorCode::NONE);
}

TEST_F(TransactionCoordinatorTest, ProducerIdsOfAnImportedLogAreNotHandedOutAgain) {
  broker_.init("tx");
  Transaction imported = broker_.transaction("tx");
  imported.producer.id = ProducerId{5'500};
  store_and_restart(imported);
  EXPECT_GT(broker_.init("other").id, 5'500);
}

TEST_F(TransactionCoordinatorTest, AnUnknownRecordIsSkipped) {
  const TestProducer producer = broker_.init("tx");
  EncodedTransaction future = encode_transaction({"tx", broker_.transaction("tx")}, kNew);
  (*future.value)[1] = std::byte{2};
  store_and_restart(future);
  EXPECT_TRUE(broker_->logger().contains("unknown version 2"));
  EXPECT_EQ(broker_.init("tx").epoch, producer.epoch + 1);
}

TEST(TransactionCoordinator, WithoutItsTopicItServesNothing) {
  TestBroker broker;
  std::vector<ErrorCode> errors;
  broker->verification_channel().verify({"tx", {}, {}, {{"a", PartitionId{0}}}, VerificationMode::add},
                                        [&](auto codes) { errors.assign(codes.begin(), codes.end()); });
  EXPECT_EQ(errors, std::vector{ErrorCode::COORDINATOR_NOT_AVAILABLE});
  EXPECT_EQ(broker->transactions().view("tx").error(), ErrorCode::NOT_COORDINATOR);
}

}  // namespace
}  // namespace cordwood::broker::transactions::coordinator_test
