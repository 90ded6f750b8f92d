// The follower's side of replication, with real leaders and a real controller.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/broker.h"
#include "broker/replication/follower/replica_fetchers.h"
#include "cluster_testing.h"
#include "protocol/messages/alter_partition_reassignments.h"
#include "protocol/messages/delete_records.h"
#include "protocol/messages/elect_leaders.h"
#include "protocol/messages/incremental_alter_configs.h"

namespace cordwood::broker::simulation::follower_test {
namespace {

using protocol::ErrorCode;
using Ids = std::vector<int>;
using Values = std::vector<std::string>;

class FollowerTest : public testing::Test {
 protected:
  // Broker 1 leads.
  FollowerTest() {
    cluster_.produce(orders_, {"a", "b", "c"});
    cluster_.wait_until_in_sync(orders_);
  }

  void expect_equal_replicas() {
    cluster_.wait_until_in_sync(orders_);
    const ByteVector expected = cluster_.log_bytes(cluster_.leader(orders_), orders_);
    for (const NodeId replica : cluster_.state(orders_).replicas) {
      EXPECT_EQ(cluster_.log_bytes(replica.value, orders_), expected) << "broker " << replica.value;
    }
  }
  void wait_for_leader(int node) {
    cluster_.wait_until([&] { return cluster_.leader(orders_) == node; });
  }
  void elect_unclean(int through) {
    const protocol::ElectLeadersRequest request{.election_type = 1, .topic_partitions = {{{orders_.topic, {0}}}}};
    const auto response = cluster_.call<protocol::ElectLeadersResponse>(through, request);
    EXPECT_EQ(response->replica_election_results.at(0).partition_result.at(0).error_code, ErrorCode::NONE);
  }
  void reassign(const std::vector<std::int32_t>& replicas) {
    const protocol::AlterPartitionReassignmentsRequest request{.topics = {{orders_.topic, {{0, replicas}}}}};
    const auto response = cluster_.call<protocol::AlterPartitionReassignmentsResponse>(1, request);
    EXPECT_EQ(response->responses.at(0).partitions.at(0).error_code, ErrorCode::NONE);
  }
  void configure(metadata::ResourceType type, const std::string& name, const std::string& key,
                 const std::optional<std::string>& value) {
    const protocol::IncrementalAlterConfigsRequest request{
        .resources = {{static_cast<std::int8_t>(type), name, {{key, static_cast<std::int8_t>(value ? 0 : 1), value}}}}};
    const auto response = cluster_.call<protocol::IncrementalAlterConfigsResponse>(1, request);
    EXPECT_EQ(response->responses.at(0).error_code, ErrorCode::NONE);
    cluster_.wait_for_metadata();
  }
  FollowerTotals totals(int node) { return cluster_.broker(node).replica_fetchers().totals(); }

  TestCluster cluster_;
  const TopicPartition orders_ = cluster_.create_topic("orders", {{1, 2, 3}});
};

TEST_F(FollowerTest, AnOldLeaderTruncatesWhatItDidNotReplicate) {
  cluster_.isolate(1);
  EXPECT_EQ(error_of(cluster_.send_produce(1, orders_, {"lost", "too"}, Acks::leader)), ErrorCode::NONE);
  wait_for_leader(2);
  cluster_.produce(orders_, {"d"});
  cluster_.heal();
  expect_equal_replicas();
  EXPECT_EQ(cluster_.consume(orders_), (Values{"a", "b", "c", "d"}));
  EXPECT_EQ(cluster_.journal().count("orders-0: truncated the log from offset 5 to 3"), 1u);
}

TEST_F(FollowerTest, ARestartedFollowerKeepsTheRecordsAboveItsCheckpointedHighWatermark) {
  cluster_.machine(3).crash();
  cluster_.start(3);
  expect_equal_replicas();
  EXPECT_EQ(totals(3).truncations, 0u);
  EXPECT_EQ(totals(3).bytes_in, 0u);
}

TEST_F(FollowerTest, AnUncleanElectionTruncatesCommittedRecords) {
  cluster_.stop(2);
  cluster_.stop(3);
  cluster_.produce(orders_, {"committed"});
  cluster_.stop(1);
  cluster_.start(2);
  elect_unclean(2);
  cluster_.produce(orders_, {"d", "e"});
  cluster_.start(1);
  cluster_.start(3);
  expect_equal_replicas();
  EXPECT_EQ(cluster_.journal().count("broker1 WARN orders-0: truncated the log from offset 4 to 3"), 1u);
}

TEST_F(FollowerTest, AWipedBrokerIsRefilledFromALogStartInsideABatch) {
  const protocol::DeleteRecordsRequest request{.topics = {{orders_.topic, {{0, 1}}}}, .timeout_ms = 5'000};
  EXPECT_EQ(cluster_.call<protocol::DeleteRecordsResponse>(1, request)->topics.at(0).partitions.at(0).low_watermark, 1);
  cluster_.machine(3).crash();
  cluster_.machine(3).wipe();
  cluster_.start(3);
  expect_equal_replicas();
  EXPECT_EQ(cluster_.log(3, orders_).log_start_offset(), Offset{1});
}

TEST_F(FollowerTest, AWipedLastLeaderDoesNotEmptyTheOtherReplicas) {
  cluster_.stop(2);
  cluster_.stop(3);
  cluster_.machine(1).crash();
  cluster_.machine(1).wipe();
  for (const int node : {1, 2, 3}) cluster_.start(node);
  cluster_.run_for({30'000});
  EXPECT_EQ(cluster_.log(2, orders_).log_end_offset(), Offset{3});
  expect_equal_replicas();
  EXPECT_EQ(cluster_.consume(orders_), (Values{"a", "b", "c"}));
}

TEST_F(FollowerTest, AReplicaIsRemovedAndCopiedBackWithinTheThrottle) {
  reassign({1, 2});
  cluster_.wait_until([&] { return cluster_.replica(3, orders_) == nullptr; });
  for (int i = 0; i < 6; ++i) cluster_.produce(orders_, {std::string(600'000, 'x')});
  configure(metadata::ResourceType::broker, "", "follower.replication.throttled.rate", "200000");
  configure(metadata::ResourceType::topic, orders_.topic, "follower.replication.throttled.replicas", "*");
  reassign({1, 2, 3});
  cluster_.run_for({5'000});
  EXPECT_GT(totals(3).bytes_in, 600'000u);
  EXPECT_LT(totals(3).bytes_in, 1'900'000u);
  EXPECT_EQ(cluster_.isr(orders_), (Ids{1, 2}));
  configure(metadata::ResourceType::broker, "", "follower.replication.throttled.rate", std::nullopt);
  EXPECT_TRUE(cluster_.run_until([&] { return cluster_.isr(orders_) == Ids{1, 2, 3}; }, {1'000}));
  expect_equal_replicas();
}

TEST_F(FollowerTest, TheFirstWriteToANewPartitionDoesNotWaitForAnIdleFetch) {
  for (const std::string topic : {"first", "second", "third"}) {
    const TopicPartition partition = cluster_.create_topic(topic, {{1, 2, 3}});
    const auto write = cluster_.send_produce(1, partition, {"a"});
    EXPECT_TRUE(cluster_.run_until([&] { return write.is_done(); }, {60})) << topic;
    EXPECT_EQ(error_of(write), ErrorCode::NONE);
  }
}

TEST_F(FollowerTest, ACrashAtAnyWriteOfATruncationLeavesAReplicaThatConverges) {
  for (std::int64_t write = 1; write < 60; write += 5) {
    SCOPED_TRACE(write);
    const int old_leader = cluster_.leader(orders_);
    cluster_.isolate(old_leader);
    EXPECT_EQ(error_of(cluster_.send_produce(old_leader, orders_, {"lost"}, Acks::leader)), ErrorCode::NONE);
    cluster_.log(old_leader, orders_).flush().value();
    cluster_.wait_until([&] { return cluster_.leader(orders_) != old_leader; });
    cluster_.produce(orders_, {"kept"});
    Machine& machine = cluster_.machine(old_leader);
    // The first response that diverges starts the truncation.
    bool is_armed = false;
    const InterceptorId trigger = cluster_.links().intercept([&](Message& message) {
      const bool is_replica_fetch =
          message.is_response_to<protocol::FetchRequest>() && message.to == machine.id() && message.from != kController;
      if (is_replica_fetch && !std::exchange(is_armed, true)) machine.crash_at_disk_write(write, Crash::power_cut);
      return Fate::deliver;
    });
    cluster_.heal();
    cluster_.wait_until([&] { return is_armed; });
    cluster_.links().remove_interceptor(trigger);
    cluster_.run_for({100});
    machine.crash(Crash::power_cut);
    cluster_.start(old_leader);
    expect_equal_replicas();
  }
}

class FollowerUpkeepTest : public testing::Test {
 protected:
  // Each record gets a segment of its own.
  void put(const TopicPartition& partition, const std::string& key, const std::string& value) {
    cluster_.run_for({1'100});
    record::BatchBuilder builder(record::BatchOptions{});
    builder.add(cluster_.broker(1).clock().now(), as_bytes(key), as_bytes(value));
    const ByteVector batch = builder.build();
    const int leader = cluster_.leader(partition);
    ASSERT_EQ(
        error_of(cluster_.send<protocol::ProduceResponse>(leader, produce_request(partition, batch), kProduceVersion)),
        ErrorCode::NONE);
  }
  void wait_until_equal(const TopicPartition& partition) {
    cluster_.wait_until_in_sync(partition);
    cluster_.wait_until([&] {
      const ByteVector expected = cluster_.log_bytes(1, partition);
      return cluster_.log_bytes(2, partition) == expected && cluster_.log_bytes(3, partition) == expected;
    });
  }

  TestCluster cluster_{{.settings = {{"log.roll.ms", "1000"},
                                     {"log.initial.task.delay.ms", "0"},
                                     {"log.retention.check.interval.ms", "500"},
                                     {"log.cleaner.dedupe.buffer.size", "1048576"},
                                     {"log.cleaner.backoff.ms", "500"},
                                     {"log.cleaner.min.cleanable.ratio", "0.01"}}}};
};

TEST_F(FollowerUpkeepTest, FollowersDeleteExpiredSegmentsAndOneThatWasAwayRestartsAtTheLeadersStart) {
  const TopicPartition events = cluster_.create_topic("events", {{1, 2, 3}}, {{"retention.ms", "20000"}});
  put(events, "k", "old");
  cluster_.stop(3);
  put(events, "k", "missed");
  cluster_.wait_until([&] {
    return cluster_.log(1, events).first_segment_base() == Offset{2} &&
           cluster_.log(2, events).first_segment_base() == Offset{2};
  });
  put(events, "k", "new");
  cluster_.start(3);
  wait_until_equal(events);
  EXPECT_EQ(cluster_.log(3, events).first_segment_base(), Offset{2});
  cluster_.stop(1);
  cluster_.wait_for_metadata();
  EXPECT_EQ(cluster_.consume(events), Values{"new"});
}

TEST_F(FollowerUpkeepTest, FollowersCompactTheirLogsAndOneThatWasAwayCopiesTheGaps) {
  const TopicPartition table = cluster_.create_topic("table", {{1, 2, 3}}, {{"cleanup.policy", "compact"}});
  put(table, "a", "a1");
  cluster_.stop(3);
  for (const std::string value : {"b1", "a2", "b2", "a3", "c1"}) put(table, value.substr(0, 1), value);
  const Values latest{"b2", "a3", "c1"};
  cluster_.run_for({5'000});
  ASSERT_EQ(cluster_.consume(table), latest);
  cluster_.start(3);
  cluster_.wait_until_in_sync(table);
  cluster_.run_for({10'000});
  for (const int node : {1, 2, 3}) {
    Values values;
    for (Offset at{0}; at < Offset{6};) {
      const SimulatedClient::Fetched fetched = cluster_.fetch(node, table, at);
      ASSERT_GT(fetched.next_offset, at) << "broker " << node;
      for (const FetchedRecord& record : fetched.records) values.push_back(record.value);
      at = fetched.next_offset;
    }
    EXPECT_EQ(values, latest) << "broker " << node;
  }
}

}  // namespace
}  // namespace cordwood::broker::simulation::follower_test
