// The group and transaction coordinators while their partitions change leaders and their followers stall.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/broker.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/record_codec.h"
#include "broker/handlers/transactional_requests_testing.h"
#include "broker/view.h"
#include "cluster_testing.h"
#include "protocol/messages/add_offsets_to_txn.h"
#include "protocol/messages/consumer_group_describe.h"
#include "protocol/messages/consumer_group_heartbeat.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/describe_transactions.h"
#include "protocol/messages/find_coordinator.h"
#include "protocol/messages/heartbeat.h"
#include "protocol/messages/join_group.h"
#include "protocol/messages/offset_commit.h"
#include "protocol/messages/offset_fetch.h"
#include "protocol/messages/sync_group.h"
#include "protocol/messages/txn_offset_commit.h"
#include "record/builder.h"

namespace cordwood::broker::simulation::coordinators_test {
namespace {

using namespace protocol;
using testing::ElementsAre;
using testing::IsEmpty;
using transactional_testing::End;
using transactional_testing::Identity;

// Broker 1 starts as both coordinators, and broker 2 succeeds it.
class CoordinatorsTest : public testing::Test {
 public:
  // Holds the matching messages while `is_held` is true.
  void hold(const bool& is_held, std::function<bool(const Message&)> matches) {
    cluster.links().intercept([&is_held, matches = std::move(matches)](Message& message) {
      return is_held && matches(message) ? Fate::hold : Fate::deliver;
    });
  }
  void hold_fetches_from(int leader) {
    hold(are_fetches_held, [leader](const Message& message) {
      return message.is_request<FetchRequest>() && message.to == NodeId{leader} && message.from != kClients;
    });
  }

  void fail_over_from(int node) {
    cluster.machine(node).crash();
    cluster.wait_until([&] { return cluster.leader(offsets) != node && cluster.leader(states) != node; });
    cluster.wait_for_metadata();
  }

  Pending<OffsetCommitResponse> send_commit(int node, std::int64_t offset) {
    OffsetCommitRequest request{.group_id = "g"};
    request.topics.push_back({.name = "t", .partitions = {{.partition_index = 0, .committed_offset = offset}}});
    return cluster.send<OffsetCommitResponse>(node, request, 9);
  }
  static ErrorCode result_of(const Pending<OffsetCommitResponse>& commit) {
    return commit.get()->topics.at(0).partitions.at(0).error_code;
  }
  // The committed offset, or the name of the error.
  std::string fetch_offset(int node) {
    const OffsetFetchRequest request{.group_id = "g", .topics = {{{"t", {0}}}}, .require_stable = true};
    const auto response = cluster.call<OffsetFetchResponse>(node, request, 7);
    if (response->error_code != ErrorCode::NONE) return std::string(name_of(response->error_code));
    const auto& partition = response->topics.at(0).partitions.at(0);
    if (partition.error_code != ErrorCode::NONE) return std::string(name_of(partition.error_code));
    return std::to_string(partition.committed_offset);
  }
  std::string fetch_offset_when_loaded(int node) {
    for (int attempt = 0; attempt < 200 && fetch_offset(node) == "COORDINATOR_LOAD_IN_PROGRESS"; ++attempt) {
      cluster.run_for({50});
    }
    return fetch_offset(node);
  }
  void delete_topic(int node) {
    const DeleteTopicsRequest deletion{.topic_names = {"t"}, .timeout_ms = 5'000};
    ASSERT_EQ(cluster.call<DeleteTopicsResponse>(node, deletion, 5)->responses.at(0).error_code, ErrorCode::NONE);
    cluster.wait_for_metadata();
  }

  bool are_fetches_held = false;
  bool are_markers_held = false;
  TestCluster cluster{{.settings = {{"group.initial.rebalance.delay.ms", "0"}}}};
  const TopicConfigs internal{{"cleanup.policy", "compact"}, {"min.insync.replicas", "2"}};
  const TopicPartition offsets = cluster.create_topic("__consumer_offsets", {{1, 2, 3}}, internal);
  const TopicPartition states = cluster.create_topic("__transaction_state", {{1, 2, 3}}, internal);
  // Broker N leads partition N - 1.
  const TopicPartition topic = cluster.create_topic("t", {{1, 2, 3}, {2, 3, 1}, {3, 1, 2}});
};

FindCoordinatorResponse find_group_coordinator(TestCluster& cluster, int node) {
  return cluster.call<FindCoordinatorResponse>(node, FindCoordinatorRequest{.key = "g"}, 3).message;
}

TEST(CoordinatorLookup, WaitsForEnoughBrokersAndThenNamesTheSameLeaderEverywhere) {
  TestCluster cluster({}, TestCluster::Start::none);
  for (const int node : {kControllerId, 1, 2}) cluster.start(node);
  EXPECT_EQ(find_group_coordinator(cluster, 1).error_code, ErrorCode::COORDINATOR_NOT_AVAILABLE);
  cluster.start(3);
  cluster.wait_for_metadata();
  const FindCoordinatorResponse first = find_group_coordinator(cluster, 1);
  ASSERT_EQ(first.error_code, ErrorCode::NONE);
  EXPECT_EQ(first.node_id, cluster.leader({"__consumer_offsets", PartitionId{0}}));
  cluster.wait_for_metadata();
  for (const int node : {2, 3}) EXPECT_EQ(find_group_coordinator(cluster, node), first);
}

TEST(CoordinatorLookup, RespondsWithoutAController) {
  TestCluster cluster;
  cluster.isolate(kControllerId);
  const DurationMs start = cluster.scheduler().elapsed();
  EXPECT_EQ(find_group_coordinator(cluster, 1).error_code, ErrorCode::COORDINATOR_NOT_AVAILABLE);
  const InitProducerIdRequest init = transactional_testing::init_request("", {0});
  EXPECT_EQ(cluster.call<InitProducerIdResponse>(1, init, 4)->error_code, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
  EXPECT_LT(cluster.scheduler().elapsed() - start, DurationMs{3'000});
}

TEST_F(CoordinatorsTest, ACommitThatTimesOutIsHiddenUntilItIsReplicated) {
  ASSERT_EQ(result_of(send_commit(1, 5)), ErrorCode::NONE);
  EXPECT_EQ(fetch_offset(2), "NOT_COORDINATOR");
  cluster.machine(3).freeze();
  const auto commit = send_commit(1, 6);
  cluster.run_for({1'000});
  EXPECT_EQ(fetch_offset(1), "5");
  EXPECT_EQ(result_of(commit), ErrorCode::COORDINATOR_NOT_AVAILABLE);
  EXPECT_EQ(fetch_offset(1), "5");
  cluster.machine(3).thaw();
  cluster.wait_until_in_sync(offsets);
  cluster.run_for({1});
  EXPECT_EQ(fetch_offset(1), "6");
}

TEST_F(CoordinatorsTest, ACommitBelowTheMinimumIsrWritesNothing) {
  ASSERT_EQ(result_of(send_commit(1, 5)), ErrorCode::NONE);
  cluster.stop(2);
  cluster.stop(3);
  cluster.wait_for_metadata();
  const Offset end = cluster.log(1, offsets).log_end_offset();
  EXPECT_EQ(result_of(send_commit(1, 6)), ErrorCode::COORDINATOR_NOT_AVAILABLE);
  EXPECT_EQ(cluster.log(1, offsets).log_end_offset(), end);
  EXPECT_EQ(fetch_offset(1), "5");
}

TEST_F(CoordinatorsTest, ANewCoordinatorLoadsUntilItsHighWatermarkHasCaughtUp) {
  ASSERT_EQ(result_of(send_commit(1, 5)), ErrorCode::NONE);
  ASSERT_EQ(result_of(send_commit(1, 6)), ErrorCode::NONE);
  hold_fetches_from(2);
  are_fetches_held = true;
  fail_over_from(1);
  ASSERT_LT(cluster.log(2, offsets).high_watermark(), cluster.log(2, offsets).log_end_offset());
  EXPECT_EQ(fetch_offset(2), "COORDINATOR_LOAD_IN_PROGRESS");
  are_fetches_held = false;
  EXPECT_EQ(fetch_offset_when_loaded(2), "6");
}

TEST_F(CoordinatorsTest, AnIsolatedCoordinatorAcknowledgesNothingAndForgetsItsWrites) {
  ASSERT_EQ(result_of(send_commit(1, 5)), ErrorCode::NONE);
  cluster.isolate(1);
  EXPECT_EQ(result_of(send_commit(1, 6)), ErrorCode::COORDINATOR_NOT_AVAILABLE);
  cluster.wait_until([&] { return cluster.leader(offsets) == 2; });
  const auto late = send_commit(1, 7);
  cluster.heal();
  EXPECT_NE(result_of(late), ErrorCode::NONE);
  cluster.wait_until_in_sync(offsets);
  EXPECT_EQ(fetch_offset(1), "NOT_COORDINATOR");
  cluster.stop(2);
  cluster.wait_for_metadata();
  ASSERT_EQ(cluster.leader(offsets), 1);
  EXPECT_EQ(fetch_offset_when_loaded(1), "5");
}

TEST_F(CoordinatorsTest, TheNextCoordinatorDeletesTheOffsetsOfADeletedTopic) {
  ASSERT_EQ(result_of(send_commit(1, 5)), ErrorCode::NONE);
  cluster.machine(1).crash();
  const DeleteTopicsRequest deletion{.topic_names = {"t"}, .timeout_ms = 5'000};
  ASSERT_EQ(cluster.call<DeleteTopicsResponse>(2, deletion, 5)->responses.at(0).error_code, ErrorCode::NONE);
  cluster.wait_until([&] { return cluster.leader(offsets) == 2; });
  cluster.run_for({2'000});
  EXPECT_EQ(fetch_offset(2), "-1");
}

TEST_F(CoordinatorsTest, ATopicDeletionDoesNotMakeTheMetadataThreadWaitForFollowers) {
  ASSERT_EQ(result_of(send_commit(1, 5)), ErrorCode::NONE);
  hold_fetches_from(1);
  are_fetches_held = true;
  const DeleteTopicsRequest deletion{.topic_names = {"t"}, .timeout_ms = 5'000};
  ASSERT_EQ(cluster.call<DeleteTopicsResponse>(2, deletion, 5)->responses.at(0).error_code, ErrorCode::NONE);
  cluster.create_topic("t", {{1, 2, 3}});
  are_fetches_held = false;
  cluster.wait_until_in_sync(offsets);
  EXPECT_EQ(fetch_offset(1), "-1");
}

TEST_F(CoordinatorsTest, OffsetsOfADeletedTopicAreHiddenWhileTheirTombstonesCannotBeWritten) {
  ASSERT_EQ(result_of(send_commit(1, 5)), ErrorCode::NONE);
  for (const int node : {3, 2}) cluster.stop(node);
  ASSERT_EQ(fetch_offset_when_loaded(1), "5");
  const Offset end = cluster.log(1, offsets).log_end_offset();
  delete_topic(1);
  EXPECT_EQ(fetch_offset(1), "-1");
  cluster.create_topic("t", {{1}});
  EXPECT_EQ(fetch_offset(1), "-1");
  const OffsetFetchRequest all{.group_id = "g", .topics = std::nullopt};
  EXPECT_THAT(cluster.call<OffsetFetchResponse>(1, all, 7)->topics, IsEmpty());
  EXPECT_TRUE(cluster.broker(1).groups().view("g")->offsets.empty());
  EXPECT_TRUE(cluster.broker(1).groups().view_committed(topic).empty());
  ASSERT_EQ(cluster.log(1, offsets).log_end_offset(), end);

  // Only the stored topic id survives the restart.
  cluster.stop(1);
  for (const int node : {1, 2, 3}) cluster.start(node);
  cluster.wait_until_in_sync(offsets);
  const int coordinator = cluster.leader(offsets);
  EXPECT_EQ(fetch_offset_when_loaded(coordinator), "-1");
  ASSERT_EQ(result_of(send_commit(coordinator, 2)), ErrorCode::NONE);
  cluster.run_for({20'000});
  EXPECT_EQ(fetch_offset(coordinator), "2");
}

TEST_F(CoordinatorsTest, AnOffsetWithoutATopicIdIsDeletedOnceTheCoordinatorCanWrite) {
  const groups::EncodedRecord commit = groups::encode_offset(
      {"g", topic, groups::OffsetCommitValue{.offset = 5, .commit_timestamp = cluster.scheduler().now().value}}, 3);
  record::BatchBuilder builder{record::BatchOptions{}};
  builder.add(cluster.scheduler().now(), BytesView(commit.key), BytesView(*commit.value));
  const ByteVector batch = builder.build();
  const auto written = cluster.send<ProduceResponse>(1, produce_request(offsets, batch, Acks::all, {30'000}),
                                                     kProduceVersion, &cluster.connect("__admin_client"));
  ASSERT_EQ(error_of(written), ErrorCode::NONE);
  cluster.wait_until_in_sync(offsets);
  for (const int node : {1, 3}) cluster.stop(node);
  ASSERT_EQ(fetch_offset_when_loaded(2), "5");
  delete_topic(2);
  cluster.create_topic("t", {{2}});
  EXPECT_EQ(fetch_offset(2), "-1");

  for (const int node : {1, 3}) cluster.start(node);
  cluster.wait_until_in_sync(offsets);
  cluster.run_for({10'000});
  fail_over_from(2);
  EXPECT_EQ(fetch_offset_when_loaded(cluster.leader(offsets)), "-1");
}

JoinGroupRequest classic_join(const std::string& instance_id) {
  return {.group_id = "g",
          .session_timeout_ms = 45'000,
          .rebalance_timeout_ms = 300'000,
          .group_instance_id = instance_id,
          .protocol_type = "test",
          .protocols = {{.name = "range"}}};
}

TEST_F(CoordinatorsTest, AClassicMemberKeepsItsGenerationAndAWaitingJoinIsSentOn) {
  const JoinGroupResponse joined = cluster.call<JoinGroupResponse>(1, classic_join("a"), 9).message;
  ASSERT_EQ(joined.error_code, ErrorCode::NONE);
  SyncGroupRequest sync{.group_id = "g", .generation_id = joined.generation_id, .member_id = joined.member_id};
  sync.assignments.push_back({joined.member_id, to_vector(as_bytes("mine"))});
  ASSERT_EQ(cluster.call<SyncGroupResponse>(1, sync, 4)->error_code, ErrorCode::NONE);
  const auto waiting = cluster.send<JoinGroupResponse>(1, classic_join("b"), 9);
  cluster.run_for({100});
  ASSERT_FALSE(waiting.is_done());

  cluster.isolate(1);
  cluster.wait_until([&] { return cluster.leader(offsets) == 2; });
  cluster.heal();
  EXPECT_EQ(waiting.get()->error_code, ErrorCode::NOT_COORDINATOR);
  fetch_offset_when_loaded(2);
  sync.assignments.clear();
  EXPECT_EQ(as_text(cluster.call<SyncGroupResponse>(2, sync, 4)->assignment), "mine");

  // The new coordinator has started the member's session timer.
  cluster.run_for({46'000});
  const HeartbeatRequest heartbeat{
      .group_id = "g", .generation_id = joined.generation_id, .member_id = joined.member_id};
  EXPECT_EQ(cluster.call<HeartbeatResponse>(2, heartbeat, 4)->error_code, ErrorCode::UNKNOWN_MEMBER_ID);
}

ConsumerGroupHeartbeatRequest consumer_join(const std::string& member_id) {
  ConsumerGroupHeartbeatRequest request{.group_id = "g", .member_id = member_id, .rebalance_timeout_ms = 30'000};
  request.subscribed_topic_names = {"t"};
  request.topic_partitions.emplace();
  return request;
}

TEST_F(CoordinatorsTest, AConsumerGroupShowsAndKeepsOnlyItsReplicatedMembers) {
  const auto members = [&](int node) {
    const auto response =
        cluster.call<ConsumerGroupDescribeResponse>(node, ConsumerGroupDescribeRequest{.group_ids = {"g"}}, 1);
    std::vector<std::string> ids;
    for (const auto& member : response->groups.at(0).members) ids.push_back(member.member_id);
    return ids;
  };
  const auto joined = cluster.call<ConsumerGroupHeartbeatResponse>(1, consumer_join("a"), 1);
  ASSERT_EQ(joined->error_code, ErrorCode::NONE);
  cluster.isolate(1);
  EXPECT_EQ(cluster.call<ConsumerGroupHeartbeatResponse>(1, consumer_join("b"), 1)->error_code,
            ErrorCode::COORDINATOR_NOT_AVAILABLE);
  EXPECT_THAT(members(1), ElementsAre("a"));

  cluster.machine(1).crash(Crash::power_cut);
  cluster.wait_until([&] { return cluster.leader(offsets) == 2; });
  cluster.wait_for_metadata();
  fetch_offset_when_loaded(2);
  EXPECT_THAT(members(2), ElementsAre("a"));
  const ConsumerGroupHeartbeatRequest again{.group_id = "g", .member_id = "a", .member_epoch = joined->member_epoch};
  EXPECT_EQ(cluster.call<ConsumerGroupHeartbeatResponse>(2, again, 1)->error_code, ErrorCode::NONE);
}

// The parameter is true for transaction version 2, and false for a client from before KIP-890.
class ClusterTransactionsTest : public CoordinatorsTest, public testing::WithParamInterface<bool> {
 public:
  struct Producer {
    Identity identity;
    std::map<int, std::int32_t> sequences;  // by partition
  };

  static TopicPartition partition(int index) { return {"t", PartitionId{index}}; }

  Producer init(const std::string& id) {
    const InitProducerIdRequest request = transactional_testing::init_request(id, {60'000});
    const auto response = cluster.call<InitProducerIdResponse>(cluster.leader(states), request, 4);
    EXPECT_EQ(response->error_code, ErrorCode::NONE);
    return {{id, response->producer_id, response->producer_epoch}, {}};
  }

  ErrorCode produce_without_adding(Producer& producer, int index, const std::string& value) {
    const std::vector<std::pair<TopicPartition, ByteVector>> batches = {
        {partition(index), transactional_testing::one_record_batch(producer.identity, producer.sequences[index],
                                                                   cluster.scheduler().now(), "", value)}};
    ProduceRequest request = transactional_testing::produce_request(producer.identity, batches);
    request.timeout_ms = 30'000;
    const ErrorCode error =
        error_of(cluster.send<ProduceResponse>(cluster.leader(partition(index)), request, GetParam() ? 12 : 10));
    if (error == ErrorCode::NONE) ++producer.sequences[index];
    return error;
  }
  void produce(Producer& producer, int index, const std::string& value) {
    if (!GetParam()) {
      const auto request = transactional_testing::add_partition_request(producer.identity, partition(index));
      const auto response = cluster.call<AddPartitionsToTxnResponse>(cluster.leader(states), request, 3);
      ASSERT_EQ(response->results_by_topic_v3_and_below.at(0).results_by_partition.at(0).partition_error_code,
                ErrorCode::NONE);
    }
    ASSERT_EQ(produce_without_adding(producer, index, value), ErrorCode::NONE);
  }

  void commit_offset(const Producer& producer, std::int64_t offset) {
    const Identity& id = producer.identity;
    if (!GetParam()) {
      const AddOffsetsToTxnRequest add{id.transactional_id, id.producer_id, id.epoch, "g"};
      ASSERT_EQ(cluster.call<AddOffsetsToTxnResponse>(cluster.leader(states), add, 3)->error_code, ErrorCode::NONE);
    }
    TxnOffsetCommitRequest request{id.transactional_id, "g", id.producer_id, id.epoch};
    request.topics.push_back({.name = "t", .partitions = {{.partition_index = 0, .committed_offset = offset}}});
    const auto response = cluster.call<TxnOffsetCommitResponse>(cluster.leader(offsets), request, GetParam() ? 5 : 3);
    ASSERT_EQ(response->topics.at(0).partitions.at(0).error_code, ErrorCode::NONE);
  }

  Pending<EndTxnResponse> send_end(const Producer& producer, End how) {
    const EndTxnRequest request = transactional_testing::end_request(producer.identity, how);
    return cluster.send<EndTxnResponse>(cluster.leader(states), request, GetParam() ? 5 : 3);
  }
  ErrorCode end(Producer& producer, End how) {
    const auto response = send_end(producer, how).get();
    if (response->error_code == ErrorCode::NONE && GetParam()) {
      producer = {{producer.identity.transactional_id, response->producer_id, response->producer_epoch}, {}};
    }
    return response->error_code;
  }

  std::string state_of(const Producer& producer) {
    const DescribeTransactionsRequest request{{producer.identity.transactional_id}};
    const auto response = cluster.call<DescribeTransactionsResponse>(cluster.leader(states), request, 0);
    return response->transaction_states.at(0).transaction_state;
  }
  void wait_for_state(const Producer& producer, const std::string& state) {
    for (int attempt = 0; attempt < 2'000 && state_of(producer) != state; ++attempt) cluster.run_for({50});
    ASSERT_EQ(state_of(producer), state);
  }
  std::vector<std::string> committed(int index) { return cluster.consume(partition(index), Isolation::read_committed); }
  // Broker 2 becomes the coordinator, while broker 1 still serves clients from its old state.
  void replace_coordinator_unnoticed() {
    cluster.isolate(1);
    cluster.wait_until([&] { return cluster.leader(states) == 2; });
    cluster.run_for({2'000});
  }
  void hold_markers() {
    hold(are_markers_held, [](const Message& message) { return message.is_request<WriteTxnMarkersRequest>(); });
    are_markers_held = true;
  }
};

INSTANTIATE_TEST_SUITE_P(Protocols, ClusterTransactionsTest, testing::Bool(),
                         [](const auto& version) { return version.param ? "Version2" : "BeforeKip890"; });

TEST_P(ClusterTransactionsTest, TransactionsSpanAllBrokersWithoutWaitingForATimer) {
  Producer producer = init("id");
  cluster.links().set_default_delay({{1'000}, {1'000}});
  cluster.run_for({1'000});
  const DurationMs start = cluster.scheduler().elapsed();
  for (const auto& [value, how] : {std::pair{"a", End::commit}, {"aborted", End::abort}, {"b", End::commit}}) {
    for (const int index : {1, 2, 0}) produce(producer, index, value);
    ASSERT_EQ(end(producer, how), ErrorCode::NONE);
  }
  EXPECT_LT(cluster.scheduler().elapsed() - start, DurationMs{100});
  wait_for_state(producer, "CompleteCommit");
  for (const int index : {0, 1, 2}) EXPECT_THAT(committed(index), ElementsAre("a", "b"));
}

TEST_P(ClusterTransactionsTest, ALeaderRejectsWhatTheRemoteCoordinatorDoesNotKnow) {
  Producer fenced = init("id");
  if (!GetParam()) {
    EXPECT_EQ(produce_without_adding(fenced, 1, "not added"), ErrorCode::INVALID_TXN_STATE);
  }
  init("id");
  EXPECT_EQ(produce_without_adding(fenced, 1, "fenced"), ErrorCode::INVALID_PRODUCER_EPOCH);
  cluster.machine(1).crash();
  EXPECT_EQ(produce_without_adding(fenced, 1, "no coordinator"), ErrorCode::NOT_ENOUGH_REPLICAS);
  EXPECT_EQ(cluster.log(2, partition(1)).log_end_offset(), Offset{0});
}

TEST_P(ClusterTransactionsTest, AnOpenTransactionSurvivesAFailoverOfBothCoordinators) {
  Producer producer = init("id");
  produce(producer, 2, "a");
  commit_offset(producer, 7);
  fail_over_from(1);
  wait_for_state(producer, "Ongoing");
  EXPECT_EQ(fetch_offset_when_loaded(2), "UNSTABLE_OFFSET_COMMIT");
  produce(producer, 0, "b");
  ASSERT_EQ(end(producer, End::commit), ErrorCode::NONE);
  wait_for_state(producer, "CompleteCommit");
  EXPECT_THAT(committed(2), ElementsAre("a"));
  EXPECT_THAT(committed(0), ElementsAre("b"));
  EXPECT_EQ(fetch_offset(2), "7");
}

TEST_P(ClusterTransactionsTest, TheNextCoordinatorCompletesAPreparedTransaction) {
  Producer producer = init("id");
  for (const int index : {0, 2}) produce(producer, index, "a");
  commit_offset(producer, 7);
  hold_markers();
  ASSERT_EQ(end(producer, End::commit), ErrorCode::NONE);
  cluster.machine(1).crash(Crash::power_cut);
  cluster.wait_until([&] { return cluster.leader(states) == 2; });
  wait_for_state(producer, "PrepareCommit");
  EXPECT_THAT(committed(2), IsEmpty());
  are_markers_held = false;
  wait_for_state(producer, "CompleteCommit");
  for (const int index : {0, 2}) EXPECT_THAT(committed(index), ElementsAre("a"));
  EXPECT_EQ(fetch_offset(2), "7");
}

TEST_P(ClusterTransactionsTest, ADecisionThatIsNotReplicatedWritesNoMarkerAndIsNotShown) {
  Producer producer = init("id");
  for (const int index : {0, 2}) produce(producer, index, "a");
  const Offset end_before = cluster.log(1, partition(0)).log_end_offset();
  cluster.isolate(1);
  const auto commit = send_end(producer, End::commit);
  cluster.run_for({1'000});
  EXPECT_FALSE(commit.is_done());
  EXPECT_EQ(state_of(producer), "Ongoing");
  EXPECT_EQ(cluster.log(1, partition(0)).log_end_offset(), end_before);

  cluster.wait_until([&] { return cluster.leader(states) == 2; });
  wait_for_state(producer, "Ongoing");
  ASSERT_EQ(end(producer, End::abort), ErrorCode::NONE);
  wait_for_state(producer, "CompleteAbort");
  cluster.heal();
  EXPECT_NE(commit.get()->error_code, ErrorCode::NONE);
  for (const int index : {0, 2}) EXPECT_THAT(committed(index), IsEmpty());
}

TEST_P(ClusterTransactionsTest, AReplacedCoordinatorDoesNotTakeTheNextCommitForARetry) {
  Producer producer = init("id");
  produce(producer, 2, "a");
  ASSERT_EQ(end(producer, End::commit), ErrorCode::NONE);
  wait_for_state(producer, "CompleteCommit");
  replace_coordinator_unnoticed();
  produce(producer, 2, "b");
  const EndTxnRequest request = transactional_testing::end_request(producer.identity, End::commit);
  const auto misdirected = cluster.send<EndTxnResponse>(1, request, GetParam() ? 5 : 3);
  cluster.run_for({1'000});
  cluster.heal();
  EXPECT_NE(misdirected.get()->error_code, ErrorCode::NONE);

  // The current coordinator acknowledges the commit, and also its retry.
  ASSERT_EQ(send_end(producer, End::commit).get()->error_code, ErrorCode::NONE);
  wait_for_state(producer, "CompleteCommit");
  EXPECT_EQ(send_end(producer, End::commit).get()->error_code, ErrorCode::NONE);
  EXPECT_THAT(committed(2), ElementsAre("a", "b"));
}

// If it did, the client's next records could be committed by a marker that the previous transaction still lacks.
TEST_P(ClusterTransactionsTest, AReplacedCoordinatorDoesNotBeginTheNextTransaction) {
  Producer producer = init("id");
  produce(producer, 2, "a");
  replace_coordinator_unnoticed();
  // Before KIP-890, this adds the partition again.
  produce(producer, 2, "b");
  hold_markers();
  ASSERT_EQ(end(producer, End::commit), ErrorCode::NONE);
  const auto request = transactional_testing::add_partition_request(producer.identity, partition(2));
  const auto misdirected = cluster.send<AddPartitionsToTxnResponse>(1, request, 3);
  cluster.run_for({1'000});
  cluster.heal();
  const auto response = misdirected.get();
  EXPECT_NE(response->results_by_topic_v3_and_below.at(0).results_by_partition.at(0).partition_error_code,
            ErrorCode::NONE);
}

// As in Kafka, only the epochs of KIP-890 tell the markers of two transactions apart.
TEST_P(ClusterTransactionsTest, ALateCopyOfAMarkerEndsTheNextTransactionOnlyBeforeKip890) {
  Producer producer = init("id");
  produce(producer, 2, "a");
  const MonotonicNs before_retry = cluster.scheduler().monotonic() + to_ns(DurationMs{1'000});
  hold(are_markers_held, [before_retry](const Message& message) {
    return message.is_request<WriteTxnMarkersRequest>() && message.sent_at < before_retry;
  });
  are_markers_held = true;
  ASSERT_EQ(end(producer, End::commit), ErrorCode::NONE);
  wait_for_state(producer, "CompleteCommit");
  produce(producer, 2, "open");
  EXPECT_THAT(committed(2), ElementsAre("a"));
  are_markers_held = false;
  cluster.run_for({100});
  if (GetParam()) {
    EXPECT_THAT(committed(2), ElementsAre("a"));
  } else {
    EXPECT_THAT(committed(2), ElementsAre("a", "open"));
  }
}

TEST_P(ClusterTransactionsTest, TheNextCoordinatorAbortsATransactionThatTimesOut) {
  Producer producer = init("id");
  produce(producer, 2, "aborted");
  fail_over_from(1);
  wait_for_state(producer, "CompleteAbort");
  cluster.produce(partition(2), {"later"});
  EXPECT_THAT(committed(2), ElementsAre("later"));
}

TEST_P(ClusterTransactionsTest, AMarkerForAFrozenLeaderGoesToItsSuccessorOnceItIsFenced) {
  Producer producer = init("id");
  produce(producer, 2, "a");
  hold_markers();
  ASSERT_EQ(end(producer, End::commit), ErrorCode::NONE);
  cluster.machine(3).freeze();
  are_markers_held = false;
  const DurationMs start = cluster.scheduler().elapsed();
  wait_for_state(producer, "CompleteCommit");
  EXPECT_LT(cluster.scheduler().elapsed() - start, cluster.broker(1).config().request_timeout_ms);
  EXPECT_THAT(committed(2), ElementsAre("a"));
}

TEST_P(ClusterTransactionsTest, AMarkerIsRetriedWhenItsLeaderDoesNotKnowThePartition) {
  Producer producer = init("id");
  produce(producer, 2, "a");
  cluster.links().intercept([this](Message& message) {
    if (!are_markers_held || !message.is_response_to<WriteTxnMarkersRequest>()) return Fate::deliver;
    auto response = message.decode_body<WriteTxnMarkersResponse>();
    response.markers.at(0).topics.at(0).partitions.at(0).error_code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    message.replace_body(response);
    return Fate::deliver;
  });
  are_markers_held = true;
  ASSERT_EQ(end(producer, End::commit), ErrorCode::NONE);
  cluster.run_for({3'000});
  EXPECT_EQ(state_of(producer), "PrepareCommit");
  are_markers_held = false;
  wait_for_state(producer, "CompleteCommit");
}

TEST_P(ClusterTransactionsTest, AMarkerWaitsForALeaderButNotForADeletedTopic) {
  cluster.create_topic("lonely", {{3}});
  Producer producer = init("id");
  const auto add = transactional_testing::add_partition_request(producer.identity, {"lonely", PartitionId{0}});
  cluster.call<AddPartitionsToTxnResponse>(1, add, 3);
  cluster.stop(3);
  cluster.wait_for_metadata();
  ASSERT_EQ(end(producer, End::commit), ErrorCode::NONE);
  cluster.run_for({3'000});
  EXPECT_EQ(state_of(producer), "PrepareCommit");
  cluster.call<DeleteTopicsResponse>(1, DeleteTopicsRequest{.topic_names = {"lonely"}, .timeout_ms = 5'000}, 5);
  wait_for_state(producer, "CompleteCommit");
}

TEST_P(ClusterTransactionsTest, AStalledMarkerDoesNotHoldUpOtherTransactions) {
  Producer stalled = init("stalled");
  Producer other = init("other");
  produce(stalled, 2, "a");
  cluster.links().intercept([id = stalled.identity.producer_id](Message& message) {
    const bool is_stalled = message.is_response_to<WriteTxnMarkersRequest>() &&
                            message.decode_body<WriteTxnMarkersResponse>().markers.at(0).producer_id == id;
    return is_stalled ? Fate::hold : Fate::deliver;
  });
  ASSERT_EQ(end(stalled, End::commit), ErrorCode::NONE);
  produce(other, 2, "b");
  ASSERT_EQ(end(other, End::commit), ErrorCode::NONE);
  cluster.run_for({100});
  EXPECT_EQ(state_of(other), "CompleteCommit");
  EXPECT_EQ(state_of(stalled), "PrepareCommit");
}

}  // namespace
}  // namespace cordwood::broker::simulation::coordinators_test
