// A member must not start under a controller that was restored from an older backup.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "cluster_testing.h"
#include "protocol/messages/init_producer_id.h"

namespace cordwood::broker::simulation::older_controller_test {
namespace {

using protocol::ErrorCode;
using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using Files = std::map<io::Path, ByteVector>;

constexpr const char* kPositionFile = "/data/__cluster_metadata-0/applied-position";
constexpr const char* kAcceptFile = "/data/accept-older-controller";
const TopicConfigs kMinIsr2{{"min.insync.replicas", "2"}};

void check(const Result<void>& result) {
  ASSERT_TRUE(result) << result.error().message();
}

Files files_of(io::FileSystem& disk, const io::Path& directory = "/data") {
  Files files;
  for (const io::DirectoryEntry& entry : value_or_throw(disk.list(directory))) {
    const io::Path path = io::join(directory, entry.name);
    if (entry.kind != io::DirectoryEntry::Kind::file) {
      files.merge(files_of(disk, path));
    } else if (entry.name != ".lock") {
      files[path] = value_or_throw(io::read_file(disk, path));
    }
  }
  return files;
}

class OlderController : public testing::Test {
 protected:
  explicit OlderController(const TopicConfigs& configs = kMinIsr2)
      : orders_(cluster_.create_topic("orders", {{1, 2, 3}}, configs)) {}

  void back_up() { backup_ = files_of(cluster_.machine(kControllerId).disk()); }
  void stop_all() {
    for (const int node : {3, 2, 1, kControllerId}) cluster_.stop(node);
  }
  void start_all() { check(cluster_.simulation().start_all()); }
  void restart_controller() {
    cluster_.stop(kControllerId);
    cluster_.start(kControllerId);
  }
  // Replaces the stopped controller's files, and starts it.
  void restore(const Files& files) {
    cluster_.machine(kControllerId).wipe();
    io::MemFileSystem& disk = cluster_.machine(kControllerId).disk();
    for (const auto& [path, bytes] : files) {
      check(disk.create_directories(io::Path(io::parent_of(path))));
      check(io::write_file_atomically(disk, path, bytes));
    }
    cluster_.start(kControllerId);
  }

  std::string failure_of_start(int node) {
    Machine& machine = cluster_.machine(node);
    machine.start();
    cluster_.wait_until([&] { return machine.state() != MachineState::starting; });
    cluster_.run_for({1'000});
    return machine.failure().value_or(Error{Errc::io, "it did not fail"}).message();
  }
  void expect_rejection_without_change(const std::string& evidence) {
    const Files before = files_of(cluster_.machine(1).disk());
    EXPECT_THAT(failure_of_start(1), AllOf(HasSubstr(evidence), HasSubstr(kAcceptFile)));
    EXPECT_TRUE(files_of(cluster_.machine(1).disk()) == before);
  }
  void accept_on_all_brokers() {
    for (const int node : {1, 2, 3}) check(io::write_file_atomically(cluster_.machine(node).disk(), kAcceptFile, {}));
  }

  // Sends the first batch of a new idempotent producer to broker 1, and returns the producer's id.
  std::int64_t produce_idempotently(const std::string& value) {
    protocol::InitProducerIdRequest init;
    init.transactional_id.reset();
    const std::int64_t id = cluster_.call<protocol::InitProducerIdResponse>(1, init, 4)->producer_id;
    record::BatchOptions options;
    options.producer_id = id;
    options.producer_epoch = 0;
    options.base_sequence = 0;
    const ByteVector batch = make_batch({value}, cluster_.scheduler().now(), options);
    const auto request = produce_request(orders_, batch);
    EXPECT_EQ(error_of(cluster_.send<protocol::ProduceResponse>(cluster_.leader(orders_), request, kProduceVersion)),
              ErrorCode::NONE);
    return id;
  }
  // Moves the leadership several times, and writes a record in the last epoch.
  void raise_leader_epoch() {
    for (int round = 0; round < 9; ++round) restart_leader();
    cluster_.produce(orders_, {"late"});
    cluster_.wait_until_in_sync(orders_);
  }
  void restart_leader() {
    const int leader = cluster_.leader(orders_);
    cluster_.stop(leader);
    cluster_.start(leader);
    cluster_.run_for({2'000});
  }

  TestCluster cluster_;
  const TopicPartition orders_;
  Files backup_;
};

TEST_F(OlderController, IsRejectedAtEveryAttemptUntilTheRightOneReturns) {
  back_up();
  produce_idempotently("first");
  stop_all();
  const Files newest = files_of(cluster_.machine(kControllerId).disk());
  restore(backup_);
  for (int attempt = 0; attempt < 3; ++attempt) {
    expect_rejection_without_change("the controller is older than this broker");
    restart_controller();
  }
  cluster_.stop(kControllerId);
  restore(newest);
  start_all();
  cluster_.wait_until_in_sync(orders_);
  EXPECT_THAT(cluster_.consume(orders_), ElementsAre("first"));
}

TEST_F(OlderController, IsRejectedIfItHasNotReachedTheBrokersEpoch) {
  back_up();
  restart_controller();
  restart_controller();
  cluster_.create_topic("newer", {{1}});
  stop_all();
  restore(backup_);
  expect_rejection_without_change("is only in epoch 2");
}

// The restored controller writes other records at the offsets that the broker has, in the same epoch.
class ReusedEpoch : public OlderController {
 protected:
  ReusedEpoch() {
    back_up();
    restart_controller();
    cluster_.create_topic("newer", {{1}});
    stop_all();
    restore(backup_);
  }

  void let_the_controllers_log_grow() {
    for (const int node : {2, 3}) cluster_.machine(node).wipe();
    for (const int node : {2, 3}) cluster_.start(node);
    for (int topic = 0; topic < 20; ++topic) cluster_.create_topic("other" + std::to_string(topic), {{2}});
  }
};

TEST_F(ReusedEpoch, IsRejectedEvenIfTheControllersLogHasGrownLonger) {
  let_the_controllers_log_grow();
  expect_rejection_without_change("which the controller does not have");
}

TEST_F(ReusedEpoch, IsRejectedByABrokerThatHasNoAppliedPosition) {
  check(cluster_.machine(1).disk().remove_file(kPositionFile));
  EXPECT_THAT(failure_of_start(1), AllOf(HasSubstr("The controllers have lost metadata"), HasSubstr(kAcceptFile)));
  EXPECT_EQ(cluster_.journal().count("Truncating the metadata log"), 0);
}

TEST_F(OlderController, IsFoundByTheProducerIdsInTheLogs) {
  back_up();
  produce_idempotently("first");
  cluster_.wait_until_in_sync(orders_);
  cluster_.machine(2).crash();  // Its producer is in no snapshot.
  for (const int node : {3, 1, kControllerId}) cluster_.stop(node);
  restore(backup_);
  for (const int node : {1, 2}) {
    check(cluster_.machine(node).disk().remove_directory_tree("/data/__cluster_metadata-0"));
    for (int attempt = 0; attempt < 2; ++attempt) {
      EXPECT_THAT(failure_of_start(node), HasSubstr("knows the producer id 0")) << node;
    }
  }
}

TEST_F(OlderController, IsFoundByTheLeaderEpochsInTheLogs) {
  back_up();
  raise_leader_epoch();
  stop_all();
  restore(backup_);
  check(cluster_.machine(1).disk().remove_directory_tree("/data/__cluster_metadata-0"));
  EXPECT_THAT(failure_of_start(1), HasSubstr("has not reached the leader epoch of orders-0"));
}

TEST_F(OlderController, ACorruptPositionFileIsNoEvidence) {
  produce_idempotently("first");
  cluster_.stop(1);
  io::MemFileSystem& disk = cluster_.machine(1).disk();
  ByteVector bytes = value_or_throw(io::read_file(disk, kPositionFile));
  bytes.at(13) ^= std::byte{1};
  check(io::write_file_atomically(disk, kPositionFile, bytes));
  cluster_.start(1);
  cluster_.wait_until_in_sync(orders_);
}

TEST_F(OlderController, OnceAcceptedAssignsNoProducerIdAgain) {
  back_up();
  const std::int64_t first_id = produce_idempotently("first");
  cluster_.create_topic("newer", {{1}});
  stop_all();
  restore(backup_);
  accept_on_all_brokers();
  start_all();
  cluster_.wait_until_in_sync(orders_);
  EXPECT_GT(produce_idempotently("second"), first_id);
  EXPECT_THAT(cluster_.consume(orders_), ElementsAre("first", "second"));
  EXPECT_EQ(cluster_.journal().count("newer-0 is not in the cluster metadata"), 1);

  EXPECT_FALSE(value_or_throw(cluster_.machine(1).disk().exists(kAcceptFile)));
  stop_all();
  start_all();
  cluster_.stop(kControllerId);
  cluster_.machine(1).crash();
  restore(backup_);
  EXPECT_THAT(failure_of_start(1), HasSubstr(kAcceptFile));
}

TEST_F(OlderController, OnceAcceptedReplicatesAgainWhenTheLeaderEpochHasCaughtUp) {
  cluster_.produce(orders_, {"early"});
  back_up();
  raise_leader_epoch();
  stop_all();
  const std::int32_t old_epoch = cluster_.state(orders_).leader_epoch;
  restore(backup_);
  accept_on_all_brokers();
  start_all();
  EXPECT_GT(cluster_.journal().count("has not reached the leader epoch of orders-0"), 0);
  while (cluster_.state(orders_).leader_epoch <= old_epoch) restart_leader();
  cluster_.wait_until_in_sync(orders_);
  cluster_.produce(orders_, {"new"});
  cluster_.wait_until_in_sync(orders_);
  EXPECT_THAT(cluster_.consume(orders_), ElementsAre("early", "late", "new"));
  for (const int node : {2, 3}) EXPECT_TRUE(cluster_.log_bytes(node, orders_) == cluster_.log_bytes(1, orders_));
}

class WritesUnderAnOlderController : public OlderController {
 protected:
  WritesUnderAnOlderController() : OlderController({{"min.insync.replicas", "1"}}) {}
};

TEST_F(WritesUnderAnOlderController, BatchesWithALowerLeaderEpochAreNotTakenForCorrupt) {
  back_up();
  raise_leader_epoch();
  stop_all();
  const std::int32_t old_epoch = cluster_.state(orders_).leader_epoch;
  restore(backup_);
  accept_on_all_brokers();
  start_all();
  cluster_.produce(orders_, {"low"}, Acks::leader);
  cluster_.wait_until([&] { return cluster_.isr(orders_).size() == 1; });
  cluster_.produce(orders_, {"lower"});
  cluster_.run_for({5'000});
  cluster_.fetch(cluster_.leader(orders_), orders_);
  cluster_.run_for({5'000});
  for (const int node : {1, 2, 3}) cluster_.machine(node).crash();
  start_all();
  cluster_.wait_until([&] { return cluster_.leader(orders_) != kNoLeader; });
  while (cluster_.state(orders_).leader_epoch <= old_epoch) restart_leader();
  cluster_.wait_until_in_sync(orders_);
  EXPECT_THAT(cluster_.consume(orders_), ElementsAre("late", "low", "lower"));
  for (const int node : {2, 3}) EXPECT_TRUE(cluster_.log_bytes(node, orders_) == cluster_.log_bytes(1, orders_));
}

}  // namespace
}  // namespace cordwood::broker::simulation::older_controller_test
