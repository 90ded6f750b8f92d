// What a replica checks or saves before it serves.
#include <cerrno>

#include "disk_fault_testing.h"
#include "protocol/messages/list_offsets.h"
#include "storage/checkpoint_file.h"

namespace cordwood::broker::simulation::replica_checks_test {
namespace {

using protocol::ErrorCode;

class ReplicaChecks : public DiskFaultTest {
 protected:
  // Broker 3 lacks the records from offset 18 on, and is the only one that runs.
  void leave_only_a_lagging_replica() {
    cluster_.stop(3);
    write(2);
    for (const int node : {2, 1}) cluster_.stop(node);
    cluster_.start(3);
  }
  void request_unclean_election() {
    cluster_.send<protocol::ElectLeadersResponse>(
        3, protocol::ElectLeadersRequest{.election_type = 1, .topic_partitions = {{{orders_.topic, {0}}}}});
  }
  bool serves(int node) {
    const std::shared_ptr<Partition> replica = cluster_.replica(node, orders_);
    return replica && replica->check_leader(-1) == ErrorCode::NONE;
  }
  void expect_durable_epoch(int node, Offset start) {
    cluster_.wait_until([&] { return serves(node); });
    for (std::uint64_t seed = 0; seed < 8; ++seed) {
      const auto epochs =
          storage::read_epoch_checkpoint(*disk(node).crash_clone(seed), "/data/orders-0/leader-epoch-checkpoint");
      EXPECT_EQ(epochs.value().back(), (storage::EpochEntry{{cluster_.state(orders_).leader_epoch}, start}));
    }
  }
};

TEST_F(ReplicaChecks, AnUncleanLeaderSavesItsEpochBeforeItServes) {
  leave_only_a_lagging_replica();
  request_unclean_election();
  expect_durable_epoch(3, {18});
}

TEST_F(ReplicaChecks, AnUncleanLeaderWaitsUntilItCanSaveItsEpoch) {
  leave_only_a_lagging_replica();
  io::FaultyFileSystem& faults = cluster_.machine(3).disk_faults();
  faults.before_each_call([&faults](io::FileCall call, const std::string& subject) {
    const bool fails = call == io::FileCall::write && subject.contains("orders-0/leader-epoch-checkpoint");
    faults.arm({.counted = io::FileCall::write, .fail_at = fails ? 1 : 0, .sys_errno = ENOSPC});
  });
  request_unclean_election();
  EXPECT_FALSE(cluster_.run_until([&] { return serves(3); }, {5'000}));
  EXPECT_EQ(cluster_.journal().count("is not served until its leader-epoch-checkpoint is saved"), 1u);
  faults.before_each_call({});
  expect_durable_epoch(3, {18});
  for (const int node : {1, 2}) cluster_.start(node);
  cluster_.wait_until_in_sync(orders_);
}

TEST_F(ReplicaChecks, ARepairedReplicaSavesItsFirstEpoch) {
  flip(1, 7);
  EXPECT_EQ(read_all(), written_);
  wait_until_healed();
  elect_preferred();
  expect_durable_epoch(1, {18});
}

TEST_F(ReplicaChecks, TheScrubberChecksTheActiveSegmentOfAFollower) {
  flip(3, 16);
  cluster_.wait_until([&] { return repairs(3).faults == 1; });
  wait_until_healed();
  EXPECT_EQ(cluster_.log_bytes(3, orders_), cluster_.log_bytes(1, orders_));
}

TEST_F(ReplicaChecks, ALookupByTimeMovesToAnotherReplicaInsteadOfSkippingACorruptBatch) {
  open(1, file(0))->write_at({35}, ByteVector(8)).value();  // the largest timestamp of the first batch
  const auto look_up = [&] {
    const protocol::ListOffsetsRequest request{.replica_id = -1, .topics = {{orders_.topic, {{.timestamp = 1}}}}};
    return cluster_.call<protocol::ListOffsetsResponse>(cluster_.leader(orders_), request)
        ->topics.at(0)
        .partitions.at(0);
  };
  const ErrorCode error = look_up().error_code;
  EXPECT_TRUE(error == ErrorCode::NOT_LEADER_OR_FOLLOWER || error == ErrorCode::KAFKA_STORAGE_ERROR);
  cluster_.run_for({3'000});
  EXPECT_EQ(look_up().offset, 0);
  expect_healed();
}

}  // namespace
}  // namespace cordwood::broker::simulation::replica_checks_test
