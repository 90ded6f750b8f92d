#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <iterator>

#include "cluster_testing.h"

namespace cordwood::broker::simulation::machine_test {
namespace {

using testing::ElementsAre;

std::ptrdiff_t thread_count() {
  return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {});
}

TEST(SimulatedMachines, ReplicateAndFailOverWithoutAThread) {
  const std::ptrdiff_t threads = thread_count();
  TestCluster cluster;
  const TopicPartition orders = cluster.create_topic("orders", {{1, 2, 3}}, {{"min.insync.replicas", "2"}});
  cluster.produce(orders, {"a", "b"});
  cluster.machine(1).crash();
  cluster.wait_until([&] { return cluster.leader(orders) == 2; });
  cluster.produce(orders, {"c"});
  cluster.start(1);
  cluster.wait_until_in_sync(orders);
  EXPECT_THAT(cluster.consume(orders), ElementsAre("a", "b", "c"));
  EXPECT_EQ(cluster.log_bytes(1, orders), cluster.log_bytes(2, orders));
  EXPECT_EQ(thread_count(), threads);
}

TEST(SimulatedMachines, OnlyAPowerCutLosesUnsyncedWrites) {
  TestCluster cluster({.brokers = 1}, TestCluster::Start::none);
  Machine& machine = cluster.machine(1);
  const ByteVector written(64 * KiB, std::byte{1});
  const auto write = [&] { ASSERT_TRUE(io::write_file_atomically(machine.disk(), "/file", written, io::Fsync::no)); };
  const auto is_intact = [&] {
    const Result<ByteVector> read = io::read_file(machine.disk(), "/file");
    return read && *read == written;
  };
  write();
  machine.start();
  machine.crash(Crash::process);
  EXPECT_TRUE(is_intact());
  machine.crash(Crash::power_cut);
  EXPECT_FALSE(is_intact());
  write();
  machine.wipe();
  EXPECT_FALSE(is_intact());
}

TEST(SimulatedMachines, ACrashAtADiskWriteHidesTheRestOfTheFunction) {
  TestCluster cluster({.brokers = 1});
  const TopicPartition orders = cluster.create_topic("orders", {{1}});
  cluster.produce(orders, {"before"});
  cluster.machine(1).crash_at_disk_write(1, Crash::process);
  EXPECT_FALSE(cluster.send_produce(1, orders, {"never written"}).outcome());
  cluster.wait_until([&] { return cluster.machine(1).state() == MachineState::stopped; });
  cluster.start(1);
  EXPECT_THAT(cluster.consume(orders), ElementsAre("before"));
}

TEST(SimulatedMachines, AFrozenBrokerRespondsOnceItIsThawed) {
  TestCluster cluster({.brokers = 1});
  const TopicPartition orders = cluster.create_topic("orders", {{1}});
  cluster.machine(1).freeze();
  const auto produce = cluster.send_produce(1, orders, {"a"});
  cluster.run_for({1'000});
  EXPECT_FALSE(produce.is_done());
  cluster.machine(1).thaw();
  EXPECT_EQ(error_of(produce), protocol::ErrorCode::NONE);
}

}  // namespace
}  // namespace cordwood::broker::simulation::machine_test
