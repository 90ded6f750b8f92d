// A cluster with one partition of several segments, and ways to damage its files.
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/replication/repair/replica_healer.h"
#include "cluster_testing.h"
#include "protocol/messages/alter_replica_log_dirs.h"
#include "protocol/messages/elect_leaders.h"

namespace cordwood::broker::simulation {

class DiskFaultTest : public testing::Test {
 protected:
  using Values = std::vector<std::string>;
  static constexpr std::int64_t kBatchBytes = 71;  // with one value of three characters
  static constexpr std::int64_t kValuePosition = 68;

  // Broker 1 leads. The segments begin at offsets 0, 5, 10 and 15, and the last one has three batches.
  explicit DiskFaultTest(const TopicConfigs& configs = {}, const ClusterOptions& options = {})
      : cluster_(options), orders_(cluster_.create_topic("orders", {{1, 2, 3}}, with_defaults(configs))) {}

  void SetUp() override { write(18); }

  void write(int count) {
    for (int i = 0; i < count; ++i) {
      written_.push_back(fmt::format("v{:02}", written_.size()));
      cluster_.produce(orders_, {written_.back()});
    }
    cluster_.run_for({2'500});
  }

  static std::string file(int base, const char* suffix = ".log") {
    return fmt::format("/data/orders-0/{:020}{}", base, suffix);
  }
  io::MemFileSystem& disk(int node) { return cluster_.machine(node).disk(); }
  std::shared_ptr<io::File> open(int node, const std::string& path) {
    return disk(node).open(path, io::OpenMode::read_write).value();
  }
  // Flips a bit of the batch at `offset`, by default in its value.
  void flip(int node, int offset, std::int64_t byte = kValuePosition) {
    flip_in(node, file(offset / 5 * 5), offset % 5 * kBatchBytes + byte);
  }
  void flip_in(int node, const std::string& path, std::int64_t position) {
    ByteVector byte(1);
    ASSERT_EQ(open(node, path)->read_at({position}, byte).value(), 1u);
    byte[0] ^= std::byte{0x10};
    open(node, path)->write_at({position}, byte).value();
  }
  void remove_segment(int node, int base) {
    for (const char* suffix : {".log", ".index", ".timeindex"}) disk(node).remove_file(file(base, suffix)).has_value();
  }

  // Broker 1 stops last, so the controller prefers it.
  void stop_all() {
    for (const int node : {3, 2, 1}) cluster_.stop(node);
  }
  // The same for the last known leader: its session ends last.
  void kill_all() {
    for (const int node : {3, 2}) cluster_.machine(node).crash();
    cluster_.run_for({2'100});
    cluster_.machine(1).crash();
    cluster_.wait_until([&] { return cluster_.leader(orders_) == kNoLeader; });
  }
  void start_all() {
    for (const int node : {1, 2, 3}) cluster_.start(node);
  }
  void elect_preferred() {
    cluster_.wait_until([&] {
      const protocol::ElectLeadersRequest request{.election_type = 0, .topic_partitions = {{{orders_.topic, {0}}}}};
      cluster_.call<protocol::ElectLeadersResponse>(2, request);
      return cluster_.leader(orders_) == 1;
    });
    cluster_.wait_for_metadata();
  }
  protocol::ErrorCode accept_loss(int node) {
    const protocol::AlterReplicaLogDirsRequest request{
        .dirs = {{std::string(kAcceptLossPath), {{orders_.topic, {0}}}}}};
    return cluster_.call<protocol::AlterReplicaLogDirsResponse>(node, request)
        ->results.at(0)
        .partitions.at(0)
        .error_code;
  }

  RepairStatus repairs(int node) { return cluster_.broker(node).partitions().healer()->status(); }

  // Reads the way a consumer does: after an error, it tries again at whichever broker leads.
  Values read_all(Offset from = {0}, Isolation isolation = Isolation::read_uncommitted) {
    Values values;
    for (int attempt = 0; attempt < 600; ++attempt) {
      const int leader = cluster_.leader(orders_);
      const auto fetched =
          leader == kNoLeader ? std::nullopt : std::optional(cluster_.fetch(leader, orders_, from, isolation));
      if (!fetched || fetched->error != protocol::ErrorCode::NONE) {
        cluster_.run_for({100});
        continue;
      }
      for (const FetchedRecord& record : fetched->records) values.push_back(record.value);
      if (fetched->next_offset <= from && cluster_.replica(leader, orders_) &&
          from >= cluster_.log(leader, orders_).log_end_offset()) {
        return values;
      }
      if (fetched->next_offset <= from) cluster_.run_for({100});
      from = std::max(from, fetched->next_offset);
    }
    ADD_FAILURE() << "the consumer is stuck at offset " << from.value;
    return values;
  }

  void wait_until_healed() {
    cluster_.wait_until([&] {
      return std::ranges::all_of(cluster_.state(orders_).replicas, [&](NodeId node) {
        return cluster_.replica(node.value, orders_) && repairs(node.value).replicas.empty();
      });
    });
    cluster_.wait_until_in_sync(orders_);
  }

  // No record is lost, every replica has all of them, and the partition takes writes.
  void expect_healed() {
    EXPECT_EQ(read_all(), written_);
    wait_until_healed();
    write(1);
    for (const int node : {1, 2, 3}) {
      // The read finds a fault that nothing has met yet.
      for (Offset at{0}; at < Offset{std::ssize(written_)};) {
        const SimulatedClient::Fetched fetched = cluster_.fetch(node, orders_, at);
        if (fetched.error == protocol::ErrorCode::NONE && fetched.next_offset > at) {
          at = fetched.next_offset;
          continue;
        }
        cluster_.run_for({1'000});
        wait_until_healed();
        ASSERT_LT(++retries_, 20) << "broker " << node << " does not serve offset " << at.value;
      }
    }
    wait_until_healed();
    for (const int node : {2, 3}) EXPECT_EQ(cluster_.log_bytes(node, orders_), cluster_.log_bytes(1, orders_)) << node;
    EXPECT_EQ(read_all(), written_);
  }

  TestCluster cluster_;
  const TopicPartition orders_;
  Values written_;

 private:
  static TopicConfigs with_defaults(TopicConfigs configs) {
    configs.insert(configs.end(), {"internal.segment.bytes", "360"});
    configs.insert(configs.end(), {"min.insync.replicas", "2"});
    return configs;
  }

  int retries_ = 0;
};

}  // namespace cordwood::broker::simulation
