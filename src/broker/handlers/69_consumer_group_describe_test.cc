#include <gtest/gtest.h>

#include <memory>

#include "broker/groups/consumer/consumer_group_testing.h"

namespace cordwood::broker::consumer_group_describe_test {
namespace {

using groups::consumer::DescribedGroup;
using groups::consumer::GroupTestBroker;
using protocol::ErrorCode;

TEST(ConsumerGroupDescribeTest, ShowsCurrentAndTargetAssignments) {
  GroupTestBroker broker;
  broker.join("a");
  broker.call<protocol::JoinGroupResponse>(GroupTestBroker::classic_join_request("b"), 5);
  broker.heartbeat("a", 2);
  const DescribedGroup group = broker.describe();
  EXPECT_EQ(group.group_state, "Reconciling");
  EXPECT_EQ(group.group_epoch, 3);
  EXPECT_EQ(group.assignment_epoch, 3);
  EXPECT_EQ(group.assignor_name, "uniform");
  EXPECT_EQ(group.authorized_operations, INT32_MIN);
  ASSERT_EQ(group.members.size(), 2u);
  const auto& revoking = group.members[0];
  EXPECT_EQ(revoking.member_epoch, 2);
  EXPECT_EQ(revoking.member_type, 1);
  EXPECT_EQ(revoking.client_host, "/127.0.0.1");
  EXPECT_EQ(revoking.subscribed_topic_regex, "");
  EXPECT_EQ(revoking.assignment.topic_partitions.at(0).topic_name, "t");
  EXPECT_EQ(revoking.assignment.topic_partitions.at(0).partitions.size(), 4u) << "it has not confirmed the revocation";
  EXPECT_EQ(revoking.target_assignment.topic_partitions.at(0).partitions.size(), 2u);
  EXPECT_EQ(group.members[1].member_type, 0);
  EXPECT_TRUE(group.members[1].assignment.topic_partitions.empty());
}

TEST(ConsumerGroupDescribeTest, RejectsOtherGroups) {
  GroupTestBroker broker;
  EXPECT_EQ(broker.describe("").error_code, ErrorCode::INVALID_GROUP_ID);
  EXPECT_EQ(broker.describe(),
            (DescribedGroup{
                .error_code = ErrorCode::GROUP_ID_NOT_FOUND, .error_message = "Group g not found.", .group_id = "g"}));
  broker.call<protocol::JoinGroupResponse>(GroupTestBroker::classic_join_request(""), 5);
  EXPECT_EQ(broker.describe().error_message, "Group g is not a consumer group.");
}

TEST(ConsumerGroupDescribeTest, AuthorizesTheGroupAndItsTopics) {
  GroupTestBroker broker;
  broker.create_topic("secret");
  broker.heartbeat(GroupTestBroker::join_request("a", {"t", "secret"}));
  const protocol::ConsumerGroupDescribeRequest request{.group_ids = {"g", "secret"},
                                                       .include_authorized_operations = true};
  EXPECT_EQ(broker.call<protocol::ConsumerGroupDescribeResponse>(request, 0)->groups.at(0).authorized_operations, 3400);

  broker.start_options.authorizer = std::make_shared<groups::consumer::SecretsAuthorizer>();
  broker.restart();
  const auto described = broker.call<protocol::ConsumerGroupDescribeResponse>(request, 0);
  EXPECT_EQ(described->groups.at(0).error_code, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
  EXPECT_TRUE(described->groups.at(0).members.empty());
  EXPECT_EQ(described->groups.at(1).error_code, ErrorCode::GROUP_AUTHORIZATION_FAILED);
}

}  // namespace
}  // namespace cordwood::broker::consumer_group_describe_test
