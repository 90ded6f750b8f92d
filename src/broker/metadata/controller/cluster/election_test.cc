// The built-in controller's elections when replicas report lost logs, and after a restart of the whole cluster.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/metadata/controller/cluster/decision_testing.h"
#include "broker/metadata/controller/cluster/leadership.h"

namespace cordwood::broker::metadata::cluster::election_test {
namespace {

using Restart = PaperCluster::Restart;
using Settings = std::map<std::string, std::string>;

const Settings kMinIsr1{{"min.insync.replicas", "1"}};
const Settings kMinIsr2{{"min.insync.replicas", "2"}};

// Both return the summary afterwards.
std::string report_lost(PaperCluster& cluster, int id) {
  EXPECT_EQ(cluster.assign(id, kLostDirectory), protocol::ErrorCode::NONE);
  return cluster.summary();
}
std::string report_found(PaperCluster& cluster, int id) {
  EXPECT_EQ(cluster.assign(id, PaperCluster::directory(id)), protocol::ErrorCode::NONE);
  return cluster.summary();
}

// Registers a new process, which stays fenced.
void register_again(PaperCluster& cluster, int id, Restart how) {
  cluster.sessions.end(cluster.broker(id));
  protocol::BrokerRegistrationRequest request = cluster.registration(id);
  if (how == Restart::clean) request.previous_broker_epoch = cluster.broker(id).epoch;
  ASSERT_EQ(cluster.submit(request).error_code, protocol::ErrorCode::NONE);
}

// The expectations of the LostReplicas cases are the results of the same requests on Apache Kafka 4.4.0.
TEST(LostReplicas, StayEligibleAndLeadOnlyAfterASecondAssignment) {
  PaperCluster cluster;
  cluster.create({1, 2, 3}, kMinIsr2);
  const std::vector<std::pair<int, const char*>> losses = {
      {3, "leader 1 isr [1, 2]"}, {1, "leader 2 isr [2] elr [1]"}, {2, "leader -1 isr [] elr [1, 2] last [2]"}};
  for (const auto& [id, expected] : losses) {
    EXPECT_EQ(report_lost(cluster, id), expected);
    report_lost(cluster, id);
    EXPECT_TRUE(cluster.last.records.empty());
  }
  EXPECT_EQ(report_found(cluster, 2), "leader -1 isr [] elr [1, 2] last [2]");
  EXPECT_EQ(report_found(cluster, 2), "leader 2 isr [2] elr [1]");
}

TEST(LostReplicas, AnyLaterAssignmentElectsAReplicaThatWasFound) {
  PaperCluster cluster;
  cluster.create({1, 2, 3}, kMinIsr2);
  for (int id : {3, 2, 1}) report_lost(cluster, id);
  EXPECT_EQ(report_found(cluster, 2), "leader -1 isr [] elr [1, 2] last [1]");
  EXPECT_EQ(report_lost(cluster, 3), "leader 2 isr [2] elr [1]");
}

TEST(LostReplicas, AReplicaThatIsFoundAndLostAgainIsElected) {
  PaperCluster cluster;
  cluster.create({1, 2, 3}, kMinIsr1);
  for (int id : {3, 2, 1}) report_lost(cluster, id);
  report_found(cluster, 1);
  EXPECT_EQ(report_lost(cluster, 1), "leader 1 isr [1]");
  EXPECT_EQ(report_lost(cluster, 1), "leader -1 isr [] elr [1] last [1]");
}

TEST(LostReplicas, OnlyALossCausesAnUncleanElection) {
  const Settings unclean{{"unclean.leader.election.enable", "true"}};
  PaperCluster found_late;
  found_late.create({1, 2, 3}, unclean);
  for (int id : {3, 2, 1}) report_lost(found_late, id);
  report_found(found_late, 3);
  EXPECT_EQ(report_found(found_late, 3), "leader -1 isr [] elr [1] last [1]");

  PaperCluster found_early;
  found_early.create({1, 2, 3}, unclean);
  for (int id : {3, 2}) report_lost(found_early, id);
  report_found(found_early, 3);
  EXPECT_EQ(report_lost(found_early, 1), "leader 3 isr [3] recovering");
}

TEST(LostReplicas, ALostLastKnownLeaderIsNotElected) {
  PaperCluster cluster;
  cluster.create({1, 2, 3}, kMinIsr2);
  for (int id : {3, 2, 1}) cluster.fence(id);
  register_again(cluster, 1, Restart::unclean);
  report_lost(cluster, 1);
  cluster.heartbeat(1);
  cluster.restart(2, Restart::unclean);
  EXPECT_EQ(report_lost(cluster, 1), "leader -1 isr [] last [1]");
  EXPECT_EQ(report_found(cluster, 1), "leader -1 isr [] last [1]");
  EXPECT_EQ(report_found(cluster, 1), "leader 1 isr [1] recovering");
}

TEST(LostReplicas, AreAcceptedIntoTheIsr) {
  PaperCluster cluster;
  cluster.create({1, 2, 3}, kMinIsr2);
  report_lost(cluster, 3);
  EXPECT_EQ(cluster.alter_isr({1, 2, 3}), protocol::ErrorCode::NONE);
}

// Broker 2 leads, so that the order of the replicas cannot explain a result.
void lead_with_broker_2_and_restart(PaperCluster& cluster, const Settings& settings) {
  cluster.create({1, 2, 3}, settings);
  cluster.fence(1);
  cluster.heartbeat(1);
  cluster.alter_isr({1, 2, 3});
  cluster.commit(decide_cluster_restart(cluster.config, cluster.image));
}

TEST(ClusterRestart, TheBestReplicaLeadsInWhateverOrderTheBrokersStart) {
  constexpr Restart kClean = Restart::clean;
  constexpr Restart kUnclean = Restart::unclean;
  struct Case {
    std::array<Restart, 3> stops;
    bool leader_is_lost;
    int expected;
  };
  const std::vector<Case> cases = {
      {{kClean, kClean, kClean}, false, 2},       {{kUnclean, kClean, kUnclean}, false, 2},
      {{kUnclean, kUnclean, kUnclean}, false, 2}, {{kUnclean, kUnclean, kClean}, false, 3},
      {{kClean, kUnclean, kUnclean}, false, 1},   {{kUnclean, kClean, kClean}, true, 3},
      {{kUnclean, kUnclean, kClean}, true, 3},    {{kUnclean, kUnclean, kUnclean}, true, -1},
  };
  for (std::size_t i = 0; i < cases.size(); ++i) {
    for (const Settings& settings : {kMinIsr1, kMinIsr2}) {
      std::array order{1, 2, 3};
      do {
        PaperCluster cluster;
        lead_with_broker_2_and_restart(cluster, settings);
        for (int id : order) {
          register_again(cluster, id, cases[i].stops.at(static_cast<std::size_t>(id) - 1));
          if (id == 2 && cases[i].leader_is_lost) report_lost(cluster, id);
          cluster.heartbeat(id);
        }
        EXPECT_EQ(cluster.state().leader.value_or(NodeId{-1}), NodeId{cases[i].expected})
            << fmt::format("case {}, order {}: {}", i, order, cluster.summary());
      } while (std::ranges::next_permutation(order).found);
    }
  }
}

TEST(ClusterRestart, FollowersStayEligibleOnlyWhileTheHighWatermarkStandsStill) {
  for (const auto& [settings, expected] :
       {std::pair(kMinIsr1, "leader 2 isr [2]"), std::pair(kMinIsr2, "leader 2 isr [2] elr [1, 3]")}) {
    PaperCluster cluster;
    lead_with_broker_2_and_restart(cluster, settings);
    cluster.restart(2, Restart::clean);
    EXPECT_EQ(cluster.summary(), expected);
  }
}

TEST(ClusterRestart, AnUncleanElectionDoesNotWaitForTheLastLeader) {
  PaperCluster cluster;
  lead_with_broker_2_and_restart(cluster, kMinIsr2);
  cluster.restart(1, Restart::unclean);
  cluster.restart(3, Restart::clean);
  EXPECT_FALSE(cluster.state().leader);
  cluster.commit(decide_elections(cluster.config, cluster.image, {.election_type = 1}));
  EXPECT_EQ(cluster.summary(), "leader 3 isr [3] elr [2]");
}

}  // namespace
}  // namespace cordwood::broker::metadata::cluster::election_test
