#include "broker/transactions/in_doubt/inquiry.h"

#include <gtest/gtest.h>

#include <vector>

#include "broker/transactions/transaction_rules.h"

namespace cordwood::broker::transactions::inquiry_test {
namespace {

using enum TransactionState;
using enum TransactionVersion;

const TopicPartition kOurs{"ours", PartitionId{0}};
const TopicPartition kOther{"other", PartitionId{0}};
constexpr DurationMs kTimeout{60'000};
constexpr InDoubtTransaction kOpen{{7}, {5}, {10}, {12}};

Transaction value(TransactionState state, std::int16_t epoch, TransactionVersion version,
                  const TopicPartition& partition = kOurs) {
  Transaction result;
  result.producer = {kOpen.producer_id, {epoch}};
  result.state = state;
  result.client_version = version;
  result.timeout = kTimeout;
  if (result.is_open()) result.partitions = {partition};
  return result;
}

Resolution resolve(const std::vector<Transaction>& log, DurationMs age = {0}, const InDoubtTransaction& open = kOpen) {
  Inquiry inquiry(kOurs, open, age);
  for (const Transaction& record : log) inquiry.note_record(record);
  return inquiry.resolution();
}

TEST(Inquiry, OnlyTheDecisionThatEndsItsEpochIsItsOwn) {
  EXPECT_EQ(resolve({value(complete_commit, 6, v2), value(complete_abort, 7, v2)}), Resolution::committed);
  EXPECT_EQ(resolve({value(prepare_abort, 6, v2), value(complete_commit, 7, v2)}), Resolution::aborted);
  EXPECT_EQ(resolve({value(ongoing, 5, v0), value(prepare_commit, 6, v0)}), Resolution::committed);
  EXPECT_EQ(resolve({value(complete_commit, 7, v2)}), Resolution::unknown);
  EXPECT_EQ(resolve({value(ongoing, 6, v2)}), Resolution::unknown);
  EXPECT_EQ(resolve({value(complete_commit, 5, v0)}), Resolution::unknown);
  EXPECT_EQ(resolve({value(ongoing, 6, v0), value(prepare_commit, 6, v0)}), Resolution::unknown);
  EXPECT_EQ(resolve({value(ongoing, 4, v2)}), Resolution::unknown);
  EXPECT_EQ(resolve({}), Resolution::unknown);
}

TEST(Inquiry, TheLastEpochEndsWithANewProducerId) {
  Transaction rotated = value(complete_commit, 0, v2);
  rotated.previous_producer_id = std::exchange(rotated.producer.id, ProducerId{8});
  InDoubtTransaction last = kOpen;
  last.producer_epoch = kMaxClientEpoch;
  EXPECT_EQ(resolve({rotated}, {0}, last), Resolution::committed);
  EXPECT_EQ(resolve({rotated}), Resolution::unknown);
}

TEST(Inquiry, ATransactionThatItsCoordinatorWillEndIsLeftAlone) {
  for (const TransactionState state : {ongoing, prepare_commit, prepare_abort}) {
    EXPECT_EQ(resolve({value(state, 5, v0)}, kTimeout), Resolution::wait);
    EXPECT_EQ(resolve({value(state, 5, v0, kOther)}), Resolution::unknown);
  }
  EXPECT_EQ(resolve({value(ongoing, 5, v2, kOther)}, kTimeout), Resolution::wait);
}

TEST(Inquiry, ATransactionWhoseStartIsLostHasItsTimeout) {
  InDoubtTransaction superseded = kOpen;
  superseded.has_blocked = true;
  for (const Transaction& last : {value(empty, 5, v0), value(prepare_commit, 5, v2), value(complete_commit, 5, v2)}) {
    EXPECT_EQ(resolve({last}), Resolution::wait);
    EXPECT_EQ(resolve({last}, kTimeout), Resolution::unknown);
    EXPECT_EQ(resolve({last}, {0}, superseded), Resolution::unknown);
  }
}

TEST(Inquiry, TheLogOfAReplacedCoordinatorAbortsNothing) {
  for (const Transaction& state : {value(ongoing, 5, v0), value(complete_commit, 6, v0)}) {
    Inquiry inquiry(kOurs, kOpen, kTimeout);
    inquiry.note_state(state);
    inquiry.note_record(value(complete_abort, 5, v0));
    EXPECT_EQ(inquiry.resolution(), Resolution::wait);
  }
}

}  // namespace
}  // namespace cordwood::broker::transactions::inquiry_test
