// The leader's side of replication, with real followers and a real controller.
#include <gtest/gtest.h>

#include <array>
#include <cerrno>
#include <string>
#include <utility>
#include <vector>

#include "broker/broker.h"
#include "broker/replication/leader/forgotten_batches.h"
#include "broker/replication/leader/isr_manager.h"
#include "broker/role/cluster_role.h"
#include "cluster_testing.h"
#include "protocol/messages/alter_partition.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/broker_registration.h"
#include "protocol/messages/delete_records.h"
#include "protocol/messages/describe_producers.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "protocol/messages/list_offsets.h"

namespace cordwood::broker::simulation::leader_test {
namespace {

using protocol::AlterPartitionRequest;
using protocol::AlterPartitionResponse;
using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;
using protocol::ProduceResponse;
using Ids = std::vector<int>;
using Values = std::vector<std::string>;

class LeaderTest : public testing::Test {
 protected:
  // Broker 1 leads. Followers lag out of the ISR before their sessions end.
  LeaderTest() {
    cluster_.produce(orders_, {"first"});
    cluster_.wait_until_in_sync(orders_);
  }

  // The broker keeps its session with the controller, but cannot fetch from broker 1.
  void cut_off(int follower) { cluster_.partition(1, follower); }
  void wait_for_isr(const Ids& isr) {
    cluster_.wait_until([&] { return cluster_.isr(orders_) == isr; });
    cluster_.wait_for_metadata();
  }
  std::int64_t high_watermark() { return cluster_.log(1, orders_).high_watermark().value; }

  Pending<ProduceResponse> send_idempotent(std::int32_t sequence, DurationMs timeout,
                                           SimulatedClient* client = nullptr) {
    return send_idempotent_to(orders_, sequence, timeout, client);
  }
  Pending<ProduceResponse> send_idempotent_to(const TopicPartition& partition, std::int32_t sequence,
                                              DurationMs timeout, SimulatedClient* client) {
    record::BatchOptions options;
    options.producer_id = producer_id_;
    options.producer_epoch = 0;
    options.base_sequence = sequence;
    const ByteVector batch = make_batch({std::to_string(sequence)}, cluster_.scheduler().now(), options);
    return cluster_.send<ProduceResponse>(1, produce_request(partition, batch, Acks::all, timeout), kProduceVersion,
                                          client);
  }

  // Makes broker 1 the leader again, without restarting it.
  void return_leadership() {
    cluster_.stop(3);
    cluster_.stop(2);
    cluster_.start(2);
    wait_for_isr({1, 2});
    ASSERT_EQ(cluster_.leader(orders_), 1);
  }

  // Restarts a follower, which then registers as a Kafka broker does.
  void swap_for_kafka(int node) {
    cluster_.stop(node);
    cluster_.links().intercept([node](Message& message) {
      if (message.from == NodeId{node} && message.is_request<protocol::BrokerRegistrationRequest>()) {
        auto request = message.decode_body<protocol::BrokerRegistrationRequest>();
        std::erase_if(request.features, [](const auto& feature) { return feature.name == kBatchSearchFeature; });
        message.replace_body(request);
      }
      return Fate::deliver;
    });
    cluster_.start(node);
    cluster_.wait_until_in_sync(orders_);
    cluster_.wait_for_metadata();
  }

  FetchRequest follower_fetch(std::int32_t replica, std::int64_t offset) {
    FetchRequest request = fetch_request(orders_, Offset{offset});
    request.replica_state.replica_id = replica;
    request.topics.at(0).topic_id = cluster_.image()->topic(orders_.topic)->id;
    return request;
  }
  ErrorCode error_of_fetch(int node, const FetchRequest& request, std::int16_t version = FetchRequest::kMaxVersion) {
    return cluster_.call<FetchResponse>(node, request, version)->responses.at(0).partitions.at(0).error_code;
  }

  protocol::ListOffsetsResponse::Partition list_offset(int node, std::int64_t timestamp, std::int32_t replica = -1,
                                                       std::int16_t version = 11) {
    protocol::ListOffsetsRequest request;
    request.replica_id = replica;
    request.topics.push_back({orders_.topic, {{0, -1, timestamp}}});
    return cluster_.call<protocol::ListOffsetsResponse>(node, request, version)->topics.at(0).partitions.at(0);
  }

  protocol::DeleteRecordsResponse::Partition delete_records(std::int64_t offset, std::int32_t timeout_ms) {
    protocol::DeleteRecordsRequest request;
    request.topics.push_back({orders_.topic, {{0, offset}}});
    request.timeout_ms = timeout_ms;
    return cluster_.call<protocol::DeleteRecordsResponse>(1, request)->topics.at(0).partitions.at(0);
  }

  void set_config(metadata::ResourceType type, const std::string& name, const std::string& key,
                  const std::string& value) {
    protocol::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = static_cast<std::int8_t>(type);
    resource.resource_name = name;
    resource.configs.push_back({key, 0, value});
    const auto response = cluster_.call<protocol::IncrementalAlterConfigsResponse>(1, request);
    ASSERT_EQ(response->responses.at(0).error_code, ErrorCode::NONE);
    cluster_.wait_for_metadata();
  }

  TestCluster cluster_{
      {.settings = {{"replica.lag.time.max.ms", "4000"},
                    {"replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"}}}};
  const TopicPartition orders_ = cluster_.create_topic("orders", {{1, 2, 3}}, {{"min.insync.replicas", "2"}});
  std::int64_t producer_id_ = 4000;
};

TEST_F(LeaderTest, AWriteWaitsForALaggingFollowerUntilTheControllerRemovesIt) {
  cut_off(3);
  const auto write = cluster_.send_produce(1, orders_, {"second"});
  cluster_.run_for({3000});
  EXPECT_FALSE(write.is_done());
  EXPECT_EQ(cluster_.consume(orders_), Values{"first"});
  EXPECT_EQ(cluster_.replica(1, orders_)->replica_status().at(2).lag, OffsetDelta{1});
  EXPECT_EQ(error_of(write), ErrorCode::NONE);
  EXPECT_EQ(cluster_.isr(orders_), (Ids{1, 2}));

  cluster_.heal();
  wait_for_isr({1, 2, 3});
  cluster_.run_for({100});
  EXPECT_EQ(cluster_.broker(1).isr_manager().counters().shrinks, 1U);
  EXPECT_EQ(cluster_.broker(1).isr_manager().counters().expands, 1U);
  EXPECT_GE(cluster_.replica(1, orders_)->traffic().replication_bytes_out, 2 * cluster_.log_bytes(1, orders_).size());
}

TEST_F(LeaderTest, BelowTheMinimumNothingIsCommitted) {
  cut_off(2);
  cut_off(3);
  const auto waiting = cluster_.send_produce(1, orders_, {"waits"}, Acks::all, {10'000});
  wait_for_isr({1});
  EXPECT_EQ(error_of(cluster_.send_produce(1, orders_, {"rejected"})), ErrorCode::NOT_ENOUGH_REPLICAS);
  EXPECT_EQ(error_of(cluster_.send_produce(1, orders_, {"hidden"}, Acks::leader)), ErrorCode::NONE);
  EXPECT_EQ(error_of(waiting), ErrorCode::REQUEST_TIMED_OUT);
  EXPECT_EQ(cluster_.consume(orders_), Values{"first"});

  set_config(metadata::ResourceType::topic, "orders", "min.insync.replicas", "1");
  EXPECT_EQ(cluster_.consume(orders_), (Values{"first", "waits", "hidden"}));
}

TEST_F(LeaderTest, AnIsolatedLeaderAcknowledgesNothingAndThenNamesItsSuccessor) {
  set_config(metadata::ResourceType::topic, "orders", "min.insync.replicas", "1");
  cluster_.isolate(1);
  const auto write = cluster_.send_produce(1, orders_, {"lost"}, Acks::all, {100'000});
  cluster_.wait_until([&] { return cluster_.leader(orders_) == 2; });
  cluster_.produce(orders_, {"second"});
  cluster_.run_for({20'000});
  EXPECT_FALSE(write.is_done());

  cluster_.heal();
  const auto response = write.get();
  EXPECT_EQ(error_of(write), ErrorCode::NOT_LEADER_OR_FOLLOWER);
  EXPECT_EQ(response->responses.at(0).partition_responses.at(0).current_leader.leader_id, 2);
  EXPECT_EQ(response->node_endpoints.at(0).node_id, 2);
  cluster_.wait_until_in_sync(orders_);
  EXPECT_EQ(cluster_.consume(orders_), (Values{"first", "second"}));
  EXPECT_EQ(cluster_.log_bytes(1, orders_), cluster_.log_bytes(2, orders_));
}

TEST_F(LeaderTest, ADuplicateWaitsForItsFirstAppend) {
  cut_off(3);
  EXPECT_EQ(error_of(send_idempotent(0, {200})), ErrorCode::REQUEST_TIMED_OUT);
  EXPECT_EQ(error_of(send_idempotent(0, {200})), ErrorCode::REQUEST_TIMED_OUT);
  cluster_.heal();
  EXPECT_EQ(error_of(send_idempotent(0, {30'000})), ErrorCode::NONE);
  EXPECT_EQ(cluster_.consume(orders_), (Values{"first", "0"}));
}

TEST_F(LeaderTest, PipelinedWritesWaitTogetherAndTheirRetriesAreRecognizedAfterARestart) {
  cut_off(3);
  SimulatedClient& client = cluster_.connect();
  std::vector<Pending<ProduceResponse>> writes;
  for (std::int32_t sequence = 0; sequence < 5; ++sequence) {
    writes.push_back(send_idempotent(sequence, {30'000}, &client));
    cluster_.run_for({20});
  }
  EXPECT_EQ(cluster_.log(1, orders_).log_end_offset(), Offset{6});
  EXPECT_FALSE(writes.front().is_done());
  cluster_.heal();
  for (const auto& write : writes) EXPECT_EQ(error_of(write), ErrorCode::NONE);

  for (const int node : {3, 2, 1}) cluster_.stop(node);
  cluster_.start(1);
  cluster_.wait_until([&] { return cluster_.leader(orders_) == 1; });
  cluster_.start(2);
  wait_for_isr({1, 2});
  for (std::int32_t sequence = 0; sequence < 5; ++sequence) {
    const auto retry = send_idempotent(sequence, {30'000}).get()->responses.at(0).partition_responses.at(0);
    EXPECT_EQ(retry.error_code, ErrorCode::NONE);
    EXPECT_EQ(retry.base_offset, 1 + sequence);
  }
  EXPECT_EQ(error_of(send_idempotent(9, {30'000})), ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
  EXPECT_EQ(cluster_.log(1, orders_).log_end_offset(), Offset{6});
}

TEST_F(LeaderTest, WithAKafkaReplicaAProducerHasOneUnacknowledgedBatch) {
  swap_for_kafka(3);
  cut_off(2);
  SimulatedClient& client = cluster_.connect();
  std::vector<Pending<ProduceResponse>> writes;
  // The first three arrive together and could be joined. The others arrive during the wait.
  for (std::int32_t sequence = 0; sequence < 5; ++sequence) {
    writes.push_back(send_idempotent(sequence, {30'000}, &client));
    if (sequence >= 2) cluster_.run_for({20});
  }
  EXPECT_EQ(cluster_.log(1, orders_).log_end_offset(), Offset{2});

  SimulatedClient& plain = cluster_.connect();
  for (int i = 0; i < 3; ++i) {
    writes.push_back(cluster_.send_produce(1, orders_, {"not idempotent"}, Acks::all, {30'000}, &plain));
    cluster_.run_for({20});
  }
  EXPECT_EQ(cluster_.log(1, orders_).log_end_offset(), Offset{5});
  cluster_.heal();
  for (const auto& write : writes) EXPECT_EQ(error_of(write), ErrorCode::NONE);
}

TEST_F(LeaderTest, OnlyThePartitionsOfAKafkaReplicaDoNotOverlap) {
  const TopicPartition ours = cluster_.create_topic("ours", {{1, 2}});
  const TopicPartition mixed = cluster_.create_topic("mixed", {{1, 3}});
  swap_for_kafka(3);
  cluster_.wait_until_in_sync(mixed);
  EXPECT_TRUE(cluster_.broker(1).cluster_role().may_overlap_batches(ours));
  EXPECT_FALSE(cluster_.broker(1).cluster_role().may_overlap_batches(mixed));
  cut_off(2);
  SimulatedClient& client = cluster_.connect();
  std::vector<Pending<ProduceResponse>> writes;
  for (const TopicPartition& partition : {ours, mixed}) {
    for (const std::int32_t sequence : {0, 1}) {
      writes.push_back(send_idempotent_to(partition, sequence, {30'000}, &client));
      cluster_.run_for({100});
    }
  }
  EXPECT_EQ(cluster_.log(1, ours).log_end_offset(), Offset{2});
  // The first batch is committed, but its response waits for those before it.
  EXPECT_EQ(cluster_.log(1, mixed).high_watermark(), Offset{1});
  EXPECT_EQ(cluster_.log(1, mixed).log_end_offset(), Offset{1});
  cluster_.heal();
  for (const auto& write : writes) EXPECT_EQ(error_of(write), ErrorCode::NONE);
}

TEST_F(LeaderTest, AReplicaWithoutARegistrationIsNotKnownToFindBatches) {
  metadata::Image image = *cluster_.image();
  EXPECT_TRUE(all_replicas_find_forgotten_batches(image, orders_));
  EXPECT_FALSE(all_replicas_find_forgotten_batches(image, {"unknown", PartitionId{0}}));
  image.brokers.erase(NodeId{3});
  EXPECT_FALSE(all_replicas_find_forgotten_batches(image, orders_));
}

TEST_F(LeaderTest, ClientsDoNotSeeTheFeatureOfTheBatchSearch) {
  const protocol::ApiVersionsRequest request{.client_software_name = "test", .client_software_version = "1"};
  const auto response = cluster_.call<protocol::ApiVersionsResponse>(1, request, 4);
  ASSERT_FALSE(response->supported_features.empty());
  for (const auto& feature : response->supported_features) EXPECT_NE(feature.name, kBatchSearchFeature);
}

TEST_F(LeaderTest, BatchesAfterARejectedOneGetItsErrorInsteadOfASequenceError) {
  EXPECT_EQ(error_of(send_idempotent(0, {30'000})), ErrorCode::NONE);
  cluster_.stop(1);
  cluster_.start(1);
  cluster_.wait_until_in_sync(orders_);
  SimulatedClient& client = cluster_.connect();
  EXPECT_EQ(error_of(send_idempotent(1, {30'000}, &client)), ErrorCode::NOT_LEADER_OR_FOLLOWER);
  return_leadership();

  EXPECT_EQ(error_of(send_idempotent(2, {30'000}, &client)), ErrorCode::NOT_LEADER_OR_FOLLOWER);
  EXPECT_EQ(error_of(send_idempotent(3, {30'000}, &client)), ErrorCode::NOT_LEADER_OR_FOLLOWER);
  // A producer that has given up the first batch must learn of the gap.
  EXPECT_EQ(error_of(send_idempotent(2, {30'000}, &client)), ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
  for (std::int32_t sequence = 1; sequence <= 3; ++sequence) {
    EXPECT_EQ(error_of(send_idempotent(sequence, {30'000}, &client)), ErrorCode::NONE);
  }
  EXPECT_EQ(cluster_.consume(orders_), (Values{"first", "0", "1", "2", "3"}));
}

TEST_F(LeaderTest, NoBatchTakesThePlaceOfPipelinedBatchesThatAFullDiskRejected) {
  // A leader with followers would hand the partition over.
  const TopicPartition alone = cluster_.create_topic("alone", {{1}});
  cluster_.produce(alone, {"first"});
  SimulatedClient& client = cluster_.connect();
  const auto send = [&](std::int32_t sequence) { return send_idempotent_to(alone, sequence, {30'000}, &client); };
  const auto set_free_space = [&](std::int64_t bytes, bool is_short) {
    cluster_.machine(1).disk().set_space({.total = {100 * GiB}, .available = {bytes}});
    cluster_.wait_until([&] { return cluster_.log(1, alone).is_short_of_space() == is_short; });
  };

  // A new producer starts with sequence 0. One that the log has forgotten continues with any other.
  for (const std::int32_t start : {0, 10}) {
    producer_id_ += 1;
    const Offset end = cluster_.log(1, alone).log_end_offset();
    set_free_space(MiB, true);
    cluster_.machine(1).freeze();
    const std::array rejected = {send(start), send(start + 1)};
    cluster_.run_for({100});
    cluster_.machine(1).thaw();
    for (const auto& write : rejected) EXPECT_EQ(error_of(write), ErrorCode::KAFKA_STORAGE_ERROR);

    set_free_space(50 * GiB, false);
    EXPECT_EQ(error_of(send(start + 2)), ErrorCode::KAFKA_STORAGE_ERROR);
    EXPECT_EQ(cluster_.log(1, alone).log_end_offset(), end);
    for (const std::int32_t step : {0, 1, 2}) EXPECT_EQ(error_of(send(start + step)), ErrorCode::NONE);
  }
  EXPECT_EQ(cluster_.consume(alone), (Values{"first", "0", "1", "2", "10", "11", "12"}));
}

// The parameter is the first sequence: 0 for a new producer, and any other for one that the log has forgotten.
class UnknownProducerTest : public LeaderTest, public testing::WithParamInterface<std::int32_t> {};

INSTANTIATE_TEST_SUITE_P(From, UnknownProducerTest, testing::Values(0, 10));

TEST_P(UnknownProducerTest, OnlyItsFirstBatchIsWrittenAlone) {
  const TopicPartition alone = cluster_.create_topic("alone", {{1}});
  cluster_.produce(alone, {"first"});
  Machine& machine = cluster_.machine(1);
  SimulatedClient& client = cluster_.connect();
  machine.freeze();
  std::vector<Pending<ProduceResponse>> writes;
  for (const std::int32_t step : {0, 1, 2, 3}) {
    writes.push_back(send_idempotent_to(alone, GetParam() + step, {30'000}, &client));
  }
  cluster_.run_for({50});
  int file_writes = 0;
  machine.disk_faults().before_each_call([&](io::FileCall call, const std::string& path) {
    if (call == io::FileCall::write && path.contains("alone-0") && path.contains(".log")) ++file_writes;
  });
  machine.thaw();
  for (const auto& write : writes) EXPECT_EQ(error_of(write), ErrorCode::NONE);
  machine.disk_faults().before_each_call(nullptr);
  EXPECT_EQ(file_writes, 2);
}

TEST_P(UnknownProducerTest, NoBatchTakesThePlaceOfAFirstBatchThatFailsOnTheIoPool) {
  const TopicPartition alone = cluster_.create_topic("alone", {{1}}, {{"segment.bytes", "1048576"}});
  // The segment has space for one more small batch, but not for two. So two that arrive together go to the I/O pool.
  cluster_.produce(alone, {std::string(MiB - 245, 'v')});
  cluster_.produce(alone, {"small"});
  Machine& machine = cluster_.machine(1);
  SimulatedClient& client = cluster_.connect();
  const auto send = [&](std::int32_t step) { return send_idempotent_to(alone, GetParam() + step, {30'000}, &client); };
  // The first write to the new segment fails, but the log stays usable.
  bool is_armed = false;
  machine.disk_faults().before_each_call([&](io::FileCall call, const std::string& path) {
    if (call != io::FileCall::write || !path.contains("03.log") || std::exchange(is_armed, true)) return;
    machine.disk_faults().arm({.counted = io::FileCall::write, .fail_at = 1, .sys_errno = ENOMEM});
  });

  machine.stall(Thread::io, {500});
  machine.freeze();
  const auto other = cluster_.send_produce(1, alone, {"other"}, Acks::all, {30'000}, &client);
  const auto first = send(0);
  cluster_.run_for({50});
  machine.thaw();
  cluster_.run_for({50});
  EXPECT_EQ(cluster_.log(1, alone).log_end_offset(), Offset{2}) << "both wait for the pool";
  const auto second = send(1);
  EXPECT_EQ(error_of(other), ErrorCode::NONE);
  EXPECT_EQ(error_of(first), ErrorCode::KAFKA_STORAGE_ERROR);
  EXPECT_EQ(error_of(second), ErrorCode::KAFKA_STORAGE_ERROR);
  machine.disk_faults().before_each_call(nullptr);

  EXPECT_EQ(cluster_.log(1, alone).log_end_offset(), Offset{3});
  for (const std::int32_t step : {0, 1}) EXPECT_EQ(error_of(send(step)), ErrorCode::NONE);
  EXPECT_EQ(cluster_.log(1, alone).log_end_offset(), Offset{5});
}

TEST_F(LeaderTest, NoBatchTakesThePlaceOfOneThatFailsWhileTheLogForgetsTheProducer) {
  const TopicPartition alone = cluster_.create_topic("alone", {{1}}, {{"segment.bytes", "1048576"}});
  Machine& machine = cluster_.machine(1);
  SimulatedClient& client = cluster_.connect();
  const auto send = [&](std::int32_t sequence) { return send_idempotent_to(alone, sequence, {30'000}, &client); };
  // As above, two batches that arrive together go to the I/O pool, where the second one fails.
  cluster_.produce(alone, {std::string(MiB - 245, 'v')});
  ASSERT_EQ(error_of(send(0)), ErrorCode::NONE);
  bool is_armed = false;
  machine.disk_faults().before_each_call([&](io::FileCall call, const std::string& path) {
    if (call != io::FileCall::write || !path.contains("03.log") || std::exchange(is_armed, true)) return;
    machine.disk_faults().arm({.counted = io::FileCall::write, .fail_at = 1, .sys_errno = ENOMEM});
  });
  machine.stall(Thread::io, {500});
  machine.freeze();
  cluster_.send_produce(1, alone, {"other"}, Acks::all, {30'000}, &client);
  const auto first = send(1);
  cluster_.run_for({50});
  machine.thaw();
  cluster_.run_for({50});
  const auto second = send(2);
  cluster_.run_for({50});
  cluster_.log(1, alone).set_producer_expiration({1});
  ASSERT_EQ(cluster_.log(1, alone).expire_producers(), 1U);

  for (const auto& write : {first, second}) EXPECT_EQ(error_of(write), ErrorCode::KAFKA_STORAGE_ERROR);
  machine.disk_faults().before_each_call(nullptr);
  EXPECT_EQ(cluster_.log(1, alone).log_end_offset(), Offset{3});
  for (const std::int32_t sequence : {1, 2}) EXPECT_EQ(error_of(send(sequence)), ErrorCode::NONE);
}

// The parameter is the error with which the truncated batch's wait ends.
class TruncatedBatchTest : public LeaderTest, public testing::WithParamInterface<ErrorCode> {};

INSTANTIATE_TEST_SUITE_P(After, TruncatedBatchTest,
                         testing::Values(ErrorCode::NOT_LEADER_OR_FOLLOWER, ErrorCode::REQUEST_TIMED_OUT));

TEST_P(TruncatedBatchTest, NoBatchTakesItsPlace) {
  const ErrorCode error = GetParam();
  SimulatedClient& client = cluster_.connect();
  cluster_.isolate(1);
  const auto first = send_idempotent(0, {error == ErrorCode::REQUEST_TIMED_OUT ? 200 : 100'000}, &client);
  cluster_.wait_until([&] { return cluster_.leader(orders_) == 2; });
  cluster_.produce(orders_, {"second"});
  cluster_.heal();
  EXPECT_EQ(error_of(first), error);
  cluster_.wait_until_in_sync(orders_);
  return_leadership();

  EXPECT_EQ(error_of(send_idempotent(1, {30'000}, &client)), error);
  for (const std::int32_t sequence : {0, 1}) {
    EXPECT_EQ(error_of(send_idempotent(sequence, {30'000}, &client)), ErrorCode::NONE);
  }
  EXPECT_EQ(cluster_.consume(orders_), (Values{"first", "second", "0", "1"}));
}

TEST_F(LeaderTest, AnExpansionWhoseResponseIsLateHoldsTheHighWatermark) {
  cut_off(3);
  cluster_.produce(orders_, {"second"});
  bool has_proposed = false;
  cluster_.links().intercept([&](const Message& message) {
    if (!message.is_request<AlterPartitionRequest>()) return Fate::deliver;
    has_proposed = true;
    return Fate::hold;
  });
  cluster_.heal();
  cluster_.wait_until([&] { return has_proposed; });
  cut_off(3);
  EXPECT_EQ(error_of(cluster_.send_produce(1, orders_, {"third"}, Acks::all, {10'000})), ErrorCode::REQUEST_TIMED_OUT);
  EXPECT_EQ(high_watermark(), 2);
}

TEST_F(LeaderTest, AChangeIsSentAgainAfterErrorsOfTheRequestAndOfThePartition) {
  int requests = 0;
  cluster_.links().intercept([&](Message& message) {
    if (message.is_request<AlterPartitionRequest>() && ++requests <= 2) {
      // The controller rejects both: the first for its broker epoch, the second for its partition.
      auto request = message.decode_body<AlterPartitionRequest>();
      if (requests == 1) request.broker_epoch += 1000;
      request.topics.at(0).partitions.at(0).new_isr_with_epochs.clear();
      message.replace_body(request);
    } else if (message.is_response_to<AlterPartitionRequest>() && requests == 2) {
      auto response = message.decode_body<AlterPartitionResponse>();
      response.topics.at(0).partitions.at(0).error_code = ErrorCode::UNKNOWN_SERVER_ERROR;
      message.replace_body(response);
    }
    return Fate::deliver;
  });
  cut_off(3);
  cluster_.produce(orders_, {"second"});
  EXPECT_EQ(requests, 3);
  EXPECT_EQ(cluster_.broker(1).isr_manager().counters().failed_updates, 1U);
}

TEST_F(LeaderTest, AnIdlePartitionKeepsItsFollowersAndReplicatesAtOnce) {
  for (int round = 0; round < 4; ++round) {
    cluster_.run_for({5'130});
    const DurationMs before = cluster_.scheduler().elapsed();
    cluster_.produce(orders_, {"more"});
    EXPECT_LT(cluster_.scheduler().elapsed() - before, DurationMs{50}) << "virtual time";
  }
  EXPECT_EQ(cluster_.broker(1).isr_manager().counters().shrinks, 0U);
}

TEST_F(LeaderTest, TheLagOfAFollowerDoesNotCountFromWhenItsPartitionBecameIdle) {
  cluster_.run_for({20'000});
  cut_off(3);
  cluster_.produce(orders_, {"second"}, Acks::leader);
  cluster_.run_for({2'500});
  EXPECT_EQ(cluster_.isr(orders_), (Ids{1, 2, 3}));
  wait_for_isr({1, 2});
}

TEST_F(LeaderTest, FetchesThatDoNotCountAsAPosition) {
  cut_off(3);
  cluster_.produce(orders_, {"second"}, Acks::leader);
  FetchRequest stranger = follower_fetch(9, 2);
  EXPECT_EQ(error_of_fetch(1, stranger), ErrorCode::NOT_LEADER_OR_FOLLOWER);
  stranger.topics.at(0).partitions.at(0).current_leader_epoch = 0;
  EXPECT_EQ(error_of_fetch(1, stranger), ErrorCode::UNKNOWN_LEADER_EPOCH);
  FetchRequest stale = follower_fetch(3, 2);
  stale.replica_state.replica_epoch = cluster_.broker(3).broker_epoch() - 1;
  EXPECT_EQ(error_of_fetch(1, stale), ErrorCode::NOT_LEADER_OR_FOLLOWER);
  EXPECT_EQ(error_of_fetch(1, follower_fetch(3, 3)), ErrorCode::OFFSET_OUT_OF_RANGE);
  FetchRequest diverging = follower_fetch(3, 3);
  diverging.topics.at(0).partitions.at(0).last_fetched_epoch = 0;
  EXPECT_EQ(cluster_.call<FetchResponse>(1, diverging)->responses.at(0).partitions.at(0).diverging_epoch.end_offset, 2);
  EXPECT_EQ(high_watermark(), 1);

  EXPECT_EQ(error_of_fetch(1, follower_fetch(3, 2)), ErrorCode::NONE);
  EXPECT_EQ(high_watermark(), 2);
}

TEST_F(LeaderTest, OnlyAFollowerThatNamesItsHighWatermarkIsWokenByANewOne) {
  cut_off(2);
  cut_off(3);
  cluster_.produce(orders_, {"second"}, Acks::leader);
  FetchRequest request = follower_fetch(2, 2);
  request.max_wait_ms = 2000;
  request.min_bytes = 1;
  const auto plain = cluster_.send<FetchResponse>(1, request);
  request.topics.at(0).partitions.at(0).high_watermark = 1;
  const auto eager = cluster_.send<FetchResponse>(1, request);
  cluster_.run_for({100});
  EXPECT_FALSE(eager.is_done());
  EXPECT_EQ(error_of_fetch(1, follower_fetch(3, 2)), ErrorCode::NONE);
  cluster_.run_for({100});
  EXPECT_FALSE(plain.is_done());
  ASSERT_TRUE(eager.is_done());
  EXPECT_EQ(eager.get()->responses.at(0).partitions.at(0).high_watermark, 2);
}

TEST_F(LeaderTest, ANewLeaderHasNoLatestOffsetUntilItsHighWatermarkReachesItsEpoch) {
  cluster_.partition(2, 3);
  cluster_.produce(orders_, {"second"});
  cluster_.links().intercept([](const Message& message) {
    return message.from == NodeId{1} && message.is_response_to<FetchRequest>() ? Fate::hold : Fate::deliver;
  });
  cluster_.machine(1).stop();
  cluster_.wait_until([&] { return cluster_.replica(2, orders_)->leadership().is_leader; });
  EXPECT_EQ(list_offset(2, -1).error_code, ErrorCode::OFFSET_NOT_AVAILABLE);
  EXPECT_EQ(list_offset(2, -1, -1, 4).error_code, ErrorCode::LEADER_NOT_AVAILABLE);
  EXPECT_EQ(list_offset(2, INT64_MAX).error_code, ErrorCode::OFFSET_NOT_AVAILABLE);
  EXPECT_EQ(list_offset(2, -2).offset, 0);
  EXPECT_EQ(list_offset(2, -1, 3).offset, 2);
  cluster_.heal();
  cluster_.wait_until([&] { return cluster_.log(2, orders_).high_watermark() == Offset{2}; });
  EXPECT_EQ(list_offset(2, -1).offset, 2);
}

TEST_F(LeaderTest, WhatAFollowerServes) {
  EXPECT_EQ(cluster_.fetch(2, orders_).values(), Values{"first"});
  EXPECT_EQ(error_of_fetch(2, fetch_request(orders_, {0}), 10), ErrorCode::NOT_LEADER_OR_FOLLOWER);
  EXPECT_EQ(error_of_fetch(2, follower_fetch(3, 0)), ErrorCode::NOT_LEADER_OR_FOLLOWER);
  EXPECT_EQ(error_of(cluster_.send_produce(2, orders_, {"x"})), ErrorCode::NOT_LEADER_OR_FOLLOWER);
  EXPECT_EQ(list_offset(2, -1).error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
  EXPECT_EQ(list_offset(2, -1, -2).offset, 1);

  EXPECT_EQ(error_of(send_idempotent(0, {30'000})), ErrorCode::NONE);
  protocol::DescribeProducersRequest request;
  request.topics.push_back({orders_.topic, {0}});
  const auto described = cluster_.call<protocol::DescribeProducersResponse>(2, request);
  EXPECT_EQ(described->topics.at(0).partitions.at(0).active_producers.size(), 1U);
}

TEST_F(LeaderTest, AConsumerIsSentToTheFollowerInItsRack) {
  FetchRequest request = fetch_request(orders_, {0});
  request.max_wait_ms = 60'000;
  request.min_bytes = 1;
  const auto sent_to = [&](int node, const std::string& rack) {
    request.rack_id = rack;
    const auto response = cluster_.call<FetchResponse>(node, request, kFetchVersion);
    const auto& partition = response->responses.at(0).partitions.at(0);
    EXPECT_EQ(partition.records.value().size() == 0, partition.preferred_read_replica >= 0);
    return partition.preferred_read_replica;
  };
  EXPECT_EQ(sent_to(1, "rack3"), 3);
  EXPECT_EQ(sent_to(1, "rack1"), -1);
  EXPECT_EQ(sent_to(2, "rack3"), -1);
}

TEST_F(LeaderTest, DeleteRecordsWaitsForEveryLiveReplica) {
  cluster_.produce(orders_, {"second", "third"});
  const DurationMs before = cluster_.scheduler().elapsed();
  EXPECT_EQ(delete_records(1, 30'000).low_watermark, 1);
  EXPECT_LT(cluster_.scheduler().elapsed() - before, DurationMs{200}) << "virtual time";
  EXPECT_EQ(cluster_.log(3, orders_).log_start_offset(), Offset{1});

  cut_off(3);
  const auto timed_out = delete_records(2, 1000);
  EXPECT_EQ(timed_out.error_code, ErrorCode::REQUEST_TIMED_OUT);
  EXPECT_EQ(timed_out.low_watermark, 1);
  cluster_.machine(3).crash();
  const auto after_fencing = delete_records(-1, 30'000);
  EXPECT_EQ(after_fencing.error_code, ErrorCode::NONE);
  EXPECT_EQ(after_fencing.low_watermark, 3);
}

TEST_F(LeaderTest, TheThrottleSlowsOnlyAFollowerOutsideTheIsr) {
  set_config(metadata::ResourceType::broker, "1", "leader.replication.throttled.rate", "100");
  set_config(metadata::ResourceType::topic, "orders", "leader.replication.throttled.replicas", "0:1");
  cluster_.stop(3);
  for (int i = 0; i < 3; ++i) cluster_.produce(orders_, {std::string(10'000, 'x')});
  cluster_.start(3);
  cluster_.run_for({2000});
  EXPECT_EQ(cluster_.log(3, orders_).log_end_offset(), Offset{1});
  set_config(metadata::ResourceType::topic, "orders", "leader.replication.throttled.replicas", "0:2");
  cluster_.run_for({1000});
  EXPECT_EQ(cluster_.log(3, orders_).log_end_offset(), Offset{4});
}

}  // namespace
}  // namespace cordwood::broker::simulation::leader_test
