#include "inspector/sources/group_facts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "broker/broker_testing.h"
#include "broker/groups/descriptions.h"

namespace cordwood::inspector::group_facts_test {
namespace {

namespace consumer = broker::groups::consumer;
using testing::ElementsAre;

class GroupFactsTest : public testing::Test {
 protected:
  GroupFactsTest() {
    broker_.create_topic("orders", 2);
    orders_ = broker_.topic_id("orders");
    apply(consumer::GroupEpochChange{consumer::GroupEpoch{.epoch = 5}});
    apply(consumer::AssignmentEpochChange{consumer::AssignmentEpoch{.assignment_epoch = 5}});
  }

  void apply(consumer::Change change) { store_.consumer_groups().apply({"g", std::move(change)}); }

  void add_member(const std::string& id, consumer::CurrentAssignment current, consumer::Assignment target) {
    apply(consumer::SubscriptionChange{id, consumer::blank_subscription()});
    apply(consumer::CurrentChange{id, std::move(current)});
    apply(consumer::TargetChange{id, std::move(target)});
  }

  GroupFacts facts() {
    return group_facts(view_group(store_, "g", broker::groups::WithMembers::yes).value(), *broker_->image(),
                       broker_->config());
  }

  broker::TestBroker broker_;
  Uuid orders_;
  broker::groups::GroupStore store_;
};

TEST_F(GroupFactsTest, ShowsAPartitionOnItsWayToAnotherMember) {
  add_member("giver", {4, 3, consumer::MemberState::unrevoked_partitions, {{orders_, 0}}, {{orders_, 1}}},
             {{orders_, {0}}});
  add_member("taker", {5, 0, consumer::MemberState::unreleased_partitions, {}, {}}, {{orders_, {1}}});
  const GroupFacts group = facts();
  EXPECT_EQ(group.type, api::GroupType::consumer);
  EXPECT_EQ(group.state, "Reconciling");
  EXPECT_EQ(group.assignor, "uniform");
  EXPECT_EQ(group.assignment_epoch, 5);

  const GroupMember& giver = group.members.at(0);
  EXPECT_THAT(giver.assignment,
              ElementsAre(TopicPartition{"orders", PartitionId{0}}, TopicPartition{"orders", PartitionId{1}}));
  EXPECT_EQ(giver.consumer.value().state, api::MemberState::revoking);
  EXPECT_THAT(giver.consumer->target.at(0).partitions, ElementsAre(0));
  EXPECT_THAT(giver.consumer->revoking.at(0).partitions, ElementsAre(1));

  const GroupMember& taker = group.members.at(1);
  EXPECT_TRUE(taker.assignment.empty());
  EXPECT_EQ(taker.consumer.value().state, api::MemberState::waiting);
  EXPECT_FALSE(taker.consumer->reconciled);
  EXPECT_THAT(taker.consumer->target.at(0).partitions, ElementsAre(1));
}

TEST_F(GroupFactsTest, NamesAnUnknownTopicByItsId) {
  SeededRandom random(1);
  const Uuid deleted = Uuid::random(random);
  add_member("static", {consumer::kStaticLeaveEpoch, 5, consumer::MemberState::stable, {{deleted, 0}}, {}}, {});
  const GroupMember member = facts().members.at(0);
  EXPECT_EQ(member.assignment.at(0).topic, deleted.to_string());
  EXPECT_EQ(member.consumer.value().state, api::MemberState::away);
}

}  // namespace
}  // namespace cordwood::inspector::group_facts_test
