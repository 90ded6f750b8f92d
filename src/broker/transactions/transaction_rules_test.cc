#include "broker/transactions/transaction_rules.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace cordwood::broker::transactions::transaction_rules_test {
namespace {

using enum TransactionState;
using protocol::ErrorCode;

constexpr TimestampMs kStart{1'000};
constexpr TimestampMs kNow{5'000};
constexpr std::int64_t kId = 7;
constexpr std::int64_t kUnusedId = 99;
constexpr TxnResult kCommit = TxnResult::commit;
constexpr TxnResult kAbort = TxnResult::abort;

ProducerIdAndEpoch producer(int epoch, std::int64_t id = kId) {
  return {ProducerId{id}, ProducerEpoch{static_cast<std::int16_t>(epoch)}};
}

TopicPartition partition(const char* topic) {
  return {topic, PartitionId{0}};
}

Transaction in_state(TransactionState state, int epoch = 5) {
  Transaction transaction;
  transaction.producer = producer(epoch);
  transaction.previous_producer_id = ProducerId{kId};
  transaction.timeout = DurationMs{3'000};
  transaction.state = state;
  transaction.updated_at = kStart;
  if (state != empty) transaction.started_at = kStart;
  if (transaction.is_open()) transaction.partitions = {partition("b")};
  return transaction;
}

Circumstances at_level(TransactionVersion level) {
  return {kNow, level, ProducerId{kUnusedId}, std::nullopt};
}

Command init(std::optional<ProducerIdAndEpoch> expected = std::nullopt) {
  return InitProducer{DurationMs{4'000}, expected};
}
Command add(ProducerIdAndEpoch client, const char* topic) {
  return AddPartitions{client, {partition(topic)}, TransactionVersion::v0};
}
Command end_v0(ProducerIdAndEpoch client, TxnResult result) {
  return EndTransaction{client, result, TransactionVersion::v0};
}
Command end_v2(ProducerIdAndEpoch client, TxnResult result) {
  return EndTransaction{client, result, TransactionVersion::v2};
}

// "ERROR [producer in the reply] [-> state and producer that are written] [waits]"
std::string summary(const Decision& decision) {
  std::string text(protocol::name_of(decision.reply.error));
  if (const auto& given = decision.reply.producer) text += fmt::format(" {}/{}", given->id, given->epoch);
  if (const auto& next = decision.next) {
    text += fmt::format(" -> {} {}/{}", name_of(next->state), next->producer.id, next->producer.epoch);
  }
  if (decision.obstacle == Decision::Obstacle::completing) text += " waits";
  return text;
}

struct Row {
  std::optional<Transaction> current;
  Command command;
  const char* expected;
  TransactionVersion level = TransactionVersion::v2;
};

void check(const std::vector<Row>& rows) {
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const Row& row = rows[i];
    EXPECT_EQ(summary(decide(row.current ? &*row.current : nullptr, row.command, at_level(row.level))), row.expected)
        << "row " << i;
  }
}

Transaction after(const Transaction& current, const Command& command) {
  const Transaction next = decide(&current, command, at_level(TransactionVersion::v2)).next.value();
  return next.is_completing() ? completed(next, kNow) : next;
}

TEST(TransactionRules, InitProducer) {
  const Transaction bumped_by_client = after(in_state(empty), init(producer(5)));
  const Transaction bumped_by_successor = after(in_state(empty), init());
  const Transaction timed_out = after(in_state(ongoing), AbortIfTimedOut{});
  const Transaction rotated = after(in_state(empty, 32766), init(producer(32766)));
  check({
      {std::nullopt, init(), "NONE 99/0 -> Empty 99/0"},
      {std::nullopt, init(producer(3)), "NONE 99/0 -> Empty 99/0"},
      {in_state(empty), init(), "NONE 7/6 -> Empty 7/6"},
      {in_state(complete_commit), init(), "NONE 7/6 -> Empty 7/6"},
      {in_state(complete_abort), init(producer(5)), "NONE 7/6 -> Empty 7/6"},
      {in_state(empty), init(producer(4)), "PRODUCER_FENCED"},
      {in_state(empty), init(producer(6)), "PRODUCER_FENCED"},
      {in_state(empty), init(producer(5, 8)), "PRODUCER_FENCED"},
      {bumped_by_client, init(producer(5)), "NONE 7/6 -> Empty 7/6"},
      {bumped_by_successor, init(producer(5)), "PRODUCER_FENCED"},
      {timed_out, init(producer(5)), "NONE 7/6 -> Empty 7/6"},
      {in_state(ongoing), init(), "CONCURRENT_TRANSACTIONS -> PrepareAbort 7/6"},
      {in_state(ongoing), init(), "CONCURRENT_TRANSACTIONS -> PrepareAbort 7/6", TransactionVersion::v1},
      {in_state(ongoing), init(producer(5, 8)), "PRODUCER_FENCED"},
      {in_state(prepare_commit), init(), "CONCURRENT_TRANSACTIONS waits"},
      {in_state(prepare_abort), init(producer(1, 8)), "CONCURRENT_TRANSACTIONS waits"},
      {in_state(empty, 32765), init(), "NONE 7/32766 -> Empty 7/32766"},
      {in_state(empty, 32766), init(), "NONE 99/0 -> Empty 99/0"},
      {in_state(complete_abort, 32767), init(), "NONE 99/0 -> Empty 99/0"},
      {in_state(empty, 32766), init(producer(3)), "UNKNOWN_SERVER_ERROR"},
      {rotated, init(producer(32766)), "NONE 99/0 -> Empty 99/0"},
      {rotated, init(producer(32765)), "PRODUCER_FENCED"},
  });
}

TEST(TransactionRules, AddPartitions) {
  check({
      {std::nullopt, add(producer(5), "a"), "INVALID_PRODUCER_ID_MAPPING"},
      {in_state(empty), add(producer(5, 8), "a"), "INVALID_PRODUCER_ID_MAPPING"},
      {in_state(empty), add(producer(4), "a"), "PRODUCER_FENCED"},
      {in_state(empty), add(producer(6), "a"), "PRODUCER_FENCED"},
      {in_state(empty), add(producer(5), "a"), "NONE -> Ongoing 7/5"},
      {in_state(complete_commit), add(producer(5), "b"), "NONE -> Ongoing 7/5"},
      {in_state(ongoing), add(producer(5), "a"), "NONE -> Ongoing 7/5"},
      {in_state(ongoing), add(producer(5), "b"), "NONE"},
      {in_state(prepare_commit), add(producer(5), "b"), "CONCURRENT_TRANSACTIONS waits"},
  });
  const Command repeated = AddPartitions{producer(5), {partition("c"), partition("a"), partition("b"), partition("a")}};
  const Transaction grown = after(in_state(ongoing), repeated);
  EXPECT_EQ(grown.partitions, (std::vector{partition("a"), partition("b"), partition("c")}));
  EXPECT_EQ(grown.started_at, kStart);
  EXPECT_EQ(after(in_state(complete_abort), repeated).started_at, kNow);
}

TEST(TransactionRules, VerifyPartitions) {
  const auto verify = [](ProducerIdAndEpoch client) { return VerifyPartitions{client, {partition("b")}}; };
  check({
      {std::nullopt, verify(producer(5)), "INVALID_PRODUCER_ID_MAPPING"},
      {in_state(ongoing), verify(producer(5)), "NONE"},
      {in_state(prepare_abort), verify(producer(4)), "PRODUCER_FENCED"},
      {in_state(prepare_abort), verify(producer(5)), "CONCURRENT_TRANSACTIONS waits"},
  });
  const Transaction current = in_state(ongoing);
  const Command both = VerifyPartitions{producer(5), {partition("b"), partition("a")}};
  EXPECT_EQ(decide(&current, both, at_level(TransactionVersion::v2)).reply.partition_errors,
            (std::vector{ErrorCode::NONE, ErrorCode::TRANSACTION_ABORTABLE}));
}

TEST(TransactionRules, EndWithTheSameEpoch) {
  check({
      {std::nullopt, end_v0(producer(5), kCommit), "INVALID_PRODUCER_ID_MAPPING"},
      {in_state(ongoing), end_v0(producer(5, 8), kCommit), "INVALID_PRODUCER_ID_MAPPING"},
      {in_state(ongoing), end_v0(producer(4), kCommit), "PRODUCER_FENCED"},
      {in_state(ongoing), end_v0(producer(6), kAbort), "PRODUCER_FENCED"},
      {in_state(ongoing), end_v0(producer(5), kCommit), "NONE -> PrepareCommit 7/5"},
      {in_state(ongoing), end_v0(producer(5), kAbort), "NONE -> PrepareAbort 7/5"},
      {in_state(empty), end_v0(producer(5), kCommit), "INVALID_TXN_STATE"},
      {in_state(empty), end_v0(producer(5), kAbort), "INVALID_TXN_STATE"},
      {in_state(prepare_commit), end_v0(producer(5), kCommit), "CONCURRENT_TRANSACTIONS"},
      {in_state(complete_commit), end_v0(producer(5), kCommit), "NONE"},
      {in_state(complete_commit), end_v0(producer(5), kAbort), "INVALID_TXN_STATE"},
      {in_state(complete_abort), end_v0(producer(5), kCommit), "INVALID_TXN_STATE"},
      {in_state(complete_abort), end_v0(producer(5), kAbort), "NONE"},
  });
}

TEST(TransactionRules, EndWithTheNextEpoch) {
  const Transaction rotated = after(in_state(ongoing, 32766), end_v2(producer(32766), kCommit));
  check({
      {std::nullopt, end_v2(producer(5), kCommit), "INVALID_PRODUCER_ID_MAPPING"},
      {in_state(ongoing), end_v2(producer(5, 8), kCommit), "INVALID_PRODUCER_ID_MAPPING"},
      {in_state(ongoing), end_v2(producer(4), kCommit), "PRODUCER_FENCED"},
      {in_state(ongoing), end_v2(producer(5), kCommit), "NONE 7/6 -> PrepareCommit 7/6"},
      {in_state(ongoing), end_v2(producer(5), kAbort), "NONE 7/6 -> PrepareAbort 7/6"},
      {in_state(empty), end_v2(producer(5), kCommit), "INVALID_TXN_STATE"},
      {in_state(empty), end_v2(producer(5), kAbort), "NONE 7/6 -> PrepareAbort 7/6"},
      {in_state(empty), end_v2(producer(4), kAbort), "PRODUCER_FENCED"},
      {in_state(prepare_commit), end_v2(producer(4), kCommit), "CONCURRENT_TRANSACTIONS waits"},
      {in_state(complete_commit), end_v2(producer(4), kCommit), "NONE 7/5"},
      {in_state(complete_commit), end_v2(producer(4), kAbort), "INVALID_TXN_STATE"},
      {in_state(complete_commit), end_v2(producer(5), kCommit), "INVALID_TXN_STATE"},
      {in_state(complete_commit), end_v2(producer(5), kAbort), "NONE 7/6 -> PrepareAbort 7/6"},
      {in_state(complete_commit), end_v2(producer(3), kCommit), "PRODUCER_FENCED"},
      {in_state(complete_abort), end_v2(producer(4), kAbort), "NONE 7/5"},
      {in_state(complete_abort), end_v2(producer(4), kCommit), "INVALID_TXN_STATE"},
      {in_state(ongoing, 32765), end_v2(producer(32765), kCommit), "NONE 7/32766 -> PrepareCommit 7/32766"},
      {in_state(ongoing, 32766), end_v2(producer(32766), kCommit), "NONE 99/0 -> PrepareCommit 7/32767"},
      {in_state(ongoing, 32767), end_v2(producer(32767), kAbort), "NONE 99/0 -> PrepareAbort 7/32767"},
      {in_state(ongoing, 32767), end_v2(producer(32767), kCommit), "UNKNOWN_SERVER_ERROR"},
      {rotated, end_v2(producer(32766), kCommit), "NONE 99/0"},
      {rotated, end_v2(producer(32766), kAbort), "INVALID_TXN_STATE"},
      {rotated, end_v2(producer(32765), kCommit), "INVALID_PRODUCER_ID_MAPPING"},
  });
}

TEST(TransactionRules, AClusterMemberWritesTheSameValueForARetryFromBeforeKip890) {
  Circumstances circumstances = at_level(TransactionVersion::v2);
  circumstances.is_cluster_member = true;
  const auto written = [&](const Transaction& current, const Command& command) {
    const Decision decision = decide(&current, command, circumstances);
    EXPECT_EQ(decision.reply.error, ErrorCode::NONE);
    return decision.next;
  };
  EXPECT_EQ(written(in_state(ongoing), add(producer(5), "b")), in_state(ongoing));
  EXPECT_EQ(written(in_state(complete_commit), end_v0(producer(5), kCommit)), in_state(complete_commit));
  EXPECT_EQ(written(in_state(complete_abort), end_v0(producer(5), kAbort)), in_state(complete_abort));
  EXPECT_FALSE(written(in_state(ongoing), AddPartitions{producer(5), {partition("b")}, TransactionVersion::v2}));
  EXPECT_FALSE(written(in_state(complete_commit), end_v2(producer(4), kCommit)));
}

TEST(TransactionRules, TheFeatureLevelChoosesTheMarkerOfAFence) {
  const Transaction current = in_state(ongoing, 32766);
  const Transaction old_style = decide(&current, AbortIfTimedOut{}, at_level(TransactionVersion::v1)).next.value();
  EXPECT_EQ(marker_of(old_style, LeaderEpoch{3}).transaction_version, 0);
  EXPECT_EQ(completed(old_style, kNow).producer, producer(32767));

  const Transaction new_style = decide(&current, AbortIfTimedOut{}, at_level(TransactionVersion::v2)).next.value();
  const TxnMarker marker = marker_of(new_style, LeaderEpoch{3});
  EXPECT_EQ(marker.transaction_version, 2);
  EXPECT_EQ(marker.result, kAbort);
  EXPECT_EQ(marker.coordinator_epoch, 3);
  EXPECT_EQ((ProducerIdAndEpoch{marker.producer_id, marker.producer_epoch}), producer(32767));
  EXPECT_EQ(completed(new_style, kNow).producer, producer(0, kUnusedId));
}

TEST(TransactionRules, AProducerIdIsRequestedOnlyWhenItIsNeeded) {
  Circumstances circumstances = at_level(TransactionVersion::v2);
  circumstances.unused_producer_id.reset();
  const auto needs_id = [&](const Transaction& current, const Command& command) {
    const Decision decision = decide(&current, command, circumstances);
    return decision.obstacle == Decision::Obstacle::needs_producer_id && !decision.next;
  };
  EXPECT_EQ(decide(nullptr, init(), circumstances).obstacle, Decision::Obstacle::needs_producer_id);
  EXPECT_FALSE(needs_id(in_state(empty), init()));
  EXPECT_TRUE(needs_id(in_state(empty, 32766), init()));
  EXPECT_TRUE(needs_id(in_state(ongoing, 32766), init()));
  EXPECT_TRUE(needs_id(in_state(ongoing, 32766), end_v2(producer(32766), kCommit)));
  EXPECT_FALSE(needs_id(in_state(ongoing, 32766), end_v0(producer(32766), kCommit)));
  circumstances.epoch_in_partitions = ProducerEpoch{5};
  EXPECT_FALSE(needs_id(in_state(empty), init()));
  circumstances.epoch_in_partitions = ProducerEpoch{6};
  EXPECT_TRUE(needs_id(in_state(empty), init()));
}

TEST(TransactionRules, TimeoutAndExpiry) {
  Transaction open = in_state(ongoing);
  EXPECT_FALSE(has_timed_out(open, TimestampMs{4'000}));
  EXPECT_TRUE(has_timed_out(open, TimestampMs{4'001}));
  EXPECT_FALSE(has_timed_out(in_state(prepare_commit), kNow));
  open.timeout = DurationMs{INT32_MAX};
  EXPECT_FALSE(has_timed_out(open, TimestampMs{INT64_MAX / 2}));

  for (const TransactionState state :
       {empty, ongoing, prepare_commit, prepare_abort, complete_commit, complete_abort}) {
    EXPECT_FALSE(has_expired(in_state(state), kNow, DurationMs{4'001}));
    EXPECT_EQ(has_expired(in_state(state), kNow, DurationMs{4'000}), !in_state(state).is_open());
  }
}

}  // namespace
}  // namespace cordwood::broker::transactions::transaction_rules_test
