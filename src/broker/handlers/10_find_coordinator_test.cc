#include <gtest/gtest.h>

#include <memory>
#include <string_view>

#include "broker/authorizer.h"
#include "broker/broker_testing.h"
#include "protocol/messages/find_coordinator.h"

namespace cordwood::broker::find_coordinator_test {
namespace {

using protocol::ErrorCode;
using protocol::FindCoordinatorRequest;
using protocol::FindCoordinatorResponse;

Config with_two_transaction_partitions() {
  Config config = TestBroker::test_config();
  config.transaction_state_log_num_partitions = 2;
  return config;
}

TEST(FindCoordinator, ATransactionalIdCreatesItsTopicWithKafkasSettings) {
  TestBroker broker(with_two_transaction_partitions());
  for (std::int16_t version = 1; version <= 6; ++version) {
    const auto found = broker.call<FindCoordinatorResponse>(
        FindCoordinatorRequest{.key = "x", .key_type = 1, .coordinator_keys = {"x"}}, version);
    EXPECT_EQ(version < 4 ? found->error_code : found->coordinators.at(0).error_code, ErrorCode::NONE);
    EXPECT_EQ(version < 4 ? found->node_id : found->coordinators.at(0).node_id, 1);
  }
  const auto image = broker->image();
  EXPECT_EQ(image->topic("__consumer_offsets"), nullptr);
  EXPECT_EQ(image->topic("__transaction_state")->partitions.size(), 2U);
  EXPECT_EQ(image->config({metadata::ResourceType::topic, "__transaction_state"}),
            (metadata::ConfigValues{{"cleanup.policy", "compact"},
                                    {"compression.type", "uncompressed"},
                                    {"min.insync.replicas", "1"},
                                    {"segment.bytes", "104857600"},
                                    {"unclean.leader.election.enable", "false"}}));
}

TEST(FindCoordinator, AReplicationFactorAboveOneIsReportedWithItsRemedy) {
  Config config = with_two_transaction_partitions();
  config.transaction_state_log_replication_factor = 3;
  TestBroker broker(config);
  const auto found = broker.call<FindCoordinatorResponse>(FindCoordinatorRequest{.key = "x", .key_type = 1}, 3);
  EXPECT_EQ(found->error_code, ErrorCode::COORDINATOR_NOT_AVAILABLE);
  EXPECT_EQ(found->error_message, "The coordinator is not available.");
  EXPECT_TRUE(broker.logger().contains("Set transaction.state.log.replication.factor=1"));
}

TEST(FindCoordinator, ADeniedOrEmptyRequestCreatesNoTopic) {
  struct DenyAll final : Authorizer {
    Verdict authorize(const Exchange&, Operation, Resource, std::string_view) const override { return Verdict::denied; }
  };
  TestBroker broker;
  EXPECT_TRUE(broker.call<FindCoordinatorResponse>(FindCoordinatorRequest{.key_type = 1}, 4)->coordinators.empty());
  broker.start_options.authorizer = std::make_shared<DenyAll>();
  broker.restart();
  EXPECT_EQ(broker.call<FindCoordinatorResponse>(FindCoordinatorRequest{.key = "x", .key_type = 1}, 3)->error_code,
            ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
  EXPECT_EQ(broker.call<FindCoordinatorResponse>(FindCoordinatorRequest{.key = "g"}, 3)->error_code,
            ErrorCode::GROUP_AUTHORIZATION_FAILED);
  EXPECT_TRUE(broker->image()->topics.empty());
}

}  // namespace
}  // namespace cordwood::broker::find_coordinator_test
