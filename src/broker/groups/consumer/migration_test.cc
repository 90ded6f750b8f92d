// Classic members in consumer groups, and conversion between the two types of group, through a whole broker.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/groups/consumer/consumer_group_testing.h"

namespace cordwood::broker::groups::consumer::migration_test {
namespace {

using protocol::ErrorCode;
using protocol::JoinGroupResponse;
using Partitions = std::vector<TopicPartition>;

Partitions all_partitions() {
  return {{"t", {0}}, {"t", {1}}, {"t", {2}}, {"t", {3}}};
}

Config with_policy(MigrationPolicy policy) {
  Config config = GroupTestBroker::config();
  config.group_consumer_migration_policy = policy;
  return config;
}

JoinGroupResponse classic_join(GroupTestBroker& broker, const std::string& member_id = "",
                               const Partitions& owned = {}) {
  auto waiting = broker.send<JoinGroupResponse>(GroupTestBroker::classic_join_request(member_id, owned), 3);
  broker.elapse({0});
  return waiting.get().message;
}

JoinGroupResponse start_classic_group(
    GroupTestBroker& broker, const ByteVector& assignment = protocol::consumer::write_assignment(all_partitions())) {
  JoinGroupResponse joined = classic_join(broker);
  EXPECT_EQ(broker.classic_sync(joined, {{joined.member_id, assignment}}).error_code, ErrorCode::NONE);
  return joined;
}

Partitions synced_partitions(GroupTestBroker& broker, const JoinGroupResponse& joined) {
  const protocol::SyncGroupResponse synced = broker.classic_sync(joined);
  EXPECT_EQ(synced.error_code, ErrorCode::NONE);
  return protocol::consumer::read_assigned_partitions(synced.assignment).value();
}

protocol::ListGroupsResponse::Group listed(GroupTestBroker& broker) {
  const auto groups = broker.call<protocol::ListGroupsResponse>(protocol::ListGroupsRequest{}, 5)->groups;
  EXPECT_EQ(groups.size(), 1u);
  return groups.at(0);
}

TEST(ConsumerMigrationTest, UpgradesAndDowngradesWithMembers) {
  GroupTestBroker broker;
  JoinGroupResponse classic = start_classic_group(broker);

  const HeartbeatResponse joined = broker.join("new");
  EXPECT_EQ(joined.member_epoch, 2);
  EXPECT_TRUE(broker.assigned(joined).empty()) << "the classic member still holds everything";
  EXPECT_EQ(listed(broker).group_type, "consumer");

  broker.restart();
  EXPECT_EQ(broker.classic_heartbeat(classic), ErrorCode::REBALANCE_IN_PROGRESS);
  classic = classic_join(broker, classic.member_id, all_partitions());
  EXPECT_EQ(classic.generation_id, 1) << "it keeps its epoch until it has revoked";
  EXPECT_EQ(classic.leader, "");
  const Partitions kept = synced_partitions(broker, classic);
  EXPECT_EQ(kept.size(), 2u);
  classic = classic_join(broker, classic.member_id, kept);
  EXPECT_EQ(classic.generation_id, 2);
  EXPECT_EQ(synced_partitions(broker, classic), kept);
  EXPECT_EQ(broker.classic_heartbeat(classic), ErrorCode::NONE);
  EXPECT_EQ(broker.assigned(broker.heartbeat("new", 2)).size(), 2u);
  EXPECT_EQ(broker.describe().group_state, "Stable");

  EXPECT_EQ(broker.heartbeat("new", kLeaveEpoch).error_code, ErrorCode::NONE);
  EXPECT_EQ(listed(broker).group_type, "classic");
  EXPECT_EQ(broker.classic_heartbeat(classic), ErrorCode::REBALANCE_IN_PROGRESS);
  classic = classic_join(broker, classic.member_id, kept);
  EXPECT_EQ(classic.generation_id, 3);
  EXPECT_EQ(classic.leader, classic.member_id);
  broker.restart();
  EXPECT_EQ(listed(broker).group_type, "classic");
}

TEST(ConsumerMigrationTest, AFailedUpgradeLeavesTheClassicGroup) {
  ByteVector with_user_data = protocol::consumer::write_assignment(all_partitions());
  store_be<std::int32_t>(with_user_data, with_user_data.size() - 4, 1);
  with_user_data.push_back(std::byte{1});
  const std::tuple<MigrationPolicy, ByteVector, std::string> cases[] = {
      {MigrationPolicy::downgrade, {}, "online upgrade is disabled"},
      {MigrationPolicy::upgrade, {std::byte{0}}, "the embedded consumer protocol is malformed"},
      {MigrationPolicy::upgrade, with_user_data, "an unsupported custom assignor is in use"},
  };
  for (const auto& [policy, assignment, reason] : cases) {
    GroupTestBroker broker(with_policy(policy));
    const JoinGroupResponse classic = start_classic_group(broker, assignment);
    const HeartbeatResponse response = broker.join("new");
    EXPECT_EQ(response.error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    EXPECT_TRUE(response.error_message.value_or("").starts_with(
        "Cannot upgrade classic group g to consumer group because " + reason + "."));
    EXPECT_EQ(broker.classic_heartbeat(classic), ErrorCode::NONE);
  }
}

TEST(ConsumerMigrationTest, AnUpgradeThatCannotBeWrittenIsUndone) {
  GroupTestBroker broker;
  const JoinGroupResponse classic = start_classic_group(broker);
  std::vector<std::string> topics;
  for (int i = 0; i < 40; ++i) topics.push_back(std::to_string(i) + std::string(30'000, 'x'));
  EXPECT_EQ(broker.heartbeat(GroupTestBroker::join_request("new", topics)).error_code, ErrorCode::UNKNOWN_SERVER_ERROR);
  EXPECT_EQ(listed(broker).group_type, "classic");
  EXPECT_EQ(broker.classic_heartbeat(classic), ErrorCode::NONE);
  broker.elapse({40'000});
  EXPECT_EQ(listed(broker).group_state, "Empty") << "the classic member has its session again";
}

TEST(ConsumerMigrationTest, AnEmptyGroupChangesTypeUnderAnyPolicy) {
  GroupTestBroker broker(with_policy(MigrationPolicy::disabled));
  broker.join("m");
  EXPECT_EQ(classic_join(broker).error_code, ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
  broker.heartbeat("m", kLeaveEpoch);
  const JoinGroupResponse classic = start_classic_group(broker);
  EXPECT_EQ(classic.generation_id, 1);
  EXPECT_EQ(broker.heartbeat("m", 2).error_message, "Group g is not a consumer group.");
  broker.call<protocol::LeaveGroupResponse>(
      protocol::LeaveGroupRequest{.group_id = "g", .member_id = classic.member_id}, 2);
  EXPECT_EQ(broker.join("m").member_epoch, 2);
  broker.restart();
  EXPECT_EQ(listed(broker).group_type, "consumer");
}

TEST(ConsumerMigrationTest, ChecksClassicRequests) {
  GroupTestBroker broker;
  broker.join("m");
  protocol::JoinGroupRequest request = GroupTestBroker::classic_join_request("");
  const auto required = broker.call<JoinGroupResponse>(request, 4);
  EXPECT_EQ(required->error_code, ErrorCode::MEMBER_ID_REQUIRED);
  JoinGroupResponse classic = classic_join(broker, required->member_id);
  EXPECT_EQ(classic.error_code, ErrorCode::NONE);

  request.protocols[0].name = "sticky";
  EXPECT_EQ(broker.call<JoinGroupResponse>(request, 3)->error_code, ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
  request.protocols[0] = {"range", {std::byte{0}}};
  EXPECT_EQ(broker.call<JoinGroupResponse>(request, 3)->error_code, ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
  EXPECT_EQ(broker.classic_heartbeat({.generation_id = 2, .member_id = "m"}), ErrorCode::UNKNOWN_MEMBER_ID);
  ++classic.generation_id;
  EXPECT_EQ(broker.classic_heartbeat(classic), ErrorCode::ILLEGAL_GENERATION);
  EXPECT_EQ(broker.classic_sync(classic).error_code, ErrorCode::ILLEGAL_GENERATION);

  broker.elapse({30'000});
  EXPECT_EQ(broker.group().members().size(), 1u) << "the classic member never synced";
}

TEST(ConsumerMigrationTest, AStaticMemberDowngradesWithoutARebalance) {
  GroupTestBroker broker;
  HeartbeatRequest request = GroupTestBroker::join_request("m");
  request.instance_id = "i";
  broker.heartbeat(request);
  protocol::JoinGroupRequest join = GroupTestBroker::classic_join_request("");
  join.group_instance_id = "i";
  const JoinGroupResponse classic = broker.call<JoinGroupResponse>(join, 5).message;
  EXPECT_EQ(classic.generation_id, 2);
  EXPECT_EQ(listed(broker).group_type, "classic");
  EXPECT_EQ(listed(broker).group_state, "Stable");
  EXPECT_EQ(synced_partitions(broker, classic), all_partitions());
}

TEST(ConsumerMigrationTest, AnAdministratorRemovesAStaticMember) {
  GroupTestBroker broker;
  HeartbeatRequest request = GroupTestBroker::join_request("m");
  request.instance_id = "i";
  broker.heartbeat(request);
  const protocol::LeaveGroupRequest leave{.group_id = "g", .members = {{"x", "i"}, {"", "j"}, {"", "i"}}};
  const auto left = broker.call<protocol::LeaveGroupResponse>(leave, 5);
  EXPECT_EQ(left->members.at(0).error_code, ErrorCode::FENCED_INSTANCE_ID);
  EXPECT_EQ(left->members.at(1).error_code, ErrorCode::UNKNOWN_MEMBER_ID);
  EXPECT_EQ(left->members.at(2).error_code, ErrorCode::NONE);
  EXPECT_EQ(broker.describe().group_state, "Empty");
}

}  // namespace
}  // namespace cordwood::broker::groups::consumer::migration_test
