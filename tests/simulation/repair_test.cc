// Replicas that lose or corrupt records, and repair themselves from the others.
#include "disk_fault_testing.h"
#include "protocol/messages/delete_topics.h"
#include "storage/manager/maintenance/log_scrubber.h"

namespace cordwood::broker::simulation::repair_test {
namespace {

using protocol::ErrorCode;

enum class Damage : std::uint8_t {
  value,
  length,
  offset,
  epoch,
  last_value,
  last_offset,
  last_epoch,
  active_base_offset,
  zeros,
  active_zeros,
  torn_segment,
  short_segment,
  short_tail,
  no_first_segment,
  no_middle_segment,
  no_last_segment,
  no_log_files,
  no_directory,
  count
};
enum class When : std::uint8_t { running, stopped, killed };

class RepairTest : public DiskFaultTest {
 protected:
  void apply(Damage damage, int node) {
    switch (damage) {
      case Damage::value:
        return flip(node, 7);
      case Damage::length:
        return flip(node, 7, 9);
      case Damage::offset:
        return flip(node, 16, 7);
      case Damage::epoch:
        return flip(node, 9, 13);
      case Damage::last_value:
        return flip(node, 17);
      case Damage::last_offset:
        return flip(node, 17, 6);
      case Damage::last_epoch:
        return flip(node, 17, 12);
      case Damage::active_base_offset:
        return flip(node, 15, 6);
      case Damage::active_zeros:
        return open(node, file(15))->write_at({0}, ByteVector(128)).value();
      case Damage::zeros:
        return open(node, file(10))->write_at({30}, ByteVector(200)).value();
      case Damage::torn_segment:
        return open(node, file(5))->truncate({100}).value();
      case Damage::short_segment:
        return open(node, file(5))->truncate({2 * kBatchBytes}).value();
      case Damage::short_tail:
        return open(node, file(15))->truncate({kBatchBytes}).value();
      case Damage::no_first_segment:
        return remove_segment(node, 0);
      case Damage::no_middle_segment:
        return remove_segment(node, 10);
      case Damage::no_last_segment:
        return remove_segment(node, 15);
      case Damage::no_log_files:
        for (const int base : {0, 5, 10, 15}) disk(node).remove_file(file(base)).value();
        return;
      case Damage::no_directory:
      case Damage::count:
        return disk(node).remove_directory_tree("/data/orders-0").value();
    }
  }
};

class RepairMatrix : public RepairTest, public testing::WithParamInterface<std::tuple<int, When, int>> {};

TEST_P(RepairMatrix, NoRecordIsLostAndTheReplicaHeals) {
  const auto [damage, when, node] = GetParam();
  cluster_.run_for({6'000});  // The high watermark is checkpointed.
  if (when == When::stopped) stop_all();
  if (when == When::killed) kill_all();
  apply(static_cast<Damage>(damage), node);
  if (when != When::running) start_all();
  expect_healed();
  // A file that is still open hides its removal until the next start.
  stop_all();
  start_all();
  expect_healed();
}

INSTANTIATE_TEST_SUITE_P(, RepairMatrix,
                         testing::Combine(testing::Range(0, static_cast<int>(Damage::count)),
                                          testing::Values(When::running, When::stopped, When::killed),
                                          testing::Values(1, 3)));

TEST_F(RepairTest, OneBadBatchIsAllThatIsCopied) {
  flip(1, 7);
  expect_healed();
  EXPECT_EQ(repairs(1).copied_bytes, std::uint64_t{kBatchBytes});
  EXPECT_EQ(cluster_.journal().count("broker1 INFO orders-0: copied offsets 7 to 7 from broker"), 1u);
  EXPECT_FALSE(disk(1).exists("/data/orders-0/replica-health").value());
}

TEST_F(RepairTest, ReplicasThatAreAllCorruptInDifferentPlacesRepairEachOther) {
  for (const bool is_clean : {true, false}) {
    is_clean ? stop_all() : kill_all();
    for (const int node : {1, 2, 3}) {
      flip(node, 14 + node);
      remove_segment(node, 5 * (node - 1));
    }
    start_all();
    expect_healed();
  }
}

TEST_F(RepairTest, AFlippedLastBatchIsFoundWithoutACheckpoint) {
  written_.emplace_back("v18");
  cluster_.produce(orders_, {written_.back()});
  cluster_.machine(1).crash();
  for (const int node : {2, 3}) cluster_.machine(node).crash();
  cluster_.run_for({1});
  for (const int node : {1, 2}) flip(node, 18);
  start_all();
  expect_healed();
}

// A power cut does this, and so does a file system snapshot that is rolled back.
TEST_F(RepairTest, ALastLeaderThatHasLostItsEndWithoutATraceCopiesIt) {
  kill_all();
  apply(Damage::short_tail, 1);
  for (const char* name : {"/data/replication-offset-checkpoint", "/data/recovery-point-offset-checkpoint"}) {
    disk(1).remove_file(name).has_value();
  }
  start_all();
  expect_healed();
  EXPECT_EQ(repairs(1).copied_bytes, std::uint64_t{2 * kBatchBytes});
}

TEST_F(RepairTest, ALastLeaderThatWasOnlyKilledDoesNotWaitLongForTheOthers) {
  kill_all();
  // The controller elects nobody while a member of the ELR may still return with a clean shutdown.
  const int second = cluster_.state(orders_).eligible_leader_replicas.back().value;
  cluster_.start(1);
  cluster_.run_for({30'000});
  cluster_.start(second);
  cluster_.run_for({7'000});
  EXPECT_EQ(cluster_.leader(orders_), kNoLeader);
  cluster_.run_for({4'000});
  EXPECT_EQ(cluster_.leader(orders_), 1);
  EXPECT_EQ(repairs(1).faults + repairs(1).repairs + repairs(1).losses, 0u);
  EXPECT_EQ(cluster_.journal().count("broker1 ERROR") + cluster_.journal().count("broker1 WARN orders-0"), 0u);
  cluster_.start(5 - second);
  expect_healed();
}

TEST_F(RepairTest, ARestoredLeaderCopiesWhatItLacksBeforeItLeads) {
  stop_all();
  const std::unique_ptr<io::MemFileSystem> backup = disk(1).process_crash_clone();
  start_all();
  write(9);
  elect_preferred();
  kill_all();
  disk(1).remove_directory_tree("/data/orders-0").value();
  disk(1).create_directories("/data/orders-0").value();
  const auto copy = [&](const std::string& path) {
    io::write_file_atomically(disk(1), path, io::read_file(*backup, path).value()).value();
  };
  for (const io::DirectoryEntry& entry : backup->list("/data/orders-0").value()) copy("/data/orders-0/" + entry.name);
  copy("/data/recovery-point-offset-checkpoint");
  copy("/data/replication-offset-checkpoint");
  storage::mark_as_restored(disk(1), "/data").value();
  start_all();
  expect_healed();
  EXPECT_EQ(repairs(1).copied_bytes, std::uint64_t{9 * kBatchBytes});
}

TEST_F(RepairTest, AShortLastLeaderWaitsForEveryReplicaOrForTheOperator) {
  cluster_.run_for({6'000});
  kill_all();
  apply(Damage::no_last_segment, 1);
  cluster_.start(1);
  cluster_.start(2);
  cluster_.run_for({60'000});
  EXPECT_EQ(cluster_.leader(orders_), kNoLeader);
  EXPECT_EQ(cluster_.log(2, orders_).log_end_offset(), Offset{18});
  EXPECT_EQ(repairs(1).replicas.at(orders_).condition, ReplicaCondition::waiting);
  EXPECT_EQ(cluster_.journal().count("broker 3 is not running. The broker keeps trying. To go on"), 1u);

  // Restarts do not erase what the replica knows.
  cluster_.stop(1);
  cluster_.start(1);
  cluster_.run_for({10'000});
  EXPECT_EQ(cluster_.leader(orders_), kNoLeader);

  EXPECT_EQ(accept_loss(2), ErrorCode::LOG_DIR_NOT_FOUND);
  EXPECT_EQ(accept_loss(1), ErrorCode::NONE);
  EXPECT_EQ(read_all(), written_);
  cluster_.start(3);
  expect_healed();
}

TEST_F(RepairTest, IfAllReplicasAreShortOnlyTheOperatorGivesUpTheRecords) {
  stop_all();
  for (const int node : {1, 2, 3}) open(node, file(15))->truncate({node == 3 ? 2 * kBatchBytes : 0}).value();
  start_all();
  cluster_.run_for({60'000});
  EXPECT_EQ(cluster_.leader(orders_), kNoLeader);
  EXPECT_EQ(repairs(1).replicas.at(orders_).condition, ReplicaCondition::needs_operator);
  EXPECT_EQ(accept_loss(1), ErrorCode::NONE);
  written_.pop_back();
  expect_healed();
}

TEST_F(RepairTest, ABatchThatNoReplicaHasIsSkippedAndItsBytesAreKept) {
  stop_all();
  for (const int node : {1, 2, 3}) flip(node, 7);
  start_all();
  written_.erase(written_.begin() + 7);
  expect_healed();
  EXPECT_EQ(repairs(1).losses, 1u);
  EXPECT_TRUE(disk(1).exists("/data/orders-0/damaged/cut-000001/report.txt").value());
}

TEST_F(RepairTest, AHoleIsNotAcceptedWhileAReplicaIsAway) {
  stop_all();
  flip(1, 7);
  flip(2, 7);
  cluster_.start(1);
  cluster_.start(2);
  for (int i = 0; i < 100; ++i) {
    cluster_.run_for({300});
    const int leader = cluster_.leader(orders_);
    if (leader != kNoLeader) EXPECT_TRUE(cluster_.fetch(leader, orders_, Offset{7}).records.empty());
  }
  cluster_.start(3);
  expect_healed();
}

TEST_F(RepairTest, ACrashAtAnyWriteOfARepairLosesNothing) {
  for (std::int64_t call = 1;; ++call) {
    SCOPED_TRACE(call);
    wait_until_healed();
    flip(3, 7);
    open(3, file(5))->sync().value();
    cluster_.machine(3).crash_at_disk_write(call, call % 2 == 0 ? Crash::process : Crash::power_cut);
    const std::uint64_t before = repairs(3).repairs;
    cluster_.send<protocol::FetchResponse>(3, [&] {
      protocol::FetchRequest request = fetch_request(orders_, Offset{5});
      request.topics.at(0).topic_id = cluster_.image()->topic(orders_.topic)->id;
      return request;
    }());
    const auto has_crashed = [&] { return cluster_.machine(3).state() == MachineState::stopped; };
    cluster_.wait_until([&] {
      return has_crashed() ||
             (cluster_.machine(3).broker() != nullptr && repairs(3).repairs > before && repairs(3).replicas.empty());
    });
    const bool was_last = !has_crashed();
    cluster_.machine(3).crash();
    cluster_.run_for({1});
    cluster_.start(3);
    wait_until_healed();
    cluster_.fetch(3, orders_, Offset{5});
    cluster_.run_for({1'000});
    wait_until_healed();
    ASSERT_EQ(cluster_.log_bytes(3, orders_), cluster_.log_bytes(1, orders_));
    if (was_last) {
      EXPECT_GT(call, 15);
      break;
    }
  }
}

TEST_F(RepairTest, ATopicCanBeDeletedAndCreatedAgainWhileItsReplicaIsHeld) {
  kill_all();
  apply(Damage::no_last_segment, 1);
  flip(1, 3);
  cluster_.start(1);
  cluster_.run_for({5'000});
  ASSERT_EQ(repairs(1).replicas.size(), 1u);
  protocol::DeleteTopicsRequest request;
  request.topics.push_back({.name = orders_.topic});
  request.timeout_ms = 5'000;
  cluster_.call<protocol::DeleteTopicsResponse>(1, request);
  cluster_.wait_for_metadata();
  EXPECT_TRUE(repairs(1).replicas.empty());
  cluster_.create_topic("orders", {{1}});
  cluster_.produce(orders_, {"new"});
  EXPECT_EQ(cluster_.consume(orders_), Values{"new"});
}

TEST_F(RepairTest, TheScrubberFindsWhatNobodyReads) {
  flip(3, 7);
  remove_segment(2, 10);
  cluster_.wait_until([&] { return repairs(3).repairs == 1 && repairs(2).repairs == 1; });
  wait_until_healed();
  for (const int node : {2, 3}) EXPECT_EQ(cluster_.log_bytes(node, orders_), cluster_.log_bytes(1, orders_));
  EXPECT_EQ(cluster_.broker(1).logs().scrubber().status().faults, 0u);
}

TEST_F(RepairTest, AnUnreadableBlockIsRepairedLikeACorruptOne) {
  io::FaultyFileSystem& faults = cluster_.machine(1).disk_faults();
  bool is_bad = true;
  faults.before_each_call([&](io::FileCall call, const std::string& subject) {
    // The replacement is another file.
    if (call == io::FileCall::remove && subject.contains(file(5))) is_bad = false;
    const bool fails = is_bad && call == io::FileCall::read && subject.contains(file(5));
    faults.arm({.counted = io::FileCall::read, .fail_at = fails ? 1 : 0});
  });
  expect_healed();
  EXPECT_FALSE(is_bad);
  faults.before_each_call({});
}

TEST_F(RepairTest, AFollowerKeepsTheCommittedRecordsThatItMustTruncate) {
  cluster_.stop(3);
  write(4);
  cluster_.stop(2);
  cluster_.run_for({6'000});
  cluster_.stop(1);
  cluster_.start(3);
  const protocol::ElectLeadersRequest unclean{.election_type = 1, .topic_partitions = {{{orders_.topic, {0}}}}};
  cluster_.call<protocol::ElectLeadersResponse>(3, unclean);
  cluster_.start(1);
  cluster_.wait_until([&] { return cluster_.log(1, orders_).log_end_offset() == Offset{18}; });
  const ByteVector report = io::read_file(disk(1), "/data/orders-0/damaged/cut-000001/report.txt").value();
  EXPECT_TRUE(as_text(report).contains("offsets 18 to 19"));
  EXPECT_TRUE(as_text(report).contains("offsets 20 to 21"));
}

TEST_F(RepairTest, ACorruptTimestampDoesNotMakeASegmentExpire) {
  stop_all();
  open(1, file(0))->write_at({30}, ByteVector(5 * kBatchBytes - 30)).value();
  cluster_.machine(1).config().scrub_bytes_per_second = {0};
  start_all();
  cluster_.run_for({60'000});
  EXPECT_EQ(repairs(1).repairs, 1u);
  expect_healed();
}

// --- leader epochs ---

// Offsets 6 and 7 have a higher leader epoch than the later ones, as in a log that has outlived its controller's
// metadata.
class UnorderedEpochs : public RepairTest, public testing::WithParamInterface<When> {
 protected:
  void SetUp() override {
    write(18);
    stop_all();
    for (const int node : {1, 2, 3}) {
      for (const std::int64_t batch : {1, 2}) {
        open(node, file(5))->write_at({batch * kBatchBytes + 15}, ByteVector{std::byte{1}}).value();
      }
      disk(node).remove_file("/data/recovery-point-offset-checkpoint").value();
    }
    if (GetParam() == When::killed) {
      for (const int node : {1, 2, 3}) disk(node).remove_file("/data/.kafka_cleanshutdown").value();
    }
    start_all();
  }
};

TEST_P(UnorderedEpochs, ThatAllReplicasHaveAreKept) {
  expect_healed();
  for (const int node : {1, 2, 3}) EXPECT_EQ(repairs(node).losses, 0u) << node;
}

TEST_P(UnorderedEpochs, AreCopiedByARepair) {
  expect_healed();
  stop_all();
  remove_segment(1, 5);
  start_all();
  expect_healed();
}

INSTANTIATE_TEST_SUITE_P(, UnorderedEpochs, testing::Values(When::stopped, When::killed));

// --- producers ---

class ProducerRepairTest : public DiskFaultTest {
 protected:
  void SetUp() override {}

  protocol::ProduceResponse::Partition send(const std::string& value, std::int64_t producer, std::int32_t sequence) {
    record::BatchOptions options;
    options.producer_id = producer;
    options.producer_epoch = 0;
    options.base_sequence = sequence;
    const ByteVector batch = make_batch({value}, cluster_.scheduler().now(), options);
    return cluster_
        .call<protocol::ProduceResponse>(cluster_.leader(orders_), produce_request(orders_, batch), kProduceVersion)
        ->responses.at(0)
        .partition_responses.at(0);
  }
};

TEST_F(ProducerRepairTest, TheProducerStateIsNotRebuiltAcrossAnotherHole) {
  write(11);
  ASSERT_EQ(send("v11", 77, 0).base_offset, 11);
  written_.emplace_back("v11");
  write(6);
  stop_all();
  remove_segment(1, 0);
  open(1, file(10))->truncate({kBatchBytes}).value();
  start_all();
  wait_until_healed();
  elect_preferred();
  EXPECT_EQ(send("v11", 77, 0).base_offset, 11);
}

TEST_F(ProducerRepairTest, AProducerWhoseOnlyBatchWasRepairedIsStillKnown) {
  write(6);
  ASSERT_EQ(send("v06", 77, 0).base_offset, 6);
  written_.emplace_back("v06");
  write(8);
  stop_all();
  remove_segment(1, 5);
  for (const io::DirectoryEntry& entry : disk(1).list("/data/orders-0").value()) {
    if (entry.name.ends_with(".snapshot")) disk(1).remove_file("/data/orders-0/" + entry.name).value();
  }
  start_all();
  expect_healed();
  elect_preferred();
  EXPECT_EQ(send("v06", 77, 0).base_offset, 6);
}

}  // namespace
}  // namespace cordwood::broker::simulation::repair_test
