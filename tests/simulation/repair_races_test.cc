// Combinations of disk faults that the random simulation has found.
#include "disk_fault_testing.h"
#include "offline/offline_testing.h"
#include "protocol/messages/assign_replicas_to_dirs.h"
#include "protocol/messages/delete_records.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/write_txn_markers.h"
#include "record/builder.h"
#include "storage/health/replica_health.h"
#include "storage/manifest/log_manifest.h"

namespace cordwood::offline {
extern const cli::Command roll_command;
}  // namespace cordwood::offline

namespace cordwood::broker::simulation::repair_races_test {
namespace {

using CombinedFaultsTest = DiskFaultTest;

TEST_F(CombinedFaultsTest, TheLastCopyOfABatchIsKeptAlthoughItFollowsACorruptOne) {
  stop_all();
  flip(1, 16);
  storage::add_replica_faults(disk(1), "/data/orders-0", {.suspect_offsets = {Offset{15}}}).value();
  for (const int node : {2, 3}) open(node, file(15))->truncate({2 * kBatchBytes}).value();
  start_all();
  expect_healed();
}

TEST_F(CombinedFaultsTest, TheLastCopyOfABatchIsKeptAlthoughTheEpochsOfTheHoleBeforeItAreUnknown) {
  write(2);
  for (const int node : {3, 1}) cluster_.stop(node);
  cluster_.start(1);
  cluster_.wait_until([&] { return cluster_.isr(orders_).size() == 2; });
  cluster_.wait_for_metadata();
  ASSERT_EQ(cluster_.leader(orders_), 2);
  write(2);
  for (const int node : {1, 2}) cluster_.stop(node);
  // Only broker 3 has offsets 15 to 19, and only broker 2 has 20 and 21. Nothing shows that they were committed.
  for (const int base : {15, 20}) remove_segment(1, base);
  disk(2).remove_file(file(15)).value();
  disk(2).remove_file("/data/orders-0/leader-epoch-checkpoint").value();
  for (const int node : {1, 2, 3}) disk(node).remove_file("/data/replication-offset-checkpoint").value();
  start_all();
  expect_healed();
}

TEST_F(CombinedFaultsTest, AReplicaWaitsIfItsPeersHaveDifferentBatchesForAHoleOfUnknownEpochs) {
  const auto restart_without_broker1 = [&] {
    for (const int node : {2, 3}) cluster_.start(node);
    cluster_.wait_until([&] { return cluster_.isr(orders_).size() == 2; });
    cluster_.wait_for_metadata();
  };
  write(2);
  for (const int node : {3, 2}) cluster_.stop(node);
  cluster_.produce(orders_, {"old"}, Acks::leader);
  cluster_.stop(1);
  // Offsets 20 to 24 get a second leader epoch, and 25 and 26 a third.
  for (const int count : {5, 2}) {
    restart_without_broker1();
    write(count);
    for (const int node : {3, 2}) cluster_.stop(node);
  }
  remove_segment(3, 25);
  // Otherwise broker 3 could lead, and its epoch file would settle the question.
  disk(3).remove_file("/data/.kafka_cleanshutdown").value();
  disk(2).remove_file(file(20)).value();
  disk(2).remove_file("/data/orders-0/leader-epoch-checkpoint").value();
  for (const int node : {1, 2, 3}) disk(node).remove_file("/data/replication-offset-checkpoint").value();
  const ByteVector last_copy = io::read_file(disk(2), file(25)).value();
  start_all();
  cluster_.run_for({20'000});

  ASSERT_EQ(cluster_.leader(orders_), kNoLeader);
  const ReplicaTrouble trouble = repairs(2).replicas.at(orders_);
  EXPECT_EQ(trouble.condition, ReplicaCondition::needs_operator);
  EXPECT_TRUE(trouble.problem.starts_with("offset 20 is missing, the other replicas have different batches there"))
      << trouble.problem;
  EXPECT_EQ(io::read_file(disk(2), file(25)).value(), last_copy);

  // The operator gives up offsets 25 and 26.
  accept_loss(2);
  written_.resize(25);
  expect_healed();
}

TEST_F(CombinedFaultsTest, ALeaderThatNeverSawItsReportOfALossInTheMetadataIsElectedAgain) {
  bool holds_metadata = true;
  bool holds_reports = true;
  const InterceptorId interceptor = cluster_.links().intercept([&](Message& message) {
    const bool is_fetch =
        message.is_request<protocol::FetchRequest>() || message.is_response_to<protocol::FetchRequest>();
    const bool is_metadata =
        is_fetch && std::minmax(message.from.value, message.to.value) == std::minmax(1, kControllerId);
    const bool is_report = message.is_response_to<protocol::AssignReplicasToDirsRequest>();
    return (holds_metadata && is_metadata) || (holds_reports && is_report) ? Fate::hold : Fate::deliver;
  });
  for (const int node : {3, 2}) cluster_.machine(node).crash();
  cluster_.wait_until([&] { return cluster_.isr(orders_).size() == 1; });
  disk(1).set_space({.total = {100 * GiB}, .available = {MiB}});
  cluster_.wait_until([&] { return cluster_.leader(orders_) == kNoLeader; });
  disk(1).set_space({.total = {100 * GiB}, .available = {50 * GiB}});
  cluster_.wait_until([&] { return repairs(1).replicas.empty(); });
  cluster_.run_for({100});
  holds_reports = false;
  cluster_.wait_until([&] { return !is_recorded_as_lost(cluster_.state(orders_), NodeId{1}); });
  holds_metadata = false;
  EXPECT_TRUE(cluster_.run_until([&] { return cluster_.leader(orders_) == 1; }, {10'000}));
  cluster_.links().remove_interceptor(interceptor);
}

// The parameter is the byte of the batch at offset 16 that makes it claim offset 19: in its offset, or in the delta of
// its last offset.
class FreshReadTest : public DiskFaultTest, public testing::WithParamInterface<std::int64_t> {};

TEST_P(FreshReadTest, DoesNotServeAnOlderBatchThatClaimsTheOffset) {
  cluster_.produce(orders_, {"v18", "v19"});
  written_.insert(written_.end(), {"v18", "v19"});
  open(1, file(15))->write_at({kBatchBytes + GetParam()}, ByteVector{std::byte{19}}).value();
  EXPECT_NE(cluster_.fetch(1, orders_, Offset{19}).error, protocol::ErrorCode::NONE);
  expect_healed();
}

INSTANTIATE_TEST_SUITE_P(, FreshReadTest, testing::Values(7, 24));

TEST_F(CombinedFaultsTest, AnAbortedRecordStaysHiddenWhenTheSegmentOfItsMarkerWasEmptied) {
  write(1);
  const record::BatchOptions options{.producer_id = 77, .producer_epoch = 0, .base_sequence = 0, .transactional = true};
  ByteVector batch = make_batch({"bad"}, cluster_.scheduler().now(), options);
  cluster_.log(1, orders_).append_as_leader(batch, LeaderEpoch{0}, storage::AppendOrigin::client);
  const protocol::WriteTxnMarkersRequest abort{.markers = {{.producer_id = 77, .topics = {{orders_.topic, {0}}}}}};
  cluster_.call<protocol::WriteTxnMarkersResponse>(1, abort);
  write(10);
  stop_all();
  disk(1).remove_file(file(20, ".txnindex")).value();
  open(1, file(20))->truncate({0}).value();
  // The start would notice the loss by the manifest.
  storage::remove_log_manifest(disk(1), "/data/orders-0").value();
  start_all();
  ASSERT_EQ(cluster_.leader(orders_), 1);
  EXPECT_EQ(read_all(Offset{0}, Isolation::read_committed), written_);
}

TEST_F(CombinedFaultsTest, ALastSegmentThatWasEmptiedLosesItsIndexesToo) {
  stop_all();
  open(3, file(15))->truncate({0}).value();
  // One aborted transaction: version, producer id, first offset, marker offset and last stable offset.
  ByteVector entry(34);
  entry[9] = std::byte{7};
  entry[17] = entry[33] = std::byte{15};
  entry[25] = std::byte{17};
  io::write_file_atomically(disk(3), file(15, ".txnindex"), entry).value();
  start_all();
  wait_until_healed();
  const Result<ByteVector> index = io::read_file(disk(3), file(15, ".txnindex"));
  EXPECT_TRUE(!index || index->empty());
}

TEST_F(CombinedFaultsTest, AnEpochFileThatWasRebuiltFromACorruptBatchIsRebuiltAgain) {
  cluster_.stop(3);
  flip(3, 7, 13);
  disk(3).remove_file("/data/orders-0/leader-epoch-checkpoint").value();
  write(2);
  cluster_.start(3);
  expect_healed();
}

TEST_F(CombinedFaultsTest, AFetchFromBeforeTheLossDoesNotMakeAReplicaElectable) {
  cluster_.partition(1, 3);
  open(3, file(15))->truncate({kBatchBytes}).value();
  cluster_.fetch(3, orders_, Offset{16});
  cluster_.wait_until([&] {
    const RepairStatus status = repairs(3);
    return status.replicas.contains(orders_) && status.replicas.at(orders_).condition == ReplicaCondition::catching_up;
  });
  ASSERT_EQ(cluster_.isr(orders_), (std::vector{1, 2}));

  protocol::FetchRequest late = fetch_request(orders_, Offset{18});
  late.replica_state = {.replica_id = 3, .replica_epoch = cluster_.broker(3).broker_epoch()};
  late.topics.at(0).topic_id = cluster_.image()->topic(orders_.topic)->id;
  late.topics.at(0).partitions.at(0).current_leader_epoch = cluster_.state(orders_).leader_epoch;
  cluster_.call<protocol::FetchResponse>(1, late);
  cluster_.run_for({3'000});
  ASSERT_EQ(cluster_.isr(orders_), (std::vector{1, 2, 3}));
  EXPECT_TRUE(is_recorded_as_lost(cluster_.state(orders_), NodeId{3}));

  for (const int node : {2, 1}) cluster_.stop(node);
  cluster_.run_for({3'000});
  EXPECT_EQ(cluster_.leader(orders_), kNoLeader);
  cluster_.heal();
  for (const int node : {2, 1}) cluster_.start(node);
  expect_healed();
}

TEST_F(CombinedFaultsTest, ADirectoryThatIsRemovedWhileItsLogIsHeldIsCopiedAgain) {
  cluster_.partition(1, 3);
  cluster_.partition(2, 3);
  flip(3, 7);
  cluster_.fetch(3, orders_, Offset{7});
  cluster_.run_for({1'000});
  ASSERT_FALSE(cluster_.replica(3, orders_));
  disk(3).remove_directory_tree("/data/orders-0").value();
  cluster_.heal();
  expect_healed();
}

TEST_F(CombinedFaultsTest, AMemberMarksItsLogDirectoryForTheTools) {
  for (const int node : {1, 2, 3}) EXPECT_TRUE(disk(node).exists(io::join("/data", storage::kMemberFile)).value());
}

TEST_F(CombinedFaultsTest, ALastLeaderThatAnotherReplicaShowsToBeShortWaitsForTheThird) {
  cluster_.stop(2);
  write(2);
  cluster_.machine(3).crash();
  cluster_.run_for({2'100});
  cluster_.machine(1).crash();
  cluster_.wait_until([&] { return cluster_.leader(orders_) == kNoLeader; });
  // This takes broker 3 out of the ELR, so the controller does not wait for it.
  cluster_.start(3);
  cluster_.machine(3).crash();
  cluster_.run_for({2'100});
  // Broker 1 loses the last three records without a trace, and broker 2 has one of them.
  open(1, file(15))->truncate({2 * kBatchBytes}).value();
  for (const int node : {1, 2}) {
    disk(node).remove_file("/data/replication-offset-checkpoint").has_value();
    cluster_.start(node);
  }
  cluster_.run_for({10'000});
  EXPECT_FALSE(cluster_.replica(1, orders_));
  cluster_.start(3);
  expect_healed();
}

TEST_F(CombinedFaultsTest, DeletedRecordsDoNotReturnWhenTheLastLeaderLosesItsCheckpoint) {
  const protocol::DeleteRecordsRequest request{.topics = {{orders_.topic, {{0, 7}}}}, .timeout_ms = 5'000};
  cluster_.call<protocol::DeleteRecordsResponse>(1, request);
  stop_all();
  disk(1).remove_file("/data/log-start-offset-checkpoint").value();
  start_all();
  wait_until_healed();
  for (const int node : {1, 2, 3}) EXPECT_EQ(cluster_.log(node, orders_).log_start_offset(), Offset{7}) << node;
}

TEST_F(CombinedFaultsTest, ALeaderThatHasCutItsEndIsNoSourceOfRepairsUntilItHasSteppedDown) {
  cluster_.partition(1, kControllerId);
  flip(1, 17);
  cluster_.fetch(1, orders_, Offset{17});
  cluster_.run_for({500});
  ASSERT_EQ(cluster_.leader(orders_), 1);
  protocol::FetchRequest request = fetch_request(orders_, Offset{0});
  request.replica_state.replica_id = kRepairingFetcher;
  request.topics.at(0).topic_id = cluster_.image()->topic(orders_.topic)->id;
  request.topics.at(0).partitions.at(0).current_leader_epoch = cluster_.state(orders_).leader_epoch;
  EXPECT_EQ(cluster_.call<protocol::FetchResponse>(1, request)->responses.at(0).partitions.at(0).error_code,
            protocol::ErrorCode::NOT_LEADER_OR_FOLLOWER);
  cluster_.heal();
  expect_healed();
}

// Figure 8 of the Raft paper: the log with the highest last epoch lacks a committed record.
TEST_F(CombinedFaultsTest, ARecordThatALaterLeaderCommittedWinsOverAHigherEpoch) {
  cluster_.partition(1, 2);
  cluster_.partition(1, 3);
  cluster_.produce(orders_, {"v18"}, Acks::leader);
  written_.emplace_back("v18");
  cluster_.stop(1);
  ASSERT_EQ(cluster_.leader(orders_), 2);
  cluster_.partition(2, 3);
  cluster_.stop(3);
  cluster_.produce(orders_, {"bad"}, Acks::leader);
  cluster_.heal();
  cluster_.stop(2);
  const protocol::ElectLeadersRequest unclean{.election_type = 1, .topic_partitions = {{{orders_.topic, {0}}}}};
  cluster_.start(1);
  cluster_.call<protocol::ElectLeadersResponse>(1, unclean);
  cluster_.start(3);
  cluster_.wait_until([&] { return cluster_.log(3, orders_).high_watermark() == Offset{19}; });
  ASSERT_EQ(cluster_.leader(orders_), 1);

  cluster_.machine(3).crash();
  cluster_.run_for({2'100});
  cluster_.machine(1).crash();
  cluster_.wait_until([&] { return cluster_.leader(orders_) == kNoLeader; });
  for (const int node : {2, 3, 1}) cluster_.start(node);
  expect_healed();
}

class CombinedCompactedFaultsTest : public DiskFaultTest {
 protected:
  CombinedCompactedFaultsTest()
      : DiskFaultTest({{"cleanup.policy", "compact"}}, {.settings = {{"log.initial.task.delay.ms", "0"},
                                                                     {"log.cleaner.dedupe.buffer.size", "1048576"},
                                                                     {"log.cleaner.backoff.ms", "500"}}}) {}

  // Four batches fit into a segment, so the last one begins at offset 4. Compaction leaves offset 3 of the first.
  void SetUp() override {
    for (int i = 0; i < 7; ++i) {
      record::BatchBuilder builder({});
      builder.add(cluster_.scheduler().now(), as_bytes(std::string("key")), as_bytes(fmt::format("value{}", i)));
      const ByteVector batch = builder.build();
      cluster_.call<protocol::ProduceResponse>(1, produce_request(orders_, batch), kProduceVersion);
    }
    cluster_.run_for({10'000});
  }
};

TEST_F(CombinedCompactedFaultsTest, AGapThatCompactionLeftOnAShorterReplicaIsNoLoss) {
  const Values expected = {"value3", "value4", "value5", "value6"};
  ASSERT_EQ(read_all(), expected);
  stop_all();
  open(1, file(0))->truncate({30}).value();
  storage::add_replica_faults(disk(1), "/data/orders-0", {.suspect_offsets = {Offset{0}}}).value();
  for (const int node : {2, 3}) open(node, file(4))->truncate({30}).value();
  start_all();
  wait_until_healed();
  EXPECT_EQ(read_all(), expected);
  EXPECT_EQ(repairs(1).losses, 0u);
}

TEST_F(CombinedCompactedFaultsTest, AToolDoesNotSplitTheLastSegmentAtACorruptOffset) {
  const Values expected = read_all();
  kill_all();
  // The second highest byte of the offset of the last of three batches.
  flip_in(1, file(4), (open(1, file(4))->size().value().value / 3 * 2) + 1);
  const offline::CommandRun run =
      offline::run_command(offline::roll_command, {"/data"}, disk(1), &cluster_.scheduler());
  EXPECT_EQ(run.code, 1) << run.out << run.err;
  start_all();
  wait_until_healed();
  ASSERT_EQ(cluster_.log(1, orders_).log_end_offset(), Offset{7});
  EXPECT_EQ(read_all(), expected);
}

TEST_F(CombinedCompactedFaultsTest, ACompactedSegmentThatHasBecomeTheLastIsNotTakenForCorrupt) {
  const Values expected = read_all();
  stop_all();
  remove_segment(1, 4);
  for (const int node : {2, 3}) {
    flip_in(node, file(0), kValuePosition);
    storage::add_replica_faults(disk(node), "/data/orders-0", {.suspect_offsets = {Offset{0}}}).value();
  }
  start_all();
  wait_until_healed();
  EXPECT_EQ(read_all(), expected);
}

}  // namespace
}  // namespace cordwood::broker::simulation::repair_races_test
