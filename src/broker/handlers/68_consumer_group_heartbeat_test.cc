#include <gtest/gtest.h>

#include "broker/broker_testing.h"
#include "protocol/messages/consumer_group_heartbeat.h"

namespace cordwood::broker::consumer_group_heartbeat_test {
namespace {

TEST(ConsumerGroupHeartbeatTest, SaysThatThereAreNoSuchGroups) {
  TestBroker broker;
  protocol::ConsumerGroupHeartbeatRequest request;
  request.group_id = "g";
  request.member_id = "m";
  for (std::int16_t version : {0, 1}) {
    auto answer = broker.call<protocol::ConsumerGroupHeartbeatResponse>(request, version);
    EXPECT_EQ(answer->error_code, protocol::ErrorCode::UNSUPPORTED_VERSION);
  }
}

}  // namespace
}  // namespace cordwood::broker::consumer_group_heartbeat_test
