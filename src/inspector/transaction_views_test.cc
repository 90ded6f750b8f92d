#include "inspector/transaction_views.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "broker/transactions/coordinator_testing.h"
#include "datadir/datadir_testing.h"
#include "inspector/sources/directory_source.h"
#include "inspector/sources/live_source.h"
#include "node/metrics.h"
#include "record/builder.h"

namespace cordwood::inspector::transaction_views_test {
namespace {

using api::TransactionStanding;
using broker::transactions::TestProducer;
using broker::transactions::TransactionState;
using broker::transactions::TransactionVersion;
using protocol::ErrorCode;
using testing::ElementsAre;
using testing::HasSubstr;

// Lets a test act between the read of the partitions and the read of the coordinator.
class InterruptedSource final : public LiveSource {
 public:
  using LiveSource::LiveSource;
  TransactionalIds transactional_ids(const TransactionFilter& is_wanted) override {
    if (before_coordinator) std::exchange(before_coordinator, nullptr)();
    return LiveSource::transactional_ids(is_wanted);
  }
  std::function<void()> before_coordinator;
};

class TransactionViewsTest : public testing::Test {
 protected:
  TestProducer begin(const std::string& id, const std::string& topic) {
    TestProducer producer = broker_.init(id);
    EXPECT_EQ(broker_.add(producer, {topic}), ErrorCode::NONE);
    EXPECT_EQ(broker_.produce(producer, topic, TransactionVersion::v1), ErrorCode::NONE);
    return producer;
  }

  void commit(TestProducer& producer) {
    ASSERT_EQ(broker_.end(producer, true, TransactionVersion::v1), ErrorCode::NONE);
    broker::transactions::step_until(
        [&] { broker_.advance({0}); },
        [&] { return broker_.transaction(producer.transactional_id).state == TransactionState::complete_commit; });
  }

  // Appends past the coordinator's verification. A plain record follows, which moves the high watermark.
  void append_unverified(const std::string& topic, std::int64_t producer_id) {
    record::BatchOptions options;
    options.producer_id = producer_id;
    options.producer_epoch = 0;
    options.base_sequence = 0;
    options.transactional = true;
    record::BatchBuilder builder(options);
    builder.add(now(), {}, as_bytes("value"));
    ByteVector batch = builder.build();
    const auto partition = view_.find({topic, PartitionId{0}});
    const LeaderEpoch epoch{view_.image()->partition(partition->name())->leader_epoch};
    ASSERT_EQ(partition->log()->append_as_leader(batch, epoch, storage::AppendOrigin::client).fault,
              storage::AppendFault::none);
    broker_->produce(topic, 0, {"plain"});
  }

  // Returns the broker's files as a directory that nobody uses, without the paths that contain `lost`.
  std::unique_ptr<DirectorySource> copy_directory(const std::string& lost = "nothing") {
    for (const auto& [path, content] : offline::files_below(broker_->files(), "/data")) {
      if (!path.contains(lost)) offline::put_file(copy_, path, content);
    }
    return DirectorySource::open(copy_, broker_->clock(), random_, "/data", {}).value();
  }

  std::string metrics_text() {
    return node::broker_metrics_text(view_, broker_->files(), broker_->clock(), "test", now());
  }

  TimestampMs now() { return broker_->clock().now(); }

  broker::transactions::TransactionalBroker broker_;
  broker::View view_{broker_.broker()};
  InterruptedSource live_{view_, broker_->clock(), TimestampMs{0}};
  io::MemFileSystem copy_;
  SeededRandom random_{1};
};

std::vector<std::string> ids_of(const api::TransactionPage& page) {
  std::vector<std::string> ids;
  for (const api::TransactionRow& row : page.rows) ids.push_back(row.id);
  return ids;
}

TEST_F(TransactionViewsTest, ListsOpenTransactionsFirstAndOldestFirst) {
  broker_.init("Idle");
  begin("old", "a");
  broker_.advance({1'000});
  begin("new", "a");
  broker_.advance({500});
  const api::TransactionPage all = view_transactions(live_, "", {}, now());
  ASSERT_THAT(ids_of(all), ElementsAre("old", "new", "Idle"));
  EXPECT_EQ(all.open, 2);
  EXPECT_EQ(all.rows[0].age_ms, 1'500);
  EXPECT_EQ(all.rows[2].age_ms, std::nullopt);
  EXPECT_EQ(all.next, std::nullopt);

  const api::TransactionPage second = view_transactions(live_, "", {1, 1}, now());
  EXPECT_THAT(ids_of(second), ElementsAre("new"));
  EXPECT_EQ(second.next, 2);
  EXPECT_THAT(ids_of(view_transactions(live_, "", {7, 1}, now())), ElementsAre());
  EXPECT_THAT(ids_of(view_transactions(live_, "iDL", {}, now())), ElementsAre("Idle"));
  EXPECT_EQ(view_transaction(live_, "nobody", now()).error().code, Errc::not_found);
}

TEST_F(TransactionViewsTest, TheEarliestTransactionHoldsBackTheLastStableOffset) {
  TestProducer first = begin("first", "a");
  begin("second", "a");
  const auto log = live_.log({"a", PartitionId{0}});
  std::vector<api::OpenTransaction> open = view_open_transactions_in(live_, *log);
  ASSERT_EQ(open.size(), 2u);
  EXPECT_EQ(open[0].transactional_id, "first");
  EXPECT_TRUE(open[0].holds_last_stable);
  EXPECT_EQ(open[0].blocked_offsets, 2);
  EXPECT_FALSE(open[1].holds_last_stable);

  commit(first);
  open = view_open_transactions_in(live_, *log);
  ASSERT_EQ(open.size(), 1u);
  EXPECT_EQ(open[0].transactional_id, "second");
  EXPECT_TRUE(open[0].holds_last_stable);
  EXPECT_EQ(open[0].first_offset, log->last_stable_offset().value);
}

TEST_F(TransactionViewsTest, ABrokerAndItsDirectoryAgreeOnWhatIsHanging) {
  const TestProducer known = begin("known", "a");
  append_unverified("b", known.id);
  append_unverified("b", 9'000);
  const auto directory = copy_directory();
  for (Source* source : std::vector<Source*>{&live_, directory.get()}) {
    const api::OpenTransactionPage page = view_open_transactions(*source, {});
    ASSERT_EQ(page.rows.size(), 3u);
    EXPECT_EQ(page.hanging, 2);
    EXPECT_EQ(page.rows[0].transactional_id, "known");
    EXPECT_THAT(page.rows[0].says, HasSubstr("no open transaction that includes this partition"));
    EXPECT_EQ(page.rows[1].transactional_id, std::nullopt);
    EXPECT_EQ(page.rows[1].standing, TransactionStanding::hanging);
    EXPECT_EQ(page.rows[2].topic, "a");
    EXPECT_EQ(page.rows[2].standing, TransactionStanding::coordinated);

    const api::Transaction detail = view_transaction(*source, "known", now()).value();
    EXPECT_EQ(detail.summary.state, "Ongoing");
    ASSERT_EQ(detail.partitions.size(), 1u);
    EXPECT_EQ(detail.partitions[0].topic, "a");
    EXPECT_EQ(detail.open_total, 2);
  }
}

TEST_F(TransactionViewsTest, ATransactionThatEndsDuringTheRequestIsNotHanging) {
  TestProducer producer = begin("quick", "a");
  live_.before_coordinator = [&] { commit(producer); };
  EXPECT_EQ(view_open_transactions(live_, {}).total, 0);
}

TEST_F(TransactionViewsTest, NothingIsHangingIfTheCoordinatorsStateIsMissing) {
  begin("known", "a");
  const auto directory = copy_directory("__transaction_state");
  const api::OpenTransactionPage page = view_open_transactions(*directory, {});
  ASSERT_EQ(page.rows.size(), 1u);
  EXPECT_EQ(page.rows[0].standing, TransactionStanding::unknown);
  EXPECT_THAT(page.rows[0].says, HasSubstr("only 0 of the 1 partitions"));
}

TEST_F(TransactionViewsTest, ATransactionIsLateFiveMinutesAfterTheLongestTimeout) {
  append_unverified("a", 9'000);
  broker_.advance(view_.config().transaction_max_timeout_ms + DurationMs{300'000});
  EXPECT_THAT(metrics_text(), HasSubstr("partitionswithlatetransactionscount 0\n"));
  broker_.advance({1});
  EXPECT_THAT(metrics_text(), HasSubstr("partitionswithlatetransactionscount 1\n"));
  EXPECT_THAT(metrics_text(), HasSubstr("cordwood_last_stable_offset_lag_max 2\n"));
}

TEST(DirectoryTransactionsTest, ReadsSlowPartitionsOverSeveralCallsAndEachOnlyOnce) {
  io::MemFileSystem files;
  ManualClock clock;
  DirectoryTransactions transactions(files, clock);
  std::vector<offline::PartitionOnDisk> partitions(2);
  partitions[0].directory = "/data/a-0";
  partitions[1].directory = "/data/a-1";
  const std::vector<const offline::PartitionOnDisk*> all{&partitions[0], &partitions[1]};
  int reads = 0;
  const auto read = [&](const offline::PartitionOnDisk& /*partition*/) {
    ++reads;
    clock.advance(DirectoryTransactions::kReadTimePerCall);
    return Result<std::vector<broker::OpenTransaction>>(std::vector<broker::OpenTransaction>(1));
  };
  EXPECT_EQ(transactions.open(all, read).unchecked_partitions, 1);
  EXPECT_EQ(transactions.open(all, read).unchecked_partitions, 0);
  EXPECT_EQ(transactions.open(all, read).transactions.size(), 2u);
  EXPECT_EQ(reads, 2);
  partitions[1].segments.push_back({Offset{0}, ByteCount{70}, ""});
  EXPECT_EQ(transactions.open(all, read).unchecked_partitions, 0);
  EXPECT_EQ(reads, 3);
}

}  // namespace
}  // namespace cordwood::inspector::transaction_views_test
