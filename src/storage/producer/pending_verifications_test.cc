// Verification guards, through a whole PartitionLog.
#include "storage/producer/pending_verifications.h"

#include <gtest/gtest.h>

#include "storage/log_testing.h"

namespace cordwood::storage::pending_verifications_test {
namespace {

using namespace testing_support;

constexpr std::int64_t kProducer = 7;
enum class Generation { old, bumping };

class Verifications : public testing::Test {
 protected:
  VerificationStart begin(std::int16_t epoch, std::int32_t sequence, Generation generation = Generation::old) {
    return log_->begin_verification({{kProducer}, {epoch}, sequence, generation == Generation::bumping});
  }
  static ByteVector batch_of(std::int16_t epoch, std::int32_t sequence) {
    return make_batch({.producer_id = kProducer, .producer_epoch = epoch, .sequence = sequence, .transactional = true});
  }
  AppendResult write(std::int16_t epoch, std::int32_t sequence, VerificationGuard guard = {}) {
    ByteVector batch = batch_of(epoch, sequence);
    return log_->append_as_leader(batch, {0}, AppendOrigin::client, {.requires_verification = true, .guard = guard});
  }
  void commit(std::int16_t epoch, Generation generation = Generation::old) {
    ByteVector marker = make_marker(kProducer, epoch, false);
    const TransactionRules rules{.marker_bumps_epoch = generation == Generation::bumping};
    ASSERT_EQ(log_->append_as_leader(marker, {0}, AppendOrigin::coordinator, rules).fault, AppendFault::none);
  }

  World world_;
  std::shared_ptr<PartitionLog> log_ = open_log(world_, small_segments());
};

TEST_F(Verifications, OnlyTheFirstBatchOfATransactionNeedsAGuard) {
  EXPECT_EQ(write(0, 0).fault, AppendFault::invalid_txn_state);
  const VerificationGuard guard = begin(0, 0).guard;
  EXPECT_EQ(write(0, 0).fault, AppendFault::invalid_txn_state);
  EXPECT_EQ(write(0, 0, guard).fault, AppendFault::none);
  EXPECT_FALSE(begin(0, 1).guard);
  EXPECT_EQ(write(0, 1).fault, AppendFault::none);
  EXPECT_TRUE(begin(1, 0).guard) << "the open transaction belongs to another epoch";
}

TEST_F(Verifications, AMarkerInvalidatesTheGuard) {
  const VerificationGuard stale = begin(0, 0).guard;
  commit(0);
  EXPECT_EQ(write(0, 0, stale).fault, AppendFault::invalid_txn_state);
  const VerificationGuard fresh = begin(0, 0).guard;
  EXPECT_EQ(write(0, 0, stale).fault, AppendFault::invalid_txn_state);
  EXPECT_EQ(write(0, 0, fresh).fault, AppendFault::none);
}

TEST_F(Verifications, ALateBatchCannotReopenItsTransactionButIsStillKnownAsADuplicate) {
  write(0, 0, begin(0, 0).guard);
  commit(0);
  EXPECT_EQ(write(0, 1).fault, AppendFault::invalid_txn_state);
  EXPECT_EQ(write(0, 9).fault, AppendFault::invalid_txn_state) << "the guard is checked before the sequence";
  EXPECT_TRUE(write(0, 0).duplicate);
}

TEST_F(Verifications, AnOldEpochIsFencedBeforeTheGuardIsChecked) {
  commit(3);
  EXPECT_TRUE(begin(2, 0).is_fenced);
  EXPECT_EQ(write(2, 0).fault, AppendFault::invalid_producer_epoch);
}

TEST_F(Verifications, TheGuardOfTheNextTransactionSurvivesOnlyAMarkerThatBumpsTheEpoch) {
  const VerificationGuard next_transaction = begin(1, 0, Generation::bumping).guard;
  commit(1, Generation::bumping);
  EXPECT_EQ(write(1, 0, next_transaction).fault, AppendFault::none);
  commit(2, Generation::bumping);

  const VerificationGuard same_transaction = begin(2, 0, Generation::bumping).guard;
  commit(2, Generation::old);
  EXPECT_EQ(write(2, 0, same_transaction).fault, AppendFault::invalid_txn_state);
}

TEST_F(Verifications, ALaterBatchCannotOvertakeOneThatHasToBeSentAgain) {
  begin(0, 4);
  const VerificationGuard guard = begin(0, 5).guard;
  EXPECT_EQ(write(0, 5, guard).fault, AppendFault::out_of_order_sequence);
  EXPECT_EQ(write(0, 4, begin(0, 4).guard).fault, AppendFault::none);
  EXPECT_EQ(write(0, 5).fault, AppendFault::none);
}

TEST_F(Verifications, AProducerThatBumpsItsEpochStartsAtSequenceZero) {
  EXPECT_EQ(write(0, 4, begin(0, 4, Generation::bumping).guard).fault, AppendFault::out_of_order_sequence);
  EXPECT_EQ(write(0, 0, begin(0, 0, Generation::bumping).guard).fault, AppendFault::none);
}

TEST_F(Verifications, GatheredBatchesAreCheckedLikeSingleOnes) {
  append(*log_, {});
  std::vector<ByteVector> batches{make_batch({}), batch_of(0, 0), batch_of(0, 0), batch_of(0, 1),
                                  batch_of(0, 2), batch_of(1, 0), make_batch({})};
  std::vector<TransactionRules> rules(batches.size(), {.requires_verification = true});
  rules[2].guard = begin(0, 0).guard;
  std::vector<AppendResult> results;
  log_->append_all_as_leader(std::vector<MutableBytesView>(batches.begin(), batches.end()), {0}, AppendOrigin::client,
                             rules, results);
  for (std::size_t i = 0; i < results.size(); ++i) {
    EXPECT_EQ(results[i].fault, i == 1 || i == 5 ? AppendFault::invalid_txn_state : AppendFault::none) << i;
  }
}

TEST_F(Verifications, EntriesExpireWithProducerIds) {
  log_->set_producer_expiration({1000});
  const VerificationGuard guard = begin(0, 0).guard;
  world_.clock.advance({999});
  log_->expire_producers();
  EXPECT_EQ(begin(0, 0).guard, guard);
  world_.clock.advance({1});
  log_->expire_producers();
  EXPECT_EQ(write(0, 0, guard).fault, AppendFault::invalid_txn_state);
}

TEST_F(Verifications, OnlyAnAbortMarkerMayWaitInASegmentThatThisProcessCreated) {
  append(*log_, {});
  log_->roll().value();
  EXPECT_FALSE(log_->marker_may_wait(make_marker(kProducer, 0, false)));
  EXPECT_TRUE(log_->marker_may_wait(make_marker(kProducer, 0, true)));
}

TEST(PendingVerifications, InventedProducerIdsTakeBoundedMemory) {
  const ProducerState producers({1000});
  PendingVerifications verifications;
  constexpr auto kCount = static_cast<std::int64_t>(PendingVerifications::kMaxEntries);
  VerificationGuard recent;
  for (std::int64_t id = 0; id < kCount + 100; ++id) {
    const VerificationGuard guard = verifications.begin(producers, {{id}, {0}, 0}, {}).guard;
    if (id == kCount - 100) recent = guard;
  }
  EXPECT_LT(verifications.size(), PendingVerifications::kMaxEntries);
  EXPECT_EQ(verifications.begin(producers, {{kCount - 100}, {0}, 0}, {}).guard, recent);
}

}  // namespace
}  // namespace cordwood::storage::pending_verifications_test
