// Followers and elections of a tiered partition.
#include <gmock/gmock.h>

#include <utility>

#include "protocol/messages/delete_records.h"
#include "tiering_testing.h"

namespace cordwood::broker::simulation::tiered_follower_test {
namespace {

using protocol::ErrorCode;

class TieredFollowerTest : public TieredClusterTest {
 protected:
  explicit TieredFollowerTest(TopicConfigs configs = {}, const ClusterOptions& options = {})
      : TieredClusterTest(std::move(configs), options) {}

  // Broker 3 gets a new replica.
  void replace_third_replica() {
    reassign(orders_, {1, 2});
    reassign(orders_, {1, 2, 3});
  }

  // Broker 1 stands still after its next call of this kind, until another broker has taken over.
  void depose_leader_during(remote_log::StoreCall during) {
    store().set_hook([this, during](remote_log::StoreCall call, const auto& /*key*/, const auto& /*stop*/) {
      if (call == during && cluster_.leader(orders_) == 1) cluster_.machine(1).freeze();
    });
  }
  void wait_for_successor() {
    cluster_.wait_until([&] { return cluster_.leader(orders_) > 1; });
    store().set_hook(nullptr);
  }
};

TEST_F(TieredFollowerTest, ANewFollowerCopiesOnlyTheLocalLogAndCanLead) {
  make_leader(2);
  write(4);
  make_leader(1);
  delete_local_copies();
  replace_third_replica();
  EXPECT_EQ(local_start(3), Offset{20});
  EXPECT_EQ(cluster_.log(3, orders_).log_start_offset(), Offset{0});
  EXPECT_EQ(cluster_.log_bytes(3, orders_), cluster_.log_bytes(1, orders_));
  EXPECT_EQ(cluster_.journal().count("broker3 INFO orders-0: restarted the log at offset 20"), 1u);
  make_leader(3);
  EXPECT_EQ(read_all(), written_);
}

TEST_F(TieredFollowerTest, ANewFollowerStartsWhereANewEpochBegins) {
  write(2);
  make_leader(2);
  write(1);
  delete_local_copies();
  ASSERT_EQ(local_start(2), Offset{20});
  replace_third_replica();
  EXPECT_EQ(cluster_.log(3, orders_).tiering().epoch_of(Offset{19}), LeaderEpoch{0});
  make_leader(3);
  EXPECT_EQ(read_all(), written_);
}

TEST_F(TieredFollowerTest, ANewFollowerKeepsTheRemoteProducerStateOverARestart) {
  write_sequence(0);
  write(5);
  delete_local_copies();
  replace_third_replica();
  cluster_.machine(3).crash(Crash::power_cut);
  cluster_.start(3);
  make_leader(3);
  EXPECT_EQ(send_sequence(0).base_offset, 18);
  EXPECT_EQ(send_sequence(2).error_code, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
  EXPECT_EQ(read_all(), written_);
}

TEST_F(TieredFollowerTest, TheRetryOfAForgottenBatchIsFoundInRemoteStorage) {
  for (const std::int32_t sequence : {0, 1, 2}) write_sequence(sequence);
  write(5);
  delete_local_copies();
  replace_third_replica();
  make_leader(3);
  cluster_.run_for({1'000});
  store().set_unreachable(true);
  EXPECT_EQ(send_sequence(1).error_code, ErrorCode::KAFKA_STORAGE_ERROR);
  store().heal();
  EXPECT_EQ(send_sequence(1).base_offset, 19);
  EXPECT_EQ(send_sequence(0).base_offset, 18);
  EXPECT_EQ(read_all(), written_);
}

TEST_F(TieredFollowerTest, AHungStoreDelaysNoOtherPartitionOfTheFetcher) {
  const TopicPartition plain = cluster_.create_topic("plain", {{1, 3}}, {{"min.insync.replicas", "2"}});
  delete_local_copies();
  reassign(orders_, {1, 2});
  cluster_.machine(3).stall(Thread::remote, {20'000});
  start_reassignment(orders_, {1, 2, 3});
  cluster_.run_for({2'000});
  EXPECT_EQ(error_of(cluster_.send_produce(1, plain, {"a"}, Acks::all, {100})), ErrorCode::NONE);
  EXPECT_THAT(cluster_.isr(orders_), testing::ElementsAre(1, 2));
  cluster_.wait_until_in_sync(orders_);
}

TEST_F(TieredFollowerTest, AFollowerRetriesAfterACorruptOrMissingObject) {
  delete_local_copies();
  store().add_rule({.fault = remote_log::StoreFault::corrupt, .key_part = ".leader_epoch_checkpoint", .times = 5});
  store().add_rule({.fault = remote_log::StoreFault::missing, .key_part = ".snapshot"});
  store().add_rule({.fault = remote_log::StoreFault::truncated, .key_part = ".snapshot", .times = 2});
  replace_third_replica();
  EXPECT_EQ(cluster_.log(3, orders_).epochs().front(), cluster_.log(1, orders_).epochs().front());
  make_leader(3);
  EXPECT_EQ(read_all(), written_);
}

// With these epochs, it would delete the segments of epoch 0 as soon as it leads.
TEST_F(TieredFollowerTest, AFollowerRejectsStoredEpochsWhoseBoundaryHasMovedBelowTheLogStart) {
  const protocol::DeleteRecordsRequest request{.topics = {{orders_.topic, {{0, 9}}}}, .timeout_ms = 5'000};
  cluster_.call<protocol::DeleteRecordsResponse>(1, request);
  make_leader(2);
  write(4);
  delete_local_copies();
  io::MemFileSystem& files = cluster_.simulation().remote_disk();
  const std::string directory = fmt::format("{}/kafka-tiered-storage/orders-0-{}", kRemoteDirectory,
                                            cluster_.image()->topic(orders_.topic)->id.to_string());
  const storage::EpochEntry wrong{*cluster_.log(2, orders_).last_record_epoch(), Offset{8}};
  const std::vector<io::DirectoryEntry> objects = files.list(directory).value();
  for (const io::DirectoryEntry& object : objects) {
    if (!object.name.ends_with(".leader_epoch_checkpoint")) continue;
    storage::write_epoch_checkpoint(files, io::join(directory, object.name), {{{0}, {0}}, wrong}).value();
  }
  reassign(orders_, {2, 1});
  start_reassignment(orders_, {2, 1, 3});
  cluster_.wait_until([&] { return cluster_.journal().count("contradict the other segments at offset 9") > 0; });
  EXPECT_THAT(cluster_.isr(orders_), testing::ElementsAre(1, 2));
}

TEST_F(TieredFollowerTest, DeleteRecordsMovesTheLogStartOfFollowersBelowTheirLocalStart) {
  delete_local_copies();
  const protocol::DeleteRecordsRequest request{.topics = {{orders_.topic, {{0, 7}}}}, .timeout_ms = 5'000};
  EXPECT_EQ(cluster_.call<protocol::DeleteRecordsResponse>(1, request)->topics.at(0).partitions.at(0).low_watermark, 7);
  cluster_.machine(2).crash(Crash::power_cut);
  cluster_.start(2);
  replace_third_replica();
  for (const int node : {2, 3}) {
    EXPECT_EQ(cluster_.log(node, orders_).log_start_offset(), Offset{7}) << node;
    EXPECT_EQ(local_start(node), Offset{15}) << node;
  }
  make_leader(3);
  EXPECT_EQ(read_all(Offset{7}), Values(written_.begin() + 7, written_.end()));
}

// Broker 1 uploads the offsets 15 to 24, but only those up to 18 survive. So the only copy of 15 to 18 is in a segment
// whose last record and producer snapshot are abandoned.
TEST_F(TieredFollowerTest, AnUncleanElectionAbandonsPartOfTheRemoteHistory) {
  configure("min.insync.replicas", "1");
  reassign(orders_, {1, 2});
  write_sequence(0);
  cluster_.stop(2);
  const Values kept = written_;
  write_sequence(1);
  write(6);
  configure("local.retention.bytes", "1");
  wait_for_local_start(1, 25);
  cluster_.stop(1);
  cluster_.start(2);
  const protocol::ElectLeadersRequest request{.election_type = 1, .topic_partitions = {{{orders_.topic, {0}}}}};
  cluster_.call<protocol::ElectLeadersResponse>(2, request);
  configure("local.retention.ms", "1000", 2);
  wait_for_local_start(2, 19);
  written_ = kept;

  cluster_.start(1);
  cluster_.wait_until_in_sync(orders_);
  EXPECT_EQ(local_start(1), Offset{19});
  make_leader(1);
  EXPECT_EQ(send_sequence(0).base_offset, 18);
  write_sequence(1);
  write(8);
  EXPECT_EQ(read_all(), written_);
}

TEST_F(TieredFollowerTest, ALeaderThatIsDeposedDuringAnUploadHarmsNothing) {
  configure("local.retention.bytes", "1");
  depose_leader_during(remote_log::StoreCall::write);
  write(3);
  wait_for_successor();
  write(5);
  wait_for_local_start(cluster_.leader(orders_), 25);
  cluster_.machine(1).thaw();
  cluster_.wait_until_in_sync(orders_);
  cluster_.run_for({5'000});
  EXPECT_EQ(read_all(), written_);
  make_leader(1);
  EXPECT_EQ(read_all(), written_);
}

TEST_F(TieredFollowerTest, ALeaderThatIsDeposedDuringRetentionDeletesNothingThatItsSuccessorServes) {
  delete_local_copies();
  depose_leader_during(remote_log::StoreCall::remove);
  configure("retention.bytes", std::to_string(8 * kBatchBytes));
  wait_for_successor();
  const int successor = cluster_.leader(orders_);
  configure("retention.bytes", "-1", successor);
  cluster_.run_for({5'000});
  cluster_.machine(1).thaw();
  cluster_.wait_until_in_sync(orders_);
  cluster_.run_for({5'000});
  const Offset start = cluster_.log(successor, orders_).log_start_offset();
  EXPECT_THAT(start.value, testing::AnyOf(5, 10));
  EXPECT_EQ(read_all(start), Values(written_.begin() + start.value, written_.end()));
}

TEST_F(TieredFollowerTest, UploadsGoOnWhenAllDisksAreNearlyFull) {
  store().set_unreachable(true);
  write(3);
  for (const int node : {1, 2, 3}) disk(node).set_space({.total = {100 * GiB}, .available = {MiB}});
  cluster_.wait_until([&] { return cluster_.log(1, orders_).is_short_of_space(); });
  cluster_.run_for({3'000});
  store().heal();
  wait_for_upload(20);
}

// KAFKA-20732
TEST_F(TieredFollowerTest, ANewLeaderDoesNotCountUploadedSegmentsTwice) {
  configure("retention.bytes", std::to_string(19 * kBatchBytes));
  cluster_.machine(2).crash();
  cluster_.start(2);
  make_leader(2);
  cluster_.run_for({5'000});
  EXPECT_EQ(store().calls(remote_log::StoreCall::remove), 0);
  EXPECT_EQ(read_all(), written_);
}

// KAFKA-16105
TEST_F(TieredFollowerTest, AReplicaThatReturnsReplaysTheMetadataThatItsBrokerHadSkipped) {
  cluster_.create_topic("other", {{3}}, {{"remote.storage.enable", "true"}});
  reassign(orders_, {1, 2});
  write(10);
  delete_local_copies();
  reassign(orders_, {1, 2, 3});
  make_leader(3);
  EXPECT_EQ(read_all(), written_);
}

// Aiven #663
TEST_F(TieredFollowerTest, ALeaderWithoutItsCatalogRespondsWithARetriableError) {
  delete_local_copies();
  reassign(catalog_, {1, 2});
  reassign(orders_, {3});
  stop_all();
  cluster_.start(3);
  cluster_.run_for({5'000});
  ASSERT_EQ(cluster_.leader(orders_), 3);
  EXPECT_EQ(cluster_.fetch(3, orders_).error, ErrorCode::REPLICA_NOT_AVAILABLE);
  EXPECT_EQ(cluster_.log(3, orders_).log_start_offset(), Offset{0});
  cluster_.start(1);
  cluster_.start(2);
  EXPECT_EQ(read_all(), written_);
}

class LastTieredOffsetTest : public TieredFollowerTest {
 protected:
  LastTieredOffsetTest()
      : TieredFollowerTest({{"local.retention.bytes", std::to_string(12 * kBatchBytes)}},
                           {.settings = {{"follower.fetch.last.tiered.offset.enable", "true"}}}) {}
};

TEST_F(LastTieredOffsetTest, ANewFollowerSkipsAllUploadedRecords) {
  wait_for_local_start(1, 5);
  replace_third_replica();
  EXPECT_EQ(local_start(1), Offset{5});
  EXPECT_EQ(local_start(3), Offset{15});
}

TEST_F(LastTieredOffsetTest, ANewFollowerAlsoSkipsThemAfterOffsetOutOfRange) {
  const protocol::DeleteRecordsRequest request{.topics = {{orders_.topic, {{0, 6}}}}, .timeout_ms = 5'000};
  cluster_.call<protocol::DeleteRecordsResponse>(1, request);
  replace_third_replica();
  EXPECT_EQ(cluster_.log(3, orders_).log_start_offset(), Offset{6});
  EXPECT_EQ(local_start(3), Offset{15});
}

TEST_F(LastTieredOffsetTest, ANewFollowerOfAnIdleTopicDoesNotWaitForAWrite) {
  configure("local.retention.ms", "1000");
  wait_for_local_start(1, 18);
  replace_third_replica();
  EXPECT_EQ(local_start(3), Offset{18});
}

}  // namespace
}  // namespace cordwood::broker::simulation::tiered_follower_test
