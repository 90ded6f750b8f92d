// The requests of share groups on a whole broker, with its own share coordinator.
#include <gtest/gtest.h>

#include <thread>

#include "broker/groups/consumer/consumer_group_testing.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/feature_activation.h"
#include "broker/groups/share/admission.h"
#include "broker/groups/share/descriptions.h"
#include "broker/groups/share/offset_changes.h"
#include "broker/groups/share/offset_reader.h"

namespace cordwood::broker::groups::share::requests_test {
namespace {

using protocol::ErrorCode;
using Names = std::vector<std::string>;
using Numbers = std::vector<std::int64_t>;

class ShareRequestsTest : public testing::Test {
 public:
  HeartbeatResponse heartbeat(const HeartbeatRequest& request) {
    return broker.call<HeartbeatResponse>(request, 1).message;
  }
  HeartbeatResponse join(Names topics = {"t"}) { return heartbeat({"g", "a", 0, "rack", std::move(topics)}); }
  // Returns the first response with partitions.
  HeartbeatResponse join_until_assigned(const Names& topics = {"t"}) {
    join(topics);
    broker.advance({1'000});  // the assignment interval
    for (int attempt = 0; attempt < 1'000'000; ++attempt) {
      const HeartbeatResponse response = join(topics);
      if (!response.assignment.value().topic_partitions.empty()) return response;
      std::this_thread::yield();  // the controller's thread creates __share_group_state
    }
    fail_test("the member got no partitions");
  }
  void leave() { EXPECT_EQ(heartbeat({"g", "a", -1}).error_code, ErrorCode::NONE); }

  template <class Response, class Request>
  Response call(const Request& request, std::int16_t version) {
    return broker.call<Response>(request, version).message;
  }
  DescribedGroup describe(const std::string& group_id = "g") {
    return call<protocol::ShareGroupDescribeResponse>(protocol::ShareGroupDescribeRequest{{group_id}, true}, 1)
        .groups.at(0);
  }
  DescribedOffsets offsets(const OffsetsQuery& query = {"g", std::nullopt}) {
    const protocol::DescribeShareGroupOffsetsRequest request{{query, query}};
    const auto response = call<protocol::DescribeShareGroupOffsetsResponse>(request, 1);
    EXPECT_EQ(response.groups.at(0), response.groups.at(1));
    return response.groups.at(0);
  }
  Numbers start_offsets(const OffsetsQuery& query = {"g", std::nullopt}) {
    Numbers starts;
    for (const auto& topic : offsets(query).topics) {
      for (const auto& partition : topic.partitions) starts.push_back(partition.start_offset);
    }
    return starts;
  }
  AlterResponse alter(const AlterRequest& request) { return call<AlterResponse>(request, 0); }
  DeleteResponse remove(const DeleteRequest& request) { return call<DeleteResponse>(request, 0); }
  ErrorCode delete_group() {
    const protocol::DeleteGroupsRequest request{.groups_names = {"g"}};
    return call<protocol::DeleteGroupsResponse>(request, 2).results.at(0).error_code;
  }

  consumer::GroupTestBroker broker;
  const OffsetsQuery first_of_t{"g", {{{"t", {0}}}}};
};

TEST_F(ShareRequestsTest, OnlyAnAcceptedJoinEnablesTheFeature) {
  EXPECT_EQ(describe().error_message, "Group g not found.");
  EXPECT_EQ(start_offsets(first_of_t), Numbers{-1});
  EXPECT_EQ(remove({"g", {{"t"}}}).error_code, ErrorCode::GROUP_ID_NOT_FOUND);
  EXPECT_EQ(heartbeat({"g", "a", 1}).error_message, "Share group g not found.");
  EXPECT_EQ(join({}).error_code, ErrorCode::INVALID_REQUEST);
  EXPECT_FALSE(broker->groups().features().is_enabled(GroupFeature::share));
  EXPECT_EQ(join().member_epoch, 2);
  EXPECT_TRUE(broker->groups().features().is_enabled(GroupFeature::share));
}

TEST_F(ShareRequestsTest, DescribesAGroupBeforeAndAfterARestart) {
  const HeartbeatResponse joined = join_until_assigned();
  EXPECT_EQ(joined.heartbeat_interval_ms, 5'000);
  const DescribedGroup group = describe();
  EXPECT_EQ(group.group_state, "Stable");
  EXPECT_EQ(group.assignor_name, "simple");
  EXPECT_EQ(group.authorized_operations, 3400);
  EXPECT_EQ(group.members.at(0).member_epoch, 3);
  EXPECT_EQ(group.members.at(0).rack_id, "rack");
  EXPECT_EQ(group.members.at(0).assignment.topic_partitions.at(0).partitions.size(), 4u);
  broker.restart();
  EXPECT_EQ(describe(), group);
  EXPECT_EQ(start_offsets(), (Numbers{-1, -1, -1, -1}));
}

TEST_F(ShareRequestsTest, RejectsAnotherTypeOfGroup) {
  broker.join("consumer");
  const std::string message = "Group g is not a share group.";
  EXPECT_EQ(join().error_message, message);
  EXPECT_EQ(describe().error_message, message);
  EXPECT_EQ(alter({"g", {{"t", {{0, 1}}}}}).error_message, message);
  EXPECT_EQ(remove({"g", {{"t"}}}).error_message, message);
}

TEST_F(ShareRequestsTest, AltersOffsetsAndReportsTheLag) {
  broker.produce("t", 0, {"a", "b", "c", "d", "e"});
  const AlterResponse altered = alter({"g", {{"t", {{0, 2}, {4, 0}, {-1, 0}}}, {"missing", {{0, 0}}}}});
  ASSERT_EQ(altered.responses.size(), 2u);
  EXPECT_EQ(altered.responses[0].partitions.at(0).error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  EXPECT_EQ(altered.responses[1].partitions.at(0).error_code, ErrorCode::NONE);
  EXPECT_EQ(altered.responses[1].partitions.at(1).error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  EXPECT_EQ(altered.responses[1].partitions.at(2).error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  EXPECT_EQ(describe().group_state, "Empty");
  EXPECT_EQ(offsets().topics.at(0).partitions.at(0).lag, 3);

  join();
  EXPECT_EQ(alter({"g", {{"t", {{0, 0}}}}}).error_code, ErrorCode::NON_EMPTY_GROUP);
  EXPECT_EQ(start_offsets({"g", {{{"missing", {0}}, {"t", {0, 9}}}}}), (Numbers{2, -1, -1}));
}

TEST_F(ShareRequestsTest, DeletesTheOffsetsOfATopic) {
  broker.create_topic("unused");
  alter({"g", {{"t", {{0, 2}}}}});
  const DeleteResponse deleted = remove({"g", {{"unused"}, {"t"}, {"missing"}}});
  ASSERT_EQ(deleted.responses.size(), 3u);
  EXPECT_EQ(deleted.responses[0].topic_id, broker.topic_id("t"));
  EXPECT_EQ(deleted.responses[0].error_code, ErrorCode::NONE);
  EXPECT_EQ(deleted.responses[1].error_message, "There is no offset information to delete.");
  EXPECT_EQ(deleted.responses[2].error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  EXPECT_TRUE(offsets().topics.empty());
  EXPECT_EQ(start_offsets(first_of_t), Numbers{-1});
}

TEST_F(ShareRequestsTest, DeletingTheGroupDeletesItsState) {
  join_until_assigned();
  EXPECT_EQ(delete_group(), ErrorCode::NON_EMPTY_GROUP);
  EXPECT_EQ(remove({"g", {{"t"}}}).error_code, ErrorCode::NON_EMPTY_GROUP);
  leave();
  alter({"g", {{"t", {{0, 2}}}}});
  EXPECT_EQ(start_offsets(first_of_t), Numbers{2});
  EXPECT_EQ(delete_group(), ErrorCode::NONE);
  broker.restart();
  EXPECT_EQ(describe().error_code, ErrorCode::GROUP_ID_NOT_FOUND);
  EXPECT_EQ(start_offsets(first_of_t), Numbers{-1});
}

TEST_F(ShareRequestsTest, Authorizes) {
  broker.create_topic("secret");
  join_until_assigned({"t", "secret"});
  broker.start_options.authorizer = std::make_shared<consumer::SecretsAuthorizer>();
  broker.restart();
  const ErrorCode group_denied = ErrorCode::GROUP_AUTHORIZATION_FAILED;
  EXPECT_EQ(heartbeat({"secret", "a", 1}).error_code, group_denied);
  EXPECT_EQ(describe("secret").error_code, group_denied);
  EXPECT_EQ(offsets({"secret", std::nullopt}).error_code, group_denied);
  EXPECT_EQ(alter({"secret", {}}).error_code, group_denied);
  EXPECT_EQ(remove({"secret", {}}).error_code, group_denied);

  const ErrorCode topic_denied = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
  EXPECT_EQ(join({"secret"}).error_code, topic_denied);
  EXPECT_EQ(describe().error_code, topic_denied);
  leave();
  EXPECT_EQ(offsets().topics.size(), 1u);
  EXPECT_EQ(offsets({"g", {{{"secret", {0}}}}}).topics.at(0).partitions.at(0).error_code, topic_denied);
  EXPECT_EQ(alter({"g", {{"secret", {{0, 1}}}}}).responses.at(0).partitions.at(0).error_code, topic_denied);
  EXPECT_EQ(remove({"g", {{"secret"}}}).responses.at(0).error_code, topic_denied);
}

}  // namespace
}  // namespace cordwood::broker::groups::share::requests_test
