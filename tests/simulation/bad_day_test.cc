// Faults that strike every replica at once, or follow an election that gave records up.
#include "disk_fault_testing.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "protocol/messages/write_txn_markers.h"
#include "record/builder.h"

namespace cordwood::broker::simulation::bad_day_test {
namespace {

class BadDayTest : public DiskFaultTest {
 protected:
  void keep_batches(int node, int base, std::int64_t count) {
    open(node, file(base))->truncate({count * kBatchBytes}).value();
  }
  void crash(std::initializer_list<int> nodes) {
    for (const int node : nodes) cluster_.machine(node).crash();
    cluster_.wait_until([&] { return cluster_.leader(orders_) == kNoLeader; });
  }
  void expect_leader_within(DurationMs time) {
    EXPECT_TRUE(cluster_.run_until([&] { return cluster_.leader(orders_) != kNoLeader; }, time));
  }
  void set(std::int8_t resource_type, const std::string& resource, const char* key, const char* value) {
    const protocol::IncrementalAlterConfigsRequest request{.resources = {{resource_type, resource, {{key, 0, value}}}}};
    ASSERT_EQ(cluster_.call<protocol::IncrementalAlterConfigsResponse>(1, request)->responses.at(0).error_code,
              protocol::ErrorCode::NONE);
    cluster_.wait_for_metadata();
  }
  void set_on_topic(const char* key, const char* value) { set(2, orders_.topic, key, value); }
};

enum class NewHistory : std::uint8_t { is_empty, is_not_checkpointed, is_checkpointed, is_lost_by_its_leader };
class AbandonedLogTest : public BadDayTest, public testing::WithParamInterface<NewHistory> {};

TEST_P(AbandonedLogTest, StaysGivenUpAfterACrash) {
  cluster_.stop(1);
  for (int i = 0; i < 9; ++i) cluster_.produce(orders_, {"old"});
  cluster_.run_for({1'000});
  for (const int node : {2, 3}) cluster_.stop(node);
  cluster_.start(1);
  const protocol::ElectLeadersRequest unclean{.election_type = 1, .topic_partitions = {{{orders_.topic, {0}}}}};
  cluster_.call<protocol::ElectLeadersResponse>(1, unclean);
  cluster_.start(2);
  cluster_.wait_until([&] { return cluster_.isr(orders_).size() == 2; });
  cluster_.wait_for_metadata();
  if (GetParam() != NewHistory::is_empty) write(2);
  if (GetParam() == NewHistory::is_checkpointed) cluster_.run_for({6'000});
  cluster_.machine(2).crash();
  cluster_.run_for({2'100});
  crash({1});
  for (const int node : {1, 2}) {
    if (GetParam() != NewHistory::is_checkpointed)
      disk(node).remove_file("/data/replication-offset-checkpoint").value();
  }
  if (GetParam() == NewHistory::is_lost_by_its_leader) keep_batches(1, 15, 3);
  start_all();
  expect_healed();
}

INSTANTIATE_TEST_SUITE_P(, AbandonedLogTest,
                         testing::Values(NewHistory::is_empty, NewHistory::is_not_checkpointed,
                                         NewHistory::is_checkpointed, NewHistory::is_lost_by_its_leader));

TEST_F(BadDayTest, AfterAPowerCutTheBestLogLeadsAndReportsTheLoss) {
  cluster_.run_for({6'000});
  kill_all();
  for (const int node : {1, 2, 3}) keep_batches(node, 15, node == 3 ? 1 : 0);
  start_all();
  expect_leader_within({2'000});
  written_.resize(16);
  expect_healed();
  EXPECT_EQ(repairs(1).losses, 1u);
  EXPECT_EQ(cluster_.journal().count("the committed records at offsets 16 to 17 are lost"), 1u);
}

TEST_F(BadDayTest, WithUncleanElectionsNoLossWaitsForTheOperator) {
  set_on_topic("unclean.leader.election.enable", "true");
  stop_all();
  for (const int node : {1, 2, 3}) keep_batches(node, 15, 1);
  cluster_.start(3);
  expect_leader_within({5'000});
  written_.resize(16);
  for (const int node : {1, 2}) cluster_.start(node);
  expect_healed();
}

TEST_F(BadDayTest, TheOnlyInSyncReplicaLeadsAtOnceAfterATornWrite) {
  set_on_topic("min.insync.replicas", "1");
  for (const int node : {3, 2}) cluster_.stop(node);
  write(1);
  cluster_.run_for({6'000});
  crash({1});
  const ByteVector batch = make_batch({"torn"}, cluster_.scheduler().now(), {});
  open(1, file(15))->write_at({4 * kBatchBytes}, BytesView(batch).first(35)).value();
  cluster_.start(1);
  expect_leader_within({1'000});
  EXPECT_EQ(read_all(), written_);
}

TEST_F(BadDayTest, ASegmentWithAnAbortMarkerThatEveryReplicaHasLostWaitsForTheOperator) {
  write(1);
  const record::BatchOptions options{.producer_id = 77, .producer_epoch = 0, .base_sequence = 0, .transactional = true};
  ByteVector batch = make_batch({"bad"}, cluster_.scheduler().now(), options);
  cluster_.log(1, orders_).append_as_leader(batch, LeaderEpoch{0}, storage::AppendOrigin::client);
  const protocol::WriteTxnMarkersRequest abort{.markers = {{.producer_id = 77, .topics = {{orders_.topic, {0}}}}}};
  cluster_.call<protocol::WriteTxnMarkersResponse>(1, abort);
  write(10);
  stop_all();
  for (const int node : {1, 2, 3}) {
    disk(node).remove_file(file(20, ".txnindex")).value();
    node == 2 ? keep_batches(node, 20, 0) : remove_segment(node, 20);
  }
  start_all();
  cluster_.run_for({20'000});
  EXPECT_EQ(cluster_.leader(orders_), kNoLeader);
  EXPECT_EQ(repairs(1).replicas.at(orders_).condition, ReplicaCondition::needs_operator);
}

TEST_F(BadDayTest, TheLastCopyOfABatchIsUsedAlthoughItLiesBetweenACorruptRangeAndAMissingSegment) {
  stop_all();
  flip(3, 8);
  remove_segment(3, 10);
  for (const int node : {1, 2}) flip(node, 9);
  start_all();
  expect_healed();
}

TEST_F(BadDayTest, AShortLeaderTakesTheBatchesAfterAHoleThatAllPeersHave) {
  stop_all();
  keep_batches(1, 15, 0);
  for (const int node : {2, 3}) flip(node, 16);
  start_all();
  wait_until_healed();
  written_.erase(written_.begin() + 16);
  EXPECT_EQ(read_all(), written_);
}

TEST_F(BadDayTest, ARepairRemovesNothingThatItCannotSave) {
  cluster_.stop(3);
  flip(3, 17, 6);
  const ByteVector before = io::read_file(disk(3), file(15)).value();
  io::write_file_atomically(disk(3), "/data/orders-0/damaged", {}).value();
  cluster_.machine(3).start();
  cluster_.run_for({10'000});
  EXPECT_EQ(io::read_file(disk(3), file(15)).value(), before);
  cluster_.machine(3).crash();
  cluster_.run_for({10'000});
  disk(3).remove_file("/data/orders-0/damaged").value();
  cluster_.start(3);
  expect_healed();
  EXPECT_TRUE(disk(3).exists("/data/orders-0/damaged/cut-000001/report.txt").value());
}

TEST_F(BadDayTest, TheCopyOfAWholeLogObeysTheReplicationThrottle) {
  set_on_topic("follower.replication.throttled.replicas", "*");
  set(4, "", "follower.replication.throttled.rate", "10");
  cluster_.stop(3);
  storage::add_replica_faults(disk(3), "/data/orders-0", {.is_stale = true}).value();
  cluster_.start(3);
  cluster_.run_for({15'000});
  EXPECT_EQ(repairs(3).repairs, 0u);
  wait_until_healed();
  EXPECT_EQ(cluster_.journal().count("broker3 INFO orders-0: copied the whole log"), 1u);
}

}  // namespace
}  // namespace cordwood::broker::simulation::bad_day_test
