// DiskFaultTest with a tiered topic, and ways to move its replicas.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "disk_fault_testing.h"
#include "protocol/messages/alter_partition_reassignments.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "remote_log/stores/faulty_store.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::broker::simulation {

inline ClusterOptions with_remote_storage(ClusterOptions options = {}) {
  options.has_remote_storage = true;
  options.settings.insert(options.settings.begin(), {{"remote.log.manager.task.interval.ms", "200"},
                                                     {"remote.log.manager.task.retry.backoff.max.ms", "1000"},
                                                     {"log.retention.check.interval.ms", "200"},
                                                     {"log.initial.task.delay.ms", "200"},
                                                     {"log.index.size.max.bytes", "1024"}});
  return options;
}

// The offsets 0 to 14 are uploaded when a test begins. All replicas still have them, unless `configs` say otherwise.
class TieredClusterTest : public DiskFaultTest {
 protected:
  explicit TieredClusterTest(TopicConfigs configs = {}, const ClusterOptions& options = {})
      : DiskFaultTest(tiered(std::move(configs)), with_remote_storage(options)) {}

  void SetUp() override {
    DiskFaultTest::SetUp();
    wait_for_upload(15);
  }

  remote_log::FaultyStore& store() { return cluster_.simulation().remote_store(); }
  Offset local_start(int node) { return cluster_.log(node, orders_).tiering().local_start_offset(); }

  void wait_for_upload(std::int64_t end) {
    cluster_.wait_until([&] {
      const int leader = cluster_.leader(orders_);
      const auto replica = leader == kNoLeader ? nullptr : cluster_.replica(leader, orders_);
      return replica && replica->log()->tiering().highest_remote_offset() >= Offset{end - 1};
    });
  }
  void wait_for_local_start(int node, std::int64_t offset) {
    cluster_.wait_until([&] { return cluster_.replica(node, orders_) && local_start(node) >= Offset{offset}; });
  }

  void configure(const std::string& key, const std::string& value, int through = 1) {
    const protocol::IncrementalAlterConfigsRequest request{
        .resources = {{static_cast<std::int8_t>(metadata::ResourceType::topic), orders_.topic, {{key, 0, value}}}}};
    const auto response = cluster_.call<protocol::IncrementalAlterConfigsResponse>(through, request);
    ASSERT_EQ(response->responses.at(0).error_code, protocol::ErrorCode::NONE);
    cluster_.wait_for_metadata();
  }
  // Leaves only the active segment on the disks.
  void delete_local_copies() {
    configure("local.retention.bytes", "1");
    const Offset active = cluster_.log(cluster_.leader(orders_), orders_).segments().back().base_offset;
    const std::vector<NodeId> nodes = cluster_.state(orders_).replicas;
    for (const NodeId node : nodes) wait_for_local_start(node.value, active.value);
  }

  void start_reassignment(const TopicPartition& partition, const std::vector<std::int32_t>& replicas) {
    const protocol::AlterPartitionReassignmentsRequest request{.topics = {{partition.topic, {{0, replicas}}}}};
    const auto response = cluster_.call<protocol::AlterPartitionReassignmentsResponse>(1, request);
    ASSERT_EQ(response->responses.at(0).partitions.at(0).error_code, protocol::ErrorCode::NONE);
  }
  void reassign(const TopicPartition& partition, const std::vector<std::int32_t>& replicas) {
    start_reassignment(partition, replicas);
    cluster_.wait_until([&] {
      const metadata::PartitionState state = cluster_.state(partition);
      return state.adding_replicas.empty() && state.replicas.size() == replicas.size() &&
             state.replicas.front().value == replicas.front();
    });
    cluster_.wait_until_in_sync(partition);
    cluster_.wait_for_metadata();
  }
  void make_leader(int node) {
    std::vector<std::int32_t> replicas{node};
    const std::vector<NodeId> old = cluster_.state(orders_).replicas;
    for (const NodeId other : old) {
      if (other.value != node) replicas.push_back(other.value);
    }
    reassign(orders_, replicas);
    const protocol::ElectLeadersRequest request{.election_type = 0, .topic_partitions = {{{orders_.topic, {0}}}}};
    cluster_.call<protocol::ElectLeadersResponse>(node, request);
    cluster_.wait_until([&] { return cluster_.leader(orders_) == node; });
    cluster_.wait_for_metadata();
  }

  // Sends one batch of an idempotent producer to the leader.
  protocol::ProduceResponse::Partition send_sequence(std::int32_t sequence) {
    const ByteVector batch = make_batch({fmt::format("p{:02}", sequence)}, cluster_.scheduler().now(),
                                        {.producer_id = 7, .producer_epoch = 0, .base_sequence = sequence});
    return cluster_
        .call<protocol::ProduceResponse>(cluster_.leader(orders_), produce_request(orders_, batch), kProduceVersion)
        ->responses.at(0)
        .partition_responses.at(0);
  }
  void write_sequence(std::int32_t sequence) {
    ASSERT_EQ(send_sequence(sequence).base_offset, std::ssize(written_));
    written_.push_back(fmt::format("p{:02}", sequence));
  }

  const TopicPartition catalog_{kRemoteLogMetadataTopic, PartitionId{0}};

 private:
  static TopicConfigs tiered(TopicConfigs configs) {
    configs.try_emplace("remote.storage.enable", "true");
    return configs;
  }
};

}  // namespace cordwood::broker::simulation
