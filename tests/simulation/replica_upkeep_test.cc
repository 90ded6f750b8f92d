// Replicas that fall behind compaction or deletion, and replicas whose disk is full.
#include <cerrno>
#include <set>

#include "disk_fault_testing.h"
#include "protocol/messages/delete_records.h"
#include "record/builder.h"
#include "storage/directory_files.h"
#include "storage/manifest/log_manifest.h"

namespace cordwood::broker::simulation::replica_upkeep_test {
namespace {

using protocol::ErrorCode;

const ClusterOptions kBusyUpkeep{.settings = {{"log.initial.task.delay.ms", "0"},
                                              {"log.retention.check.interval.ms", "500"},
                                              {"log.segment.delete.delay.ms", "0"},
                                              {"log.cleaner.dedupe.buffer.size", "1048576"},
                                              {"log.cleaner.backoff.ms", "500"},
                                              {"log.cleaner.min.cleanable.ratio", "0.01"}}};

class CompactedRepairTest : public DiskFaultTest {
 protected:
  CompactedRepairTest()
      : DiskFaultTest({{"cleanup.policy", "compact"}, {"delete.retention.ms", "5000"}}, kBusyUpkeep) {}
  void SetUp() override {}

  void put(const std::string& key, const std::optional<std::string>& value) {
    record::BatchBuilder builder({});
    builder.add(cluster_.scheduler().now(), as_bytes(key), value ? std::optional(as_bytes(*value)) : std::nullopt);
    const ByteVector batch = builder.build();
    cluster_.wait_for_metadata();
    const auto request = produce_request(orders_, batch);
    ASSERT_EQ(error_of(cluster_.send<protocol::ProduceResponse>(cluster_.leader(orders_), request, kProduceVersion)),
              ErrorCode::NONE);
  }
  // Long enough for the cleaner to remove a tombstone.
  void churn() {
    for (int i = 0; i < 40; ++i) {
      put("other", fmt::format("o{:02}", i));
      cluster_.run_for({500});
    }
  }
  bool has_deleted_value() { return std::ranges::count(read_all(), "old") > 0; }
};

TEST_F(CompactedRepairTest, AReplicaThatMissedATombstoneIsRefilled) {
  put("user", "old");
  put("kept", "yes");
  cluster_.wait_until_in_sync(orders_);
  cluster_.stop(1);
  put("user", std::nullopt);
  churn();
  ASSERT_FALSE(has_deleted_value());
  cluster_.start(1);
  cluster_.wait_until([&] { return repairs(1).repairs > 0; });
  wait_until_healed();
  elect_preferred();
  EXPECT_FALSE(has_deleted_value());
  EXPECT_EQ(read_all().front(), "yes");
}

TEST_F(CompactedRepairTest, AReplicaThatWasAwayBrieflyIsNotRefilled) {
  churn();
  cluster_.stop(3);
  for (int i = 0; i < 12; ++i) put("other", "new");
  cluster_.run_for({1'500});
  cluster_.start(3);
  wait_until_healed();
  EXPECT_EQ(repairs(3).faults, 0u);
}

TEST_F(CompactedRepairTest, ACorruptBatchOfACleanedSegmentIsRepaired) {
  put("kept", "yes");
  churn();
  const Values expected = read_all();
  stop_all();
  flip(1, 0);
  start_all();
  EXPECT_EQ(read_all().front(), "yes");
  wait_until_healed();
  elect_preferred();
  EXPECT_EQ(read_all().front(), "yes");
  EXPECT_EQ(read_all().back(), expected.back());
}

enum class Loss : std::uint8_t { shortened, removed };
enum class Compaction : std::uint8_t { before_the_loss, after_it };
enum class Stop : std::uint8_t { clean, killed };

// Every key is written once, so compaction removes nothing. The segments begin at offsets 0, 5, 10 and 15.
class CompactedLoss : public CompactedRepairTest,
                      public testing::WithParamInterface<std::tuple<Loss, Compaction, Stop>> {};

TEST_P(CompactedLoss, IsNotTakenForCompaction) {
  const auto [loss, compaction, stop] = GetParam();
  const auto run_cleaner = [this](bool is_on) {
    for (const int node : {1, 2, 3})
      cluster_.machine(node).config().given["log.cleaner.enable"] = fmt::to_string(is_on);
  };
  stop_all();
  run_cleaner(compaction == Compaction::before_the_loss);
  for (const int node : {1, 2, 3}) cluster_.machine(node).config().scrub_bytes_per_second = {0};
  start_all();
  for (int i = 0; i < 18; ++i) {
    written_.push_back(fmt::format("{:02}", i));
    put(std::string(1, static_cast<char>('a' + i)), written_.back());
    cluster_.run_for({i % 5 == 0 ? 1'000 : 10});
  }
  cluster_.run_for({2'000});
  ASSERT_EQ(cluster_.journal().count("orders-0: compacted offsets") > 0, compaction == Compaction::before_the_loss);
  stop == Stop::killed ? kill_all() : stop_all();
  loss == Loss::removed ? remove_segment(1, 5) : open(1, file(5))->truncate({3 * kBatchBytes}).value();
  disk(1).remove_file(file(5, ".timeindex")).has_value();
  run_cleaner(true);
  start_all();
  cluster_.run_for({5'000});
  wait_until_healed();
  elect_preferred();
  EXPECT_EQ(read_all(), written_);
}

INSTANTIATE_TEST_SUITE_P(, CompactedLoss,
                         testing::Combine(testing::Values(Loss::shortened, Loss::removed),
                                          testing::Values(Compaction::before_the_loss, Compaction::after_it),
                                          testing::Values(Stop::clean, Stop::killed)));

TEST_F(CompactedRepairTest, TheCleanerHasACorruptBatchRepaired) {
  cluster_.stop(3);
  cluster_.machine(3).config().scrub_bytes_per_second = {0};
  cluster_.start(3);
  put("kept", "yes");
  cluster_.wait_until_in_sync(orders_);
  flip(3, 0);
  churn();
  EXPECT_EQ(repairs(3).repairs, 1u);
  EXPECT_EQ(cluster_.journal().count("cannot compact"), 0u);
}

TEST_F(CompactedRepairTest, CompactionIsNotTakenForAFaultAfterAKill) {
  churn();
  kill_all();
  start_all();
  wait_until_healed();
  cluster_.run_for({60'000});
  read_all();
  for (const int node : {1, 2, 3}) EXPECT_EQ(repairs(node).faults, 0u) << node;
}

class DeletionTest : public DiskFaultTest {
 protected:
  DeletionTest() : DiskFaultTest({}, kBusyUpkeep) {}

  protocol::DeleteRecordsResponse::Partition delete_records(std::int64_t offset) {
    const protocol::DeleteRecordsRequest request{.topics = {{orders_.topic, {{0, offset}}}}, .timeout_ms = 10'000};
    return cluster_.call<protocol::DeleteRecordsResponse>(cluster_.leader(orders_), request)
        ->topics.at(0)
        .partitions.at(0);
  }
  void set_full(int node, bool is_full) {
    disk(node).set_space({.total = {100 * GiB}, .available = {is_full ? MiB : 50 * GiB}});
    cluster_.run_for({2'000});
  }
};

TEST_F(DeletionTest, AFollowerSavesTheLogStartBeforeTheDeletionIsAcknowledged) {
  ASSERT_EQ(delete_records(17).error_code, ErrorCode::NONE);
  for (const int node : {1, 2, 3}) cluster_.machine(node).crash(Crash::process);
  for (const int node : {2, 3}) {
    EXPECT_EQ(storage::read_log_manifest(disk(node), "/data/orders-0").value().log_start, Offset{17});
  }
}

TEST_F(DeletionTest, AWrongDigitInTheLogStartCheckpointDeletesNothing) {
  ASSERT_EQ(delete_records(2).error_code, ErrorCode::NONE);
  stop_all();
  storage::write_offset_checkpoint(disk(1), "/data/log-start-offset-checkpoint", {{orders_, Offset{12}}}).value();
  start_all();
  wait_until_healed();
  elect_preferred();
  cluster_.run_for({5'000});
  for (const int node : {1, 2, 3}) EXPECT_EQ(cluster_.log(node, orders_).log_start_offset(), Offset{2}) << node;
  EXPECT_EQ(read_all(Offset{2}), Values(written_.begin() + 2, written_.end()));
}

TEST_F(DeletionTest, AFullFollowerFollowsTheLogStart) {
  set_full(3, true);
  write(2);
  EXPECT_EQ(delete_records(12).error_code, ErrorCode::NONE);
  cluster_.wait_until([&] { return !disk(3).exists(file(5)).value(); });
  set_full(3, false);
  wait_until_healed();
}

TEST_F(DeletionTest, ALeaderWithAFullDiskHandsOverAndReturnsWhenItHasSpace) {
  set_full(1, true);
  EXPECT_NE(cluster_.leader(orders_), 1);
  cluster_.run_for({5'000});
  const TimestampMs before = cluster_.scheduler().now();
  cluster_.produce(orders_, {"v18"});
  written_.emplace_back("v18");
  EXPECT_LT(cluster_.scheduler().now() - before, DurationMs{3'000}) << "the write has waited for the full replica";
  set_full(1, false);
  expect_healed();
  elect_preferred();
}

TEST_F(DeletionTest, IfAllDisksAreFullOneReplicaKeepsLeading) {
  for (const int node : {1, 2, 3}) disk(node).set_space({.total = {100 * GiB}, .available = {MiB}});
  cluster_.run_for({10'000});
  const std::int32_t epoch = cluster_.state(orders_).leader_epoch;
  cluster_.run_for({120'000});
  EXPECT_EQ(cluster_.state(orders_).leader_epoch, epoch);
  EXPECT_EQ(read_all(), written_);
  EXPECT_EQ(delete_records(10).error_code, ErrorCode::NONE);
}

// Broker 1 is the first leader of the new topic "news".
class FailedCreationTest : public testing::Test {
 protected:
  FailedCreationTest() {
    for (const int node : {1, 2, 3}) {
      io::FaultyFileSystem& faults = cluster_.machine(node).disk_faults();
      faults.before_each_call([this, node, &faults](io::FileCall call, const std::string& subject) {
        if (call != io::FileCall::create || subject != "/data/news-0" || !full_.contains(node)) return;
        faults.arm({.counted = io::FileCall::create, .fail_at = 1, .sys_errno = ENOSPC});
      });
    }
  }

  void create(const Assignment& assignment = {{1, 2, 3}}) {
    // TestCluster::create_topic() would wait for the logs.
    const auto request = create_topic_request(news_.topic, assignment, {{"min.insync.replicas", "2"}});
    ASSERT_EQ(cluster_.call<protocol::CreateTopicsResponse>(2, request)->topics.at(0).error_code, ErrorCode::NONE);
    cluster_.run_for({3'000});
  }
  void expect_handed_over(ReplicaCondition condition) {
    ASSERT_EQ(cluster_.isr(news_), (std::vector{2, 3}));
    EXPECT_EQ(cluster_.produce(news_, {"a"}), Offset{0});
    EXPECT_EQ(cluster_.broker(1).partitions().healer()->status().replicas.at(news_).condition, condition);
  }

  std::set<int> full_;
  TestCluster cluster_;
  const TopicPartition news_{"news", PartitionId{0}};
};

TEST_F(FailedCreationTest, ALeaderWithoutSpaceForTheLogHandsOverAndReturnsWhenItHasSpace) {
  full_ = {1};
  create();
  ASSERT_NO_FATAL_FAILURE(expect_handed_over(ReplicaCondition::disk_full));
  full_.clear();
  cluster_.wait_until([&] { return cluster_.replica(1, news_) != nullptr; });
  cluster_.wait_until_in_sync(news_);
  EXPECT_EQ(cluster_.log_bytes(1, news_), cluster_.log_bytes(2, news_));
  EXPECT_FALSE(is_recorded_as_lost(cluster_.state(news_), NodeId{1}));
}

TEST_F(FailedCreationTest, ALeaderWhoseDirectoryBelongsToAnotherTopicHandsOver) {
  cluster_.machine(1).disk().create_directories("/data/news-0").value();
  storage::write_partition_metadata(cluster_.machine(1).disk(), "/data/news-0", Uuid{8, 8}).value();
  create();
  expect_handed_over(ReplicaCondition::waiting);
}

TEST_F(FailedCreationTest, IfNoReplicaHasSpaceThePartitionHasNoLeaderUntilThereIsSpace) {
  full_ = {1, 2, 3};
  create();
  EXPECT_EQ(cluster_.leader(news_), kNoLeader);
  full_.clear();
  cluster_.wait_until([&] { return cluster_.isr(news_).size() == 3; });
  EXPECT_EQ(cluster_.produce(news_, {"a"}), Offset{0});
}

TEST_F(FailedCreationTest, AnOnlyReplicaIsNotReportedAsLost) {
  full_ = {1};
  create({{1}});
  EXPECT_FALSE(is_recorded_as_lost(cluster_.state(news_), NodeId{1}));
  full_.clear();
  cluster_.wait_until([&] { return cluster_.replica(1, news_) != nullptr; });
}

}  // namespace
}  // namespace cordwood::broker::simulation::replica_upkeep_test
