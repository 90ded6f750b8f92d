// Disk faults in the local part of a tiered log.
#include <gmock/gmock.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tiering/remote_log_manager.h"
#include "storage/manager/maintenance/log_scrubber.h"
#include "tiering_testing.h"

namespace cordwood::broker::simulation::tiered_repair_test {
namespace {

class TieredRepairTest : public TieredClusterTest {
 protected:
  // Broker 3 keeps its local copies for as long as the topic sets no limit.
  TieredRepairTest() : TieredClusterTest({}, {.node_settings = {{1, kKeepsNothing}, {2, kKeepsNothing}}}) {}

  void SetUp() override {
    TieredClusterTest::SetUp();
    for (const int node : {1, 2}) wait_for_local_start(node, 15);
  }

  // Nothing is uploaded, and the segments from offset 15 on are on all disks.
  void write_during_outage(int count) {
    store().set_unreachable(true);
    write(count);
  }

  // As a faulty broker might. The objects stay.
  void delete_from_catalog(Offset offset) {
    const remote_log::TopicIdPartition partition{cluster_.image()->topic(orders_.topic)->id, orders_};
    std::optional<remote_log::RemoteSegment> segment;
    cluster_.broker(1).remote_logs()->catalogs().query(partition, [&](const remote_log::PartitionCatalog& catalog) {
      segment = catalog.find(LeaderEpoch{0}, offset);
    });
    ASSERT_TRUE(segment);
    for (const auto state : {remote_log::SegmentState::delete_started, remote_log::SegmentState::delete_finished}) {
      const ByteVector record = remote_log::encode_record(update_of(*segment, state, NodeId{1}, TimestampMs{0}));
      cluster_.produce(catalog_, {std::string(as_text(record))});
    }
  }

  void expect_all_replicas_to_serve_everything() {
    wait_until_healed();
    for (const int node : {3, 2, 1}) {
      make_leader(node);
      EXPECT_EQ(read_all(), written_) << node;
    }
    EXPECT_EQ(cluster_.journal().count("no replica has"), cluster_.journal().count("no replica has more"));
  }

  static inline const Settings kKeepsNothing = {{"log.local.retention.bytes", "1"}};
};

TEST_F(TieredRepairTest, DifferentLocalStartsAreNoFault) {
  kill_all();
  start_all();
  wait_until_healed();
  cluster_.run_for({5'000});
  EXPECT_EQ(cluster_.journal().count("until it is repaired"), 0u);
  EXPECT_EQ(local_start(3), Offset{0});
  expect_all_replicas_to_serve_everything();
}

TEST_F(TieredRepairTest, ARangeThatThePeersHaveOnlyRemotelyIsCopiedFromTheStoreAndNeverGivenUp) {
  store().set_unreachable(true);
  flip(3, 7);
  cluster_.fetch(3, orders_, Offset{7});
  cluster_.run_for({30'000});
  ASSERT_TRUE(repairs(3).replicas.contains(orders_));
  EXPECT_EQ(repairs(3).replicas.at(orders_).condition, ReplicaCondition::waiting);
  store().heal();
  wait_until_healed();
  EXPECT_EQ(cluster_.journal().count("broker3 INFO orders-0: copied offsets 7 to 7 from remote storage"), 1u);
  expect_all_replicas_to_serve_everything();
}

TEST_F(TieredRepairTest, ALostFirstSegmentThatIsUploadedIsLeftToTheStore) {
  cluster_.stop(3);
  disk(3).remove_file(file(0)).value();
  cluster_.start(3);
  wait_until_healed();
  EXPECT_EQ(local_start(3), Offset{5});
  expect_all_replicas_to_serve_everything();
}

TEST_F(TieredRepairTest, ALostFirstSegmentThatIsNotUploadedIsCopiedFromAPeer) {
  write_sequence(0);
  write_during_outage(7);
  cluster_.stop(2);
  remove_segment(2, 15);
  cluster_.start(2);
  cluster_.wait_until([&] { return repairs(2).replicas.contains(orders_); });
  store().heal();
  cluster_.machine(1).stall(Thread::remote, {10'000});
  wait_until_healed();
  EXPECT_EQ(cluster_.journal().count("broker2 INFO orders-0: copied offsets 15 to 19 from broker 1"), 1u);
  make_leader(2);
  EXPECT_EQ(send_sequence(0).base_offset, 18);
  expect_all_replicas_to_serve_everything();
}

TEST_F(TieredRepairTest, ACorruptSegmentThatBlocksUploadsIsRepairedAndThenUploaded) {
  write_during_outage(3);
  flip(1, 16);
  store().heal();
  wait_for_upload(20);
  wait_until_healed();
  EXPECT_EQ(cluster_.journal().count("broker1 INFO orders-0: copied offsets 16 to 16"), 1u);
  delete_local_copies();
  expect_all_replicas_to_serve_everything();
}

TEST_F(TieredRepairTest, ALostSnapshotAtTheLocalStartComesBackFromTheStore) {
  write_sequence(0);
  write(2);
  wait_for_local_start(2, 20);
  cluster_.machine(2).crash();
  disk(2).remove_file(file(20, ".snapshot")).value();
  cluster_.start(2);
  wait_until_healed();
  make_leader(2);
  EXPECT_EQ(send_sequence(0).base_offset, 18);
}

TEST_F(TieredRepairTest, TheLastLeaderGetsItsLostLogFromAPeerAndTheStore) {
  write_sequence(0);
  write(3);
  delete_local_copies();
  kill_all();
  disk(1).remove_directory_tree("/data/orders-0").value();
  start_all();
  wait_until_healed();
  EXPECT_EQ(cluster_.journal().count("broker1 INFO orders-0: copied the whole log"), 1u);
  EXPECT_EQ(local_start(1), Offset{20});
  make_leader(1);
  EXPECT_EQ(send_sequence(0).base_offset, 18);
  expect_all_replicas_to_serve_everything();
}

TEST_F(TieredRepairTest, AReplicaWithoutLocalRecordsCountsAsComplete) {
  configure("local.retention.ms", "1000");
  for (const int node : {1, 2, 3}) wait_for_local_start(node, 18);
  kill_all();
  disk(1).remove_directory_tree("/data/orders-0").value();
  start_all();
  expect_all_replicas_to_serve_everything();
}

TEST_F(TieredRepairTest, AFollowerKeepsRecordsThatNeitherTheLeaderNorTheStoreHas) {
  cluster_.stop(3);
  write(8);
  wait_for_local_start(1, 25);
  delete_from_catalog(Offset{15});
  cluster_.start(3);
  cluster_.wait_until([&] { return cluster_.journal().count("which neither the leader nor remote storage has") > 0; });
  cluster_.run_for({5'000});
  EXPECT_THAT(cluster_.isr(orders_), testing::Not(testing::Contains(3)));
  EXPECT_EQ(open(3, file(15))->size().value(), ByteCount{3 * kBatchBytes});
}

TEST_F(TieredRepairTest, ASegmentThatOnlyTheCatalogHasLostIsCopiedFromAPeerAndUploadedAgain) {
  delete_from_catalog(Offset{5});
  cluster_.wait_until([&] { return cluster_.journal().count("broker1 INFO orders-0: copied offsets 5 to 14") > 0; });
  expect_all_replicas_to_serve_everything();
}

class TieredSingleNodeTest : public testing::Test {
 protected:
  void SetUp() override {
    for (int i = 0; i < 18; ++i) {
      written_.push_back(fmt::format("v{:02}", i));
      cluster_.produce(orders_, {written_.back()});
    }
    cluster_.wait_until([&] { return tiering().highest_remote_offset() == Offset{14}; });
  }

  storage::LogTiering& tiering() { return cluster_.log(1, orders_).tiering(); }
  void corrupt_second_segment() {
    const auto file = cluster_.machine(1).disk().open(kSecondSegment, io::OpenMode::read_write).value();
    file->write_at({68}, as_bytes(std::string_view("x"))).value();
  }

  static constexpr const char* kSecondSegment = "/data/orders-0/00000000000000000005.log";
  TestCluster cluster_{with_remote_storage({.brokers = 1, .is_single_node = true})};
  const TopicPartition orders_ =
      cluster_.create_topic("orders", {{1}}, {{"remote.storage.enable", "true"}, {"internal.segment.bytes", "360"}});
  std::vector<std::string> written_;
};

TEST_F(TieredSingleNodeTest, ACorruptSegmentIsDroppedOnceItsRemoteCopyHasBeenRead) {
  cluster_.simulation().remote_store().add_rule(
      {.fault = remote_log::StoreFault::truncated, .key_part = ".log", .times = remote_log::FaultRule::kAlways});
  corrupt_second_segment();
  cluster_.wait_until([&] { return cluster_.journal().count("cannot take its place yet") > 0; });
  EXPECT_EQ(tiering().local_start_offset(), Offset{0});
  cluster_.simulation().remote_store().heal();
  cluster_.wait_until([&] { return tiering().local_start_offset() == Offset{10}; });
  EXPECT_EQ(cluster_.consume(orders_), written_);
  EXPECT_THAT(cluster_.broker(1).logs().scrubber().status().corrupt_logs, testing::IsEmpty());
}

TEST_F(TieredSingleNodeTest, ARemovedSegmentIsServedFromTheStore) {
  cluster_.stop(1);
  cluster_.machine(1).disk().remove_file(kSecondSegment).value();
  cluster_.start(1);
  cluster_.wait_until([&] { return tiering().local_start_offset() == Offset{10}; });
  EXPECT_EQ(cluster_.consume(orders_), written_);
}

}  // namespace
}  // namespace cordwood::broker::simulation::tiered_repair_test
