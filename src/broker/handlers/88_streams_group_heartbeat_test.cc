#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "broker/groups/streams/streams_group_testing.h"
#include "protocol/messages/streams_group_topology_description_update.h"

namespace cordwood::broker::streams_group_heartbeat_test {
namespace {

using groups::streams::HeartbeatRequest;
using groups::streams::HeartbeatResponse;
using groups::streams::parse_tasks;
using groups::streams::statuses_of;
using groups::streams::StreamsTestBroker;
using groups::streams::tasks_of;
using protocol::ErrorCode;
using Settings = StreamsTestBroker::Settings;

const groups::streams::Tasks kAllTasks = parse_tasks("a0_0 a0_1 a0_2 a0_3");

// The changelog topic exists, so the first member gets all tasks at epoch 2.
struct ReadyBroker : StreamsTestBroker {
  explicit ReadyBroker(const Settings& settings = {}) : StreamsTestBroker(settings) { create_topic("store", 4); }

  ErrorCode commit(const std::string& member_id, std::int32_t epoch, std::int32_t partition, std::int16_t version = 9) {
    protocol::OffsetCommitRequest request{
        .group_id = "g", .generation_id_or_member_epoch = epoch, .member_id = member_id};
    request.topics.emplace_back().name = "t";
    request.topics[0].partitions.emplace_back().partition_index = partition;
    return call<protocol::OffsetCommitResponse>(request, version)->topics.at(0).partitions.at(0).error_code;
  }
};

HeartbeatRequest as_static(HeartbeatRequest request) {
  request.instance_id = "i";
  return request;
}

TEST(StreamsGroupHeartbeatTest, CreatesInternalTopicsAndThenAssignsTasks) {
  StreamsTestBroker broker;
  const HeartbeatResponse joined = broker.join_streams("a");
  EXPECT_EQ(statuses_of(joined), "3: Internal topics are missing: store");
  EXPECT_EQ(tasks_of(joined), parse_tasks(""));
  EXPECT_EQ(broker.describe_streams().group_state, "NotReady");

  broker.wait_for_controller();
  EXPECT_EQ(broker->image()->topics.at("store")->partitions.size(), 4u);
  EXPECT_EQ(broker->image()->config({metadata::ResourceType::topic, "store"}).at("cleanup.policy"), "compact");
  const HeartbeatResponse assigned = broker.heartbeat("a", 2);
  EXPECT_EQ(statuses_of(assigned), "");
  EXPECT_EQ(assigned.member_epoch, 3);
  EXPECT_EQ(tasks_of(assigned), kAllTasks);
  EXPECT_EQ(tasks_of(broker.heartbeat("a", 3, kAllTasks)), std::nullopt);

  const auto described = broker.describe_streams();
  EXPECT_EQ(described.group_state, "Stable");
  EXPECT_EQ(described.assignor_name, "sticky");
  EXPECT_EQ(described.topology_description_status, 1);
  EXPECT_EQ(described.topology->subtopologies->at(0).state_changelog_topics.at(0).partitions, 4);
  EXPECT_EQ(described.members.at(0).assignment, described.members.at(0).target_assignment);

  broker.delete_topic("t");
  const HeartbeatResponse revoking = broker.heartbeat("a", 3);
  EXPECT_EQ(statuses_of(revoking), "1: Source topics t are missing.");
  EXPECT_EQ(tasks_of(revoking), parse_tasks(""));
}

TEST(StreamsGroupHeartbeatTest, ReportsAFailedCreationUntilItTriesAgain) {
  StreamsTestBroker broker;
  broker.create_topic("st.re");
  HeartbeatRequest request = StreamsTestBroker::join_request("a");
  request.topology->subtopologies[0].state_changelog_topics[0].name = "st_re";
  broker.heartbeat(request);
  broker.delete_topic("st.re");
  EXPECT_EQ(
      statuses_of(broker.heartbeat("a", 2)),
      "3: Internal topics are missing: st_re; Creation failed: st_re (Topic 'st_re' collides with existing topic: "
      "st.re).");
  broker.wait_for_controller();
  EXPECT_FALSE(broker->image()->topics.contains("st_re"));

  broker.elapse({10'000});
  broker.heartbeat("a", 2);
  broker.wait_for_controller();
  EXPECT_EQ(tasks_of(broker.heartbeat("a", 2)), kAllTasks);
}

TEST(StreamsGroupHeartbeatTest, RejectsInvalidRequestsWithoutChangingTheGroup) {
  struct Case {
    std::function<void(HeartbeatRequest&)> change;
    ErrorCode error;
    std::optional<std::string> message;
  };
  const auto sources = [](const std::vector<std::string>& topics) {
    return [topics](HeartbeatRequest& request) { request.topology->subtopologies[0].source_topics = topics; };
  };
  const auto stays = [](const std::string& id, std::int32_t epoch, const std::string& owned) {
    return [=](HeartbeatRequest& request) {
      request = StreamsTestBroker::heartbeat_request(id, epoch, parse_tasks(owned));
    };
  };
  using enum ErrorCode;
  const std::vector<Case> cases{
      {[](auto& request) { request.member_id = " "; }, INVALID_REQUEST, "MemberId can't be empty."},
      {[](auto& request) { request.topology.reset(); }, INVALID_REQUEST,
       "Topology must be non-null when (re-)joining."},
      {[](auto& request) { request.member_epoch = 2; }, INVALID_REQUEST,
       "Topology can only be provided when (re-)joining."},
      {[](auto& request) { request.topology->epoch = 1; }, INVALID_REQUEST, "Topology updates are not supported yet."},
      {[](auto& request) { request.topology->epoch = -1; }, UNKNOWN_SERVER_ERROR, std::nullopt},
      {[](auto& request) { request.task_offsets.emplace(2); }, INVALID_REQUEST,
       "Task offsets contain a duplicate entry for subtopology  and partition 0."},
      {[](auto& request) { request.client_tags.emplace(2); }, UNKNOWN_SERVER_ERROR, std::nullopt},
      {sources({"a b", ".."}), STREAMS_INVALID_TOPOLOGY, "Topic names a b,.. are not valid topic names."},
      {sources({"__consumer_offsets"}), STREAMS_INVALID_TOPOLOGY,
       "Use of Kafka internal topics __consumer_offsets in a Kafka Streams topology is prohibited."},
      {stays("b", 2, ""), UNKNOWN_MEMBER_ID, "Member b is not a member of group g."},
      {stays("a", 2, "s9_0"), INVALID_REQUEST, "Subtopology 9 does not exist in the topology."},
      {stays("a", 2, "a0_4"), INVALID_REQUEST,
       "Task 4 for subtopology 0 is invalid. Number of tasks for this subtopology: 4"},
      {stays("a", 3, ""), FENCED_MEMBER_EPOCH,
       "The streams group member has a greater member epoch (3) than the one known by the group coordinator (2). The "
       "member must abandon all its partitions and rejoin."},
  };
  ReadyBroker broker;
  broker.join_streams("a");
  const auto before = broker.streams_group();
  for (const Case& row : cases) {
    HeartbeatRequest request = StreamsTestBroker::join_request("b");
    row.change(request);
    const HeartbeatResponse response = broker.heartbeat(request);
    EXPECT_EQ(response.error_code, row.error) << row.message.value_or("");
    EXPECT_EQ(response.error_message, row.message);
    EXPECT_TRUE(broker.streams_group() == before);
  }
}

TEST(StreamsGroupHeartbeatTest, AWriteThatIsTooLargeIsUndone) {
  ReadyBroker broker;
  broker.join_streams("a");
  const auto before = broker.streams_group();
  HeartbeatRequest request = StreamsTestBroker::join_request("b");
  request.client_tags.emplace();
  for (int i = 0; i < 40; ++i) request.client_tags->push_back({std::to_string(i), std::string(30'000, 'x')});
  EXPECT_EQ(broker.heartbeat(request).error_code, ErrorCode::UNKNOWN_SERVER_ERROR);
  EXPECT_TRUE(broker.streams_group() == before);
  EXPECT_EQ(broker.heartbeat("a", 2).member_epoch, 2);
}

TEST(StreamsGroupHeartbeatTest, DelaysAssignments) {
  ReadyBroker broker(
      Settings{{"group.streams.initial.rebalance.delay.ms", "3000"}, {"group.streams.assignment.interval.ms", "1000"}});
  EXPECT_EQ(broker.join_streams("a").member_epoch, 1);
  EXPECT_EQ(statuses_of(broker.join_streams("b")),
            "5: Assignment delayed due to the configured initial rebalance delay.");
  broker.elapse({3'000});
  EXPECT_EQ(broker.describe_streams().group_state, "Reconciling");
  EXPECT_EQ(tasks_of(broker.heartbeat("a", 1))->active.ids().size(), 2u);
  EXPECT_EQ(statuses_of(broker.join_streams("c")), "5: Assignment delayed due to the configured assignment interval.");
  broker.elapse({1'000});
  EXPECT_EQ(broker.heartbeat("c", 3).member_epoch, 4);
}

TEST(StreamsGroupHeartbeatTest, RemovesMembersThatTimeOut) {
  ReadyBroker broker;
  broker.join_streams("slow");
  broker.join_streams("silent");
  broker.heartbeat("slow", 2);
  broker.restart();
  broker.elapse({29'999});
  EXPECT_EQ(broker.heartbeat("slow", 2).error_code, ErrorCode::NONE);
  broker.elapse({1});
  EXPECT_EQ(broker.heartbeat("slow", 2).error_code, ErrorCode::UNKNOWN_MEMBER_ID) << "it never revoked";
  EXPECT_EQ(broker.streams_group().members().size(), 1u);
  broker.elapse({15'000});
  EXPECT_EQ(broker.describe_streams().group_state, "Empty");
}

TEST(StreamsGroupHeartbeatTest, AStaticMemberReturnsToItsTasks) {
  ReadyBroker broker;
  broker.heartbeat(as_static(StreamsTestBroker::join_request("a")));
  HeartbeatRequest successor = as_static(StreamsTestBroker::join_request("a"));
  successor.member_id = "b";
  EXPECT_EQ(broker.heartbeat(successor).error_code, ErrorCode::UNRELEASED_INSTANCE_ID);
  broker.heartbeat(as_static(StreamsTestBroker::heartbeat_request("a", -2)));
  const HeartbeatResponse returned = broker.heartbeat(successor);
  EXPECT_EQ(returned.member_epoch, 2);
  EXPECT_EQ(tasks_of(returned), kAllTasks);
  EXPECT_EQ(broker.heartbeat(as_static(StreamsTestBroker::heartbeat_request("a", 2))).error_code,
            ErrorCode::FENCED_INSTANCE_ID);
}

TEST(StreamsGroupHeartbeatTest, ReportsStaleTopologiesShutdownsAndMissingTags) {
  ReadyBroker broker(Settings{{"group.streams.rack.aware.assignment.tags", "zone"}});
  HeartbeatRequest newer = StreamsTestBroker::join_request("a");
  newer.topology->epoch = 1;
  EXPECT_TRUE(statuses_of(broker.heartbeat(newer)).starts_with("6: Missing required client tags"));
  EXPECT_EQ(statuses_of(broker.heartbeat(StreamsTestBroker::join_request("b"), 0)),
            "0: The member's topology epoch 0 is behind the group's topology epoch 1.");

  HeartbeatRequest shutdown = StreamsTestBroker::heartbeat_request("b", -1);
  shutdown.shutdown_application = true;
  broker.heartbeat(shutdown);
  EXPECT_TRUE(statuses_of(broker.heartbeat(newer, 0)).starts_with("4: Streams group member b encountered"));
  broker.heartbeat("a", -1);
  EXPECT_EQ(statuses_of(broker.heartbeat(newer, 0)), "") << "an empty group forgets the request";
}

TEST(StreamsGroupHeartbeatTest, SendsEndpointsWhenTheyHaveChanged) {
  ReadyBroker broker;
  HeartbeatRequest request = StreamsTestBroker::join_request("a");
  request.user_endpoint = HeartbeatRequest::Endpoint{"host", 80};
  const auto endpoints = broker.heartbeat(request).partitions_by_user_endpoint.value();
  EXPECT_EQ(endpoints,
            (std::vector<HeartbeatResponse::EndpointToPartitions>{{{"host", 80}, {{"t", {0, 1, 2, 3}}}, {}}}));
  EXPECT_FALSE(broker.heartbeat("a", 2).partitions_by_user_endpoint);

  broker.delete_topic("t");
  const HeartbeatResponse without_source = broker.heartbeat("a", 2);
  EXPECT_EQ(without_source.endpoint_information_epoch, 1);
  EXPECT_TRUE(without_source.partitions_by_user_endpoint.value().at(0).active_partitions.empty());
}

TEST(StreamsGroupHeartbeatTest, TakesOverOnlyAnEmptyClassicGroupAndGuardsItsOffsets) {
  ReadyBroker broker;
  EXPECT_EQ(broker.commit("", -1, 0), ErrorCode::NONE);
  EXPECT_EQ(broker.describe_streams().error_message, "Group g is not a streams group.");
  EXPECT_EQ(broker.join_streams("a").member_epoch, 2);
  broker.join_streams("b");
  const auto kept = tasks_of(broker.heartbeat("a", 2));
  EXPECT_EQ(kept, parse_tasks("a0_0 a0_1"));
  EXPECT_EQ(broker.heartbeat("a", 2, kept).member_epoch, 3);
  EXPECT_EQ(broker.commit("a", 2, 0), ErrorCode::NONE) << "it has held the task since that epoch";
  EXPECT_EQ(broker.commit("a", 2, 3), ErrorCode::STALE_MEMBER_EPOCH);
  EXPECT_EQ(broker.commit("a", 4, 0), ErrorCode::STALE_MEMBER_EPOCH);
  EXPECT_EQ(broker.commit("a", 3, 0, 8), ErrorCode::UNSUPPORTED_VERSION);
  EXPECT_EQ(broker.commit("", -1, 0), ErrorCode::UNKNOWN_MEMBER_ID);

  ReadyBroker other;
  other.GroupTestBroker::join("consumer");
  EXPECT_EQ(other.join_streams("a").error_message, "Group g is not a streams group.");
}

// Denies the creation of topics, and everything on resources whose name starts with "secret".
class NoCreationAuthorizer final : public Authorizer {
 public:
  Verdict authorize(const Exchange&, Operation operation, Resource, std::string_view name) const override {
    return operation == Operation::create || name.starts_with("secret") ? Verdict::denied : Verdict::allowed;
  }
};

TEST(StreamsGroupHeartbeatTest, Authorizes) {
  StreamsTestBroker broker;
  HeartbeatRequest secret = StreamsTestBroker::join_request("a");
  secret.group_id = "other";
  secret.topology->subtopologies[0].source_topics = {"secret"};
  broker.heartbeat(secret);
  broker.start_options.authorizer = std::make_shared<NoCreationAuthorizer>();
  broker.restart();

  EXPECT_EQ(broker.heartbeat({.group_id = "secret"}).error_code, ErrorCode::GROUP_AUTHORIZATION_FAILED);
  EXPECT_EQ(broker.heartbeat(secret).error_code, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
  EXPECT_EQ(broker.describe_streams("secret").error_code, ErrorCode::GROUP_AUTHORIZATION_FAILED);
  EXPECT_EQ(broker.describe_streams("other").error_code, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
  EXPECT_EQ(statuses_of(broker.join_streams("a")),
            "3: Internal topics are missing: store; Unauthorized to CREATE on topics store.");
  broker.delete_topic("t");
  EXPECT_FALSE(broker->image()->topics.contains("store"));

  const auto upload = [&](const std::string& group_id) {
    const protocol::StreamsGroupTopologyDescriptionUpdateRequest request{.group_id = group_id};
    return broker.call<protocol::StreamsGroupTopologyDescriptionUpdateResponse>(request, 0)->error_code;
  };
  EXPECT_EQ(upload("secret"), ErrorCode::GROUP_AUTHORIZATION_FAILED);
  EXPECT_EQ(upload("g"), ErrorCode::UNSUPPORTED_VERSION);
}

}  // namespace
}  // namespace cordwood::broker::streams_group_heartbeat_test
