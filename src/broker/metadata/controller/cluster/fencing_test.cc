#include "broker/metadata/controller/cluster/fencing.h"

#include <gtest/gtest.h>

#include <functional>

#include "broker/metadata/controller/cluster/decision_testing.h"

namespace cordwood::broker::metadata::cluster::fencing_test {
namespace {

using protocol::BrokerRegistrationRequest;
using protocol::ErrorCode;
using Restart = PaperCluster::Restart;

const std::map<std::string, std::string> kMinIsr2{{"min.insync.replicas", "2"}};

TEST(BrokerRegistrations, AreRejectedAsKafkaRejectsThem) {
  const std::vector<std::pair<ErrorCode, std::function<void(BrokerRegistrationRequest&)>>> cases = {
      {ErrorCode::INCONSISTENT_CLUSTER_ID, [](auto& request) { request.cluster_id = "other"; }},
      {ErrorCode::DUPLICATE_BROKER_REGISTRATION, [](auto& request) { request.broker_id = 1; }},
      {ErrorCode::BROKER_ID_NOT_REGISTERED, [](auto& request) { request.is_migrating_zk_broker = true; }},
      {ErrorCode::INVALID_REGISTRATION, [](auto& request) { request.broker_id = -1; }},
      {ErrorCode::INVALID_REGISTRATION, [](auto& request) { request.log_dirs.clear(); }},
      {ErrorCode::INVALID_REGISTRATION, [](auto& request) { request.log_dirs.push_back(kLostDirectory); }},
      {ErrorCode::INVALID_REGISTRATION, [](auto& request) { request.log_dirs.push_back(PaperCluster::directory(5)); }},
      {ErrorCode::INVALID_REGISTRATION, [](auto& request) { request.log_dirs.push_back(PaperCluster::directory(1)); }},
      {ErrorCode::INVALID_REGISTRATION, [](auto& request) { request.listeners.push_back({"A", "host", 1, 7}); }},
      {ErrorCode::INVALID_REGISTRATION, [](auto& request) { request.features.clear(); }},
      {ErrorCode::UNSUPPORTED_VERSION, [](auto& request) { request.features = {{"metadata.version", 7, 33}}; }},
      {ErrorCode::UNSUPPORTED_VERSION, [](auto& request) { request.features.push_back({"future.version", 1, 2}); }},
  };
  PaperCluster cluster;
  for (std::size_t i = 0; i < cases.size(); ++i) {
    BrokerRegistrationRequest request = cluster.registration(5);
    cases[i].second(request);
    EXPECT_EQ(cluster.submit(request).error_code, cases[i].first) << "case " << i;
    EXPECT_TRUE(cluster.last.records.empty()) << "case " << i;
    EXPECT_EQ(cluster.last.warnings.size(), 1U) << "case " << i;
  }
  EXPECT_EQ(cluster.submit(cluster.registration(5)).error_code, ErrorCode::NONE);
}

TEST(BrokerRegistrations, ARepeatedRequestKeepsEpochAndLeaderships) {
  PaperCluster cluster;
  const BrokerRegistrationRequest request = cluster.registration(5);
  const Offset offset = cluster.image.next_offset;
  EXPECT_EQ(cluster.submit(request).broker_epoch, offset.value);
  cluster.heartbeat(5);
  cluster.create({5, 1});
  EXPECT_EQ(cluster.submit(request).broker_epoch, offset.value);
  EXPECT_FALSE(cluster.broker(5).fenced);
  EXPECT_EQ(cluster.summary(), "leader 5 isr [5, 1]");
}

TEST(BrokerRegistrations, AnIdIsFreeOnceItsSessionHasExpired) {
  PaperCluster cluster;
  cluster.create({1, 2});
  cluster.now += to_ns(DurationMs{8'999});
  EXPECT_EQ(cluster.submit(cluster.registration(1)).error_code, ErrorCode::DUPLICATE_BROKER_REGISTRATION);
  for (int id : {2, 3}) cluster.heartbeat(id);
  cluster.now += to_ns(DurationMs{1});
  EXPECT_EQ(cluster.sessions.expired(cluster.image, cluster.now), (std::vector{NodeId{1}, NodeId{4}}));
  const auto old_heartbeat = cluster.heartbeat_request(1);
  EXPECT_EQ(cluster.submit(cluster.registration(1)).error_code, ErrorCode::NONE);
  EXPECT_EQ(cluster.summary(), "leader 2 isr [2]");
  EXPECT_EQ(cluster.submit(old_heartbeat).error_code, ErrorCode::STALE_BROKER_EPOCH);
}

TEST(BrokerRegistrations, UnregisteringMovesLeaderships) {
  PaperCluster cluster;
  cluster.create({1, 2});
  EXPECT_EQ(cluster.commit(decide_unregistration(cluster.config, cluster.image, {1})).error_code, ErrorCode::NONE);
  EXPECT_EQ(cluster.summary(), "leader 2 isr [2]");
  EXPECT_EQ(cluster.commit(decide_unregistration(cluster.config, cluster.image, {1})).error_message,
            "Broker ID 1 is not currently registered");
}

TEST(BrokerHeartbeats, UnfenceOnlyABrokerThatHasCaughtUpAndAsksForIt) {
  PaperCluster cluster;
  const std::int64_t epoch = cluster.submit(cluster.registration(5)).broker_epoch;
  auto request = cluster.heartbeat_request(5);
  request.current_metadata_offset = epoch - 1;
  EXPECT_EQ(cluster.submit(request), (protocol::BrokerHeartbeatResponse{.is_caught_up = false, .is_fenced = true}));
  request.current_metadata_offset = epoch;
  request.want_fence = true;
  EXPECT_EQ(cluster.submit(request), (protocol::BrokerHeartbeatResponse{.is_caught_up = true, .is_fenced = true}));
  request.want_fence = false;
  EXPECT_FALSE(cluster.submit(request).is_fenced);
  cluster.submit(request);
  EXPECT_TRUE(cluster.last.records.empty());
}

TEST(BrokerHeartbeats, AControlledShutdownWaitsUntilEveryActiveBrokerKnowsTheHandover) {
  PaperCluster cluster;
  cluster.create({1, 2});
  const auto may_stop = [&] {
    auto request = cluster.heartbeat_request(1);
    request.want_shut_down = true;
    return cluster.submit(request).should_shut_down;
  };
  const auto late_heartbeat = cluster.heartbeat_request(1);
  EXPECT_FALSE(may_stop());
  EXPECT_EQ(cluster.summary(), "leader 2 isr [2]");
  EXPECT_EQ(cluster.alter_isr({1, 2}), ErrorCode::INELIGIBLE_REPLICA);
  for (int id : {2, 3}) cluster.heartbeat(id);
  EXPECT_FALSE(may_stop());
  cluster.heartbeat(4);
  EXPECT_TRUE(may_stop());
  EXPECT_TRUE(may_stop());  // the response may have been lost
  EXPECT_TRUE(cluster.submit(late_heartbeat).is_fenced);
  EXPECT_EQ(cluster.submit(cluster.registration(1)).error_code, ErrorCode::NONE);
}

TEST(BrokerHeartbeats, AFailedDirectoryLosesOnlyItsOwnReplicas) {
  PaperCluster cluster;
  BrokerRegistrationRequest registration = cluster.registration(5);
  registration.log_dirs = {PaperCluster::directory(5, 1), PaperCluster::directory(5, 2), PaperCluster::directory(5, 3)};
  cluster.submit(registration);
  cluster.heartbeat(5);
  cluster.create({5, 1});
  EXPECT_EQ(cluster.state().directories, (std::vector{kUnassignedDirectory, PaperCluster::directory(1)}));
  EXPECT_EQ(cluster.assign(5, PaperCluster::directory(5, 2)), ErrorCode::NONE);
  EXPECT_EQ(cluster.assign(2, PaperCluster::directory(2)), ErrorCode::NOT_LEADER_OR_FOLLOWER);
  auto request = cluster.heartbeat_request(5);
  request.offline_log_dirs = {PaperCluster::directory(5, 1)};
  cluster.submit(request);
  EXPECT_EQ(cluster.summary(), "leader 5 isr [5, 1]");
  request.offline_log_dirs.push_back(PaperCluster::directory(5, 2));
  cluster.submit(request);
  EXPECT_EQ(cluster.summary(), "leader 1 isr [1]");
  EXPECT_EQ(cluster.broker(5).log_dirs, std::vector{PaperCluster::directory(5, 3)});
  cluster.submit(request);
  EXPECT_TRUE(cluster.last.records.empty());
}

TEST(Failover, OnlyAChangeOfLeaderRaisesTheLeaderEpoch) {
  PaperCluster cluster;
  cluster.create({1, 2, 3});
  cluster.fence(2);
  EXPECT_EQ(std::pair(cluster.state().leader_epoch, cluster.state().partition_epoch), std::pair(0, 1));
  cluster.fence(1);
  EXPECT_EQ(std::pair(cluster.state().leader_epoch, cluster.state().partition_epoch), std::pair(1, 2));
}

TEST(Failover, EligibleReplicasLeadUnlessTheyStoppedUncleanly) {
  struct Case {
    std::vector<std::pair<int, Restart>> restarts;
    const char* expected;
  };
  const std::vector<Case> cases = {
      {{}, "leader -1 isr [] elr [2, 3] last [3]"},
      {{{1, Restart::clean}}, "leader -1 isr [] elr [2, 3] last [3]"},
      {{{2, Restart::clean}}, "leader 2 isr [2] elr [3]"},
      {{{2, Restart::unclean}}, "leader -1 isr [] elr [3] last [3]"},
      {{{3, Restart::unclean}}, "leader -1 isr [] elr [2] last [3]"},
      {{{3, Restart::unclean}, {2, Restart::clean}}, "leader 2 isr [2]"},
      {{{3, Restart::unclean}, {2, Restart::unclean}}, "leader 3 isr [3] recovering"},
      {{{3, Restart::wiped}, {2, Restart::unclean}}, "leader 3 isr [3] recovering"},
      {{{2, Restart::unclean}, {3, Restart::wiped}}, "leader -1 isr [] last [3]"},
  };
  for (const Case& each : cases) {
    PaperCluster cluster;
    cluster.create({1, 2, 3}, kMinIsr2);
    for (int id : {1, 2, 3}) cluster.fence(id);
    for (const auto& [id, how] : each.restarts) cluster.restart(id, how);
    EXPECT_EQ(cluster.summary(), each.expected);
  }
}

TEST(Failover, WithoutEligibleReplicasTheLastMemberStaysInTheIsr) {
  PaperCluster cluster;
  cluster.image.features.erase(std::string(kElrVersion));
  cluster.create({1, 2}, kMinIsr2);
  for (int id : {1, 2}) cluster.fence(id);
  cluster.restart(1, Restart::clean);
  EXPECT_EQ(cluster.summary(), "leader -1 isr [2]");
  cluster.restart(2, Restart::unclean);
  EXPECT_EQ(cluster.summary(), "leader 2 isr [2]");
}

TEST(Failover, AnUncleanElectionNeedsTheSettingAndIsLogged) {
  PaperCluster cluster;
  cluster.create({1, 2}, {{"unclean.leader.election.enable", "true"}});
  cluster.alter_isr({1});
  cluster.fence(1);
  EXPECT_EQ(cluster.summary(), "leader 2 isr [2] recovering");
  EXPECT_EQ(cluster.last.warnings.size(), 1U);
}

TEST(Failover, NoEligibleReplicaWaitsForAnotherAfterTheLastLeaderWasWiped) {
  PaperCluster cluster;
  cluster.create({1, 2, 3}, {{"min.insync.replicas", "3"}});
  for (int id : {1, 2, 3}) cluster.fence(id);
  cluster.restart(3, Restart::wiped);
  cluster.restart(2, Restart::clean);
  EXPECT_EQ(cluster.summary(), "leader 2 isr [2] elr [1]");
}

TEST(ClusterRestart, EachPartitionWaitsForItsLeaderOrElseAnInSyncReplica) {
  const std::vector<std::pair<Restart, const char*>> cases = {{Restart::clean, "leader 2 isr [2]"},
                                                              {Restart::unclean, "leader 2 isr [2] recovering"},
                                                              {Restart::wiped, "leader 3 isr [3] recovering"}};
  for (const auto& [how, expected] : cases) {
    PaperCluster cluster;
    cluster.create({1, 2, 3}, kMinIsr2);
    cluster.fence(1);
    cluster.commit(decide_cluster_restart(cluster.config, cluster.image));
    for (const auto& [id, broker] : cluster.image.brokers) EXPECT_TRUE(broker.fenced);
    cluster.restart(1, Restart::clean);
    cluster.restart(3, Restart::unclean);
    EXPECT_FALSE(cluster.state().leader);
    cluster.restart(2, how);
    EXPECT_EQ(cluster.summary(), expected);
  }
}

}  // namespace
}  // namespace cordwood::broker::metadata::cluster::fencing_test
