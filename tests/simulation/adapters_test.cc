// The released constructors that take the Broker of a cluster member (src/compat/broker/).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <vector>

#include "broker/coordinator/remote/broker_channel.h"
#include "broker/replication/follower/replica_fetchers.h"
#include "broker/replication/leader/isr_manager.h"
#include "broker/share_state/remote_coordinators.h"
#include "broker/transactions/remote/remote_channels.h"
#include "cluster_testing.h"

namespace cordwood::broker::simulation::adapters_test {
namespace {

using protocol::ErrorCode;
using testing::ElementsAre;

TEST(MemberAdapters, ReachOtherBrokers) {
  TestCluster cluster;
  const TopicPartition remote = cluster.create_topic("t", {{2}});
  Broker& broker = cluster.broker(1);
  coordinator::BrokerChannel channel(broker, "test", "Tests");
  transactions::RemoteChannels channels(broker);
  transactions::ClusterMarkerChannel markers(broker, channel.client());
  transactions::RemoteVerifier verifier(broker, channel.client());
  share_state::RemoteCoordinators share_coordinators(broker, channel.client());

  std::vector<ErrorCode> errors;
  const auto note = [&](auto results) { errors.push_back(results.front()); };
  const TxnMarker marker{.producer_id = ProducerId{7}, .producer_epoch = ProducerEpoch{0}, .coordinator_epoch = 0};
  channels.markers().write(marker, {&remote, 1}, note);
  markers.write(marker, {&remote, 1}, note);
  cluster.wait_until([&] { return errors.size() == 2; });
  verifier.verify(NodeId{2}, {"id", ProducerId{7}, ProducerEpoch{0}, {remote}}, note);
  const share_state::Command command{.action = share_state::Action::read_summary,
                                     .key = {"g", cluster.image()->topic("t")->id, PartitionId{0}}};
  share_coordinators.submit(NodeId{2}, command,
                            [&](const share_state::Reply& reply) { errors.push_back(reply.status.error); });
  cluster.wait_until([&] { return errors.size() == 4; });
  // The coordinators' topics do not exist.
  EXPECT_THAT(errors,
              ElementsAre(ErrorCode::NONE, ErrorCode::NONE, ErrorCode::NOT_COORDINATOR, ErrorCode::NOT_COORDINATOR));
  EXPECT_EQ(cluster.log(2, remote).log_end_offset(), Offset{2});

  EXPECT_EQ(IsrManager(broker).counters().shrinks, 0U);
  EXPECT_TRUE(ReplicaFetchers::start(broker).value()->status().partitions.empty());
  channel.stop();
  channels.stop();
}

}  // namespace
}  // namespace cordwood::broker::simulation::adapters_test
