#include "broker/metadata/controller/cluster/leadership.h"

#include <gtest/gtest.h>

#include <functional>
#include <set>

#include "broker/metadata/controller/cluster/config_changes.h"
#include "broker/metadata/controller/cluster/decision_testing.h"

namespace cordwood::broker::metadata::cluster::leadership_test {
namespace {

using protocol::AlterPartitionRequest;
using protocol::ErrorCode;
using Ids = PaperCluster::Ids;

constexpr std::int8_t kPreferred = 0;
constexpr std::int8_t kUnclean = 1;

ErrorCode elect(PaperCluster& cluster, std::int8_t type) {
  protocol::ElectLeadersRequest request{.election_type = type};
  request.topic_partitions.emplace().push_back({"t", {0}});
  const auto response = cluster.commit(decide_elections(cluster.config, cluster.image, request));
  return response.replica_election_results.at(0).partition_result.at(0).error_code;
}

ErrorCode reassign(PaperCluster& cluster, std::optional<Ids> replicas, bool may_change_factor = true) {
  const protocol::AlterPartitionReassignmentsRequest request{.allow_replication_factor_change = may_change_factor,
                                                             .topics = {{"t", {{0, std::move(replicas)}}}}};
  const auto response = cluster.commit(decide_reassignments(cluster.config, cluster.image, cluster.random, request));
  return response.responses.at(0).partitions.at(0).error_code;
}

Refusal set(PaperCluster& cluster, ResourceType type, const std::string& name, const std::string& key,
            const std::string& value) {
  const configs::ResourceChange change{static_cast<std::int8_t>(type), name, {{key, 0, value}}};
  return cluster
      .commit(decide_config_changes(cluster.config, cluster.image, {change}, configs::Alteration::incremental))
      .at(0);
}

TEST(IsrChanges, AreRejectedAsKafkaRejectsThem) {
  using Edit = std::function<void(AlterPartitionRequest&, AlterPartitionRequest::Partition&)>;
  PaperCluster cluster;
  cluster.create({4, 1, 2, 3});
  cluster.fence(4);
  const auto members = [](const Ids& isr) -> Edit {
    return [isr](auto&, auto& proposal) {
      proposal.new_isr_with_epochs.clear();
      proposal.new_isr = isr;
    };
  };
  const std::vector<std::pair<ErrorCode, Edit>> cases = {
      {ErrorCode::STALE_BROKER_EPOCH, [](auto& request, auto&) { ++request.broker_epoch; }},
      {ErrorCode::UNKNOWN_TOPIC_ID, [](auto& request, auto&) { request.topics[0].topic_id = {7, 7}; }},
      {ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, [](auto&, auto& proposal) { proposal.partition_index = 1; }},
      {ErrorCode::NOT_CONTROLLER, [](auto&, auto& proposal) { ++proposal.leader_epoch; }},
      {ErrorCode::NOT_CONTROLLER, [](auto&, auto& proposal) { ++proposal.partition_epoch; }},
      {ErrorCode::FENCED_LEADER_EPOCH, [](auto&, auto& proposal) { --proposal.leader_epoch; }},
      {ErrorCode::INVALID_UPDATE_VERSION, [](auto&, auto& proposal) { --proposal.partition_epoch; }},
      {ErrorCode::INVALID_REQUEST,
       [&](auto& request, auto&) {
         request.broker_id = 2;
         request.broker_epoch = cluster.broker(2).epoch;
       }},
      {ErrorCode::INVALID_REQUEST, members({})},
      {ErrorCode::INVALID_REQUEST, members({2, 3})},
      {ErrorCode::INVALID_REQUEST, members({1, 1})},
      {ErrorCode::INVALID_REQUEST, members({1, 9})},
      {ErrorCode::INVALID_REQUEST, [](auto&, auto& proposal) { proposal.leader_recovery_state = 1; }},
      {ErrorCode::INELIGIBLE_REPLICA, members({1, 4})},
      {ErrorCode::INELIGIBLE_REPLICA, [](auto&, auto& proposal) { proposal.new_isr_with_epochs[1].broker_epoch = 99; }},
  };
  for (std::size_t i = 0; i < cases.size(); ++i) {
    AlterPartitionRequest request = cluster.isr_request({1, 2});
    cases[i].second(request, request.topics[0].partitions[0]);
    EXPECT_EQ(cluster.submit(request), cases[i].first) << "case " << i;
    EXPECT_TRUE(cluster.last.records.empty()) << "case " << i;
  }
}

TEST(IsrChanges, APartitionThatIsNamedTwiceChangesOnce) {
  PaperCluster cluster;
  cluster.create({1, 2, 3});
  AlterPartitionRequest request = cluster.isr_request({1});
  request.topics.push_back(cluster.isr_request({1, 2}).topics[0]);
  EXPECT_EQ(cluster.submit(request), ErrorCode::INVALID_UPDATE_VERSION);
  EXPECT_EQ(cluster.summary(), "leader 1 isr [1]");
}

TEST(IsrChanges, ReplicasAreEligibleOnlyWhileTheIsrIsBelowTheMinimum) {
  PaperCluster cluster;
  cluster.create({1, 2, 3}, {{"min.insync.replicas", "2"}});
  const std::vector<std::pair<Ids, const char*>> steps = {
      {{1, 2}, "leader 1 isr [1, 2]"}, {{1}, "leader 1 isr [1] elr [2]"}, {{1, 3}, "leader 1 isr [1, 3]"}};
  for (const auto& [isr, expected] : steps) {
    EXPECT_EQ(cluster.alter_isr(isr), ErrorCode::NONE);
    EXPECT_EQ(cluster.summary(), expected);
  }
  EXPECT_EQ(cluster.state().leader_epoch, 0);
}

TEST(Elections, ThePreferredLeaderMustBeInSync) {
  PaperCluster cluster;
  cluster.create({1, 2});
  EXPECT_EQ(elect(cluster, kPreferred), ErrorCode::ELECTION_NOT_NEEDED);
  cluster.fence(1);
  cluster.heartbeat(1);
  EXPECT_EQ(elect(cluster, kPreferred), ErrorCode::PREFERRED_LEADER_NOT_AVAILABLE);
  EXPECT_TRUE(decide_leader_rebalance(cluster.config, cluster.image).records.empty());
  cluster.alter_isr({1, 2});
  const Changes rebalance = decide_leader_rebalance(cluster.config, cluster.image);
  EXPECT_EQ(elect(cluster, kPreferred), ErrorCode::NONE);
  EXPECT_EQ(cluster.summary(), "leader 1 isr [1, 2]");
  EXPECT_EQ(cluster.last.records, rebalance.records);
}

TEST(Elections, AnUncleanLeaderRecoversBeforeItsIsrGrows) {
  PaperCluster cluster;
  cluster.create({1, 2, 3});
  EXPECT_EQ(elect(cluster, kUnclean), ErrorCode::ELECTION_NOT_NEEDED);
  for (int id : {3, 2, 1}) cluster.fence(id);
  EXPECT_EQ(elect(cluster, kUnclean), ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE);
  for (int id : {2, 3}) cluster.heartbeat(id);
  EXPECT_TRUE(decide_unclean_elections(cluster.config, cluster.image).records.empty());
  set(cluster, ResourceType::broker, "", "unclean.leader.election.enable", "true");
  const Changes periodic = decide_unclean_elections(cluster.config, cluster.image);
  EXPECT_EQ(elect(cluster, kUnclean), ErrorCode::NONE);
  EXPECT_EQ(cluster.last.records, periodic.records);
  EXPECT_EQ(cluster.summary(), "leader 2 isr [2] recovering");
  AlterPartitionRequest request = cluster.isr_request({2, 3});
  request.topics[0].partitions[0].leader_recovery_state = 1;
  EXPECT_EQ(cluster.submit(request), ErrorCode::INVALID_REQUEST);
  EXPECT_EQ(cluster.alter_isr({2, 3}), ErrorCode::NONE);
  EXPECT_EQ(cluster.summary(), "leader 2 isr [2, 3]");
}

TEST(ClusterReassignments, CompleteWithTheIsrChangeThatAddsTheLastReplica) {
  PaperCluster cluster;
  cluster.create({1, 2});
  EXPECT_EQ(reassign(cluster, Ids{4, 3}), ErrorCode::NONE);
  EXPECT_EQ(ids(cluster.state().replicas), (Ids{4, 3, 1, 2}));
  EXPECT_EQ(cluster.alter_isr({1, 2, 3}), ErrorCode::NONE);
  EXPECT_EQ(cluster.summary(), "leader 1 isr [1, 2, 3] adding [3, 4] removing [1, 2]");
  EXPECT_EQ(cluster.state().leader_epoch, 0);
  EXPECT_EQ(cluster.alter_isr({1, 2, 3, 4}), ErrorCode::NEW_LEADER_ELECTED);
  EXPECT_EQ(cluster.summary(), "leader 4 isr [3, 4]");
  EXPECT_EQ(cluster.state().directories, (std::vector{PaperCluster::directory(4), PaperCluster::directory(3)}));
}

TEST(ClusterReassignments, ALowerReplicationFactorWaitsForTheReplicasThatStay) {
  PaperCluster cluster;
  cluster.create({1, 2, 3});
  cluster.alter_isr({1, 3});
  EXPECT_EQ(reassign(cluster, Ids{1, 2}, false), ErrorCode::INVALID_REPLICATION_FACTOR);
  EXPECT_EQ(reassign(cluster, Ids{1, 2}), ErrorCode::NONE);
  EXPECT_EQ(cluster.summary(), "leader 1 isr [1, 3] removing [3]");
  EXPECT_EQ(cluster.alter_isr({1, 2, 3}), ErrorCode::NONE);
  EXPECT_EQ(cluster.summary(), "leader 1 isr [1, 2]");
  EXPECT_EQ(cluster.state().leader_epoch, 1);
}

TEST(ClusterReassignments, ASecondTargetReplacesTheFirst) {
  PaperCluster cluster;
  cluster.create({1});
  reassign(cluster, Ids{2, 3});
  reassign(cluster, Ids{1, 2});
  cluster.alter_isr({1, 2});
  EXPECT_EQ(ids(cluster.state().replicas), (Ids{1, 2}));
  EXPECT_EQ(cluster.summary(), "leader 1 isr [1, 2]");
}

TEST(ClusterReassignments, CancellingNeedsAnOriginalReplicaInSync) {
  PaperCluster cluster;
  cluster.create({1});
  EXPECT_EQ(reassign(cluster, std::nullopt), ErrorCode::NO_REASSIGNMENT_IN_PROGRESS);
  reassign(cluster, Ids{2, 3});
  cluster.alter_isr({1, 2});
  cluster.fence(1);
  EXPECT_EQ(reassign(cluster, std::nullopt), ErrorCode::INVALID_REPLICA_ASSIGNMENT);
  cluster.heartbeat(1);
  cluster.alter_isr({1, 2});
  EXPECT_EQ(reassign(cluster, std::nullopt), ErrorCode::NONE);
  EXPECT_EQ(ids(cluster.state().replicas), Ids{1});
  EXPECT_EQ(cluster.summary(), "leader 1 isr [1]");
}

TEST(ClusterConfigs, ANewMinimumClearsTheEligibleReplicasOfOnlinePartitions) {
  for (const auto& [type, name] : {std::pair(ResourceType::topic, "t"), std::pair(ResourceType::broker, "")}) {
    PaperCluster cluster;
    cluster.create({1, 2, 3}, {{"min.insync.replicas", "3"}});
    cluster.alter_isr({1, 2});
    EXPECT_EQ(cluster.summary(), "leader 1 isr [1, 2] elr [3]");
    EXPECT_EQ(set(cluster, type, name, "min.insync.replicas", "2"), Refusal{});
    EXPECT_EQ(cluster.summary(), "leader 1 isr [1, 2]");
    for (int id : {2, 1}) cluster.fence(id);
    EXPECT_EQ(set(cluster, type, name, "min.insync.replicas", "1"), Refusal{});
    EXPECT_EQ(cluster.summary(), "leader -1 isr [] elr [1, 2] last [1]");
  }
}

TEST(ClusterConfigs, ABrokerResourceNamesAnyRegisteredBroker) {
  PaperCluster cluster;
  const std::string key = "leader.replication.throttled.rate";
  EXPECT_EQ(set(cluster, ResourceType::broker, "3", key, "1000"), Refusal{});
  EXPECT_EQ(cluster.image.config({ResourceType::broker, "3"}).at(key), "1000");
  EXPECT_EQ(set(cluster, ResourceType::broker, "9", key, "1000"),
            (Refusal{ErrorCode::BROKER_ID_NOT_REGISTERED, "No node with id 9 found."}));
  EXPECT_EQ(set(cluster, ResourceType::broker, "x", key, "1000").code, ErrorCode::INVALID_REQUEST);
  EXPECT_EQ(set(cluster, ResourceType::broker, "3", "min.insync.replicas", "2").code, ErrorCode::INVALID_CONFIG);
}

TEST(StripedPlacements, BalanceLeadersAndSpreadEachPartitionOverTheRacks) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    PaperCluster cluster;
    for (std::uint64_t skipped = 0; skipped < seed; ++skipped) cluster.random.next();
    const bool has_racks = seed % 2 == 0;
    for (auto& [id, broker] : cluster.image.brokers) {
      if (has_racks) broker.rack = id.value <= 2 ? "a" : "b";
    }
    ASSERT_EQ(cluster.create({.name = "t", .num_partitions = 12, .replication_factor = 2}).refusal, Refusal{});
    std::map<NodeId, int> leaderships;
    for (const auto& [index, partition] : cluster.image.topic("t")->partitions) {
      ++leaderships[partition.leader.value()];
      const Ids replicas = ids(partition.replicas);
      EXPECT_NE(replicas.at(0), replicas.at(1));
      if (has_racks) {
        EXPECT_NE(cluster.broker(replicas[0]).rack, cluster.broker(replicas[1]).rack) << "seed " << seed;
      }
    }
    for (int id = 1; id <= 4; ++id) EXPECT_EQ(leaderships[NodeId{id}], 3) << "seed " << seed;
  }
}

TEST(StripedPlacements, UseFencedBrokersLastAndNeverAsLeaders) {
  PaperCluster cluster;
  for (int id : {3, 4}) cluster.fence(id);
  cluster.create({.name = "t", .num_partitions = 6, .replication_factor = 3});
  for (const auto& [index, partition] : cluster.image.topic("t")->partitions) {
    EXPECT_EQ(std::set(partition.isr.begin(), partition.isr.end()), (std::set{NodeId{1}, NodeId{2}}));
    EXPECT_GE(partition.replicas.at(2), NodeId{3});
  }
  EXPECT_EQ(cluster.create({.name = "u", .num_partitions = 1, .replication_factor = 5}).refusal.message,
            "Unable to replicate the partition 5 time(s): The target replication factor of 5 cannot be reached because "
            "only 4 broker(s) are registered or some brokers have all their log directories cordoned.");
  for (int id : {1, 2}) cluster.fence(id);
  EXPECT_EQ(cluster.create({.name = "u", .num_partitions = 1, .replication_factor = 1}).refusal.message,
            "Unable to replicate the partition 1 time(s): All brokers are currently fenced, or have all their log "
            "directories cordoned.");
}

}  // namespace
}  // namespace cordwood::broker::metadata::cluster::leadership_test
