// The admin APIs of a cluster member.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <set>
#include <utility>

#include "broker/admin/error_responses.h"
#include "broker/pipeline/forwarding/advertised_apis.h"
#include "broker/role/topic_creator.h"
#include "cluster_testing.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/describe_cluster.h"
#include "protocol/messages/describe_topic_partitions.h"
#include "protocol/messages/metadata.h"

namespace cordwood::broker::simulation::forwarding_test {
namespace {

using namespace protocol;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;

CreateTopicsRequest create_request(const std::string& name, std::int16_t replicas) {
  return {.topics = {{.name = name, .num_partitions = 3, .replication_factor = replicas}}};
}

MetadataRequest metadata_request(const std::string& name) {
  MetadataRequest request;
  request.topics = {{{}, name}};
  return request;
}

TEST(Forwarding, CreatesAndDeletesTopicsInEveryVersion) {
  TestCluster cluster;
  for (std::int16_t version = CreateTopicsRequest::kMinVersion; version <= CreateTopicsRequest::kMaxVersion;
       ++version) {
    const std::string name = fmt::format("t{}", version);
    EXPECT_EQ(cluster.call<CreateTopicsResponse>(1, create_request(name, 3), version)->topics.at(0).error_code,
              ErrorCode::NONE);
    EXPECT_EQ(cluster.image()->topic(name)->partitions.size(), 3);
    EXPECT_EQ(cluster.call<CreateTopicsResponse>(2, create_request(name, 3), version)->topics.at(0).error_code,
              ErrorCode::TOPIC_ALREADY_EXISTS);
    const DeleteTopicsRequest request{.topics = {{name, {}}}, .topic_names = {name}, .timeout_ms = 1'000};
    EXPECT_EQ(cluster.call<DeleteTopicsResponse>(3, request, static_cast<std::int16_t>(version - 1))
                  ->responses.at(0)
                  .error_code,
              ErrorCode::NONE);
    EXPECT_EQ(cluster.image()->topic(name), nullptr);
  }
}

TEST(Forwarding, WaitsForARestartingControllerButNotForever) {
  TestCluster cluster;
  cluster.machine(kControllerId).crash();
  const auto expired = cluster.call<CreateTopicsResponse>(1, create_request("late", 3));
  EXPECT_EQ(expired->topics.at(0).name, "late");
  EXPECT_EQ(expired->topics.at(0).error_code, ErrorCode::REQUEST_TIMED_OUT);
  EXPECT_THAT(expired->topics.at(0).error_message.value_or(""), HasSubstr("no active controller"));

  const auto pending = cluster.send<CreateTopicsResponse>(1, create_request("patient", 3));
  cluster.run_for({3'000});
  cluster.start(kControllerId);
  EXPECT_EQ(pending.get()->topics.at(0).error_code, ErrorCode::NONE);
  EXPECT_EQ(cluster.image()->topic("late"), nullptr);
}

TEST(Forwarding, SplitsAConfigRequestAndKeepsItsOrder) {
  constexpr std::int8_t kTopic = 2;
  constexpr std::int8_t kBroker = 4;
  TestCluster cluster;
  cluster.create_topic("t", {{1, 2, 3}});
  IncrementalAlterConfigsRequest request;
  request.resources = {{kBroker, "2", {{"log.retention.ms", 0, "1000"}}},
                       {kTopic, "t", {{"retention.ms", 0, "2000"}}},
                       {kTopic, "twice", {}},
                       {kTopic, "missing", {{"retention.ms", 0, "2000"}}},
                       {kTopic, "twice", {}},
                       {kBroker, "1", {{"log.retention.ms", 0, "3000"}}}};
  const auto response = cluster.call<IncrementalAlterConfigsResponse>(1, request);
  std::vector<ErrorCode> errors;
  for (const auto& result : response->responses) errors.push_back(result.error_code);
  EXPECT_THAT(errors, ElementsAre(ErrorCode::INVALID_REQUEST, ErrorCode::NONE, ErrorCode::INVALID_REQUEST,
                                  ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, ErrorCode::INVALID_REQUEST, ErrorCode::NONE));
  EXPECT_EQ(cluster.image()->config({metadata::ResourceType::topic, "t"}).at("retention.ms"), "2000");
  EXPECT_EQ(cluster.image()->config({metadata::ResourceType::broker, "1"}).at("log.retention.ms"), "3000");
  EXPECT_TRUE(cluster.image()->config({metadata::ResourceType::broker, "2"}).empty());
}

TEST(Forwarding, AdvertisesWhatItsControllerServes) {
  TestCluster cluster;
  const auto response = cluster.call<ApiVersionsResponse>(1, ApiVersionsRequest(), 2);
  std::vector<std::int16_t> keys;
  for (const auto& api : response->api_keys) keys.push_back(api.api_key);
  EXPECT_TRUE(std::ranges::is_sorted(keys));
  EXPECT_THAT(keys, Contains(UnregisterBrokerRequest::kApiKey));
  EXPECT_THAT(keys, Contains(AddRaftVoterRequest::kApiKey));
}

// Has only ApiVersions and versions 3 to 5 of CreateTopics.
class OldController final : public metadata::ControllerChannel {
 public:
  void send(metadata::ControllerLane /*lane*/, Call /*call*/) override { ADD_FAILURE() << "no request is expected"; }
  std::optional<metadata::VersionRange> versions_of(std::int16_t api_key) const override {
    if (api_key == ApiVersionsRequest::kApiKey) return metadata::VersionRange{0, 3};
    if (api_key == CreateTopicsRequest::kApiKey) return metadata::VersionRange{3, 5};
    return std::nullopt;
  }
};

TEST(Forwarding, AdvertisesOnlyWhatTheControllerHasToo) {
  std::map<std::int16_t, std::pair<int, int>> versions;
  const OldController controller;
  for (const auto& api : advertised_api_keys(&controller)) versions[api.api_key] = {api.min_version, api.max_version};
  EXPECT_EQ(versions.at(CreateTopicsRequest::kApiKey), std::pair(3, 5));
  EXPECT_TRUE(versions.contains(MetadataRequest::kApiKey));
  EXPECT_FALSE(versions.contains(AddRaftVoterRequest::kApiKey));
}

TEST(MemberMetadata, ListsTheUnfencedBrokersAndOfflineReplicas) {
  TestCluster cluster;
  cluster.create_topic("t", {{3, 1, 2}});
  cluster.stop(3);
  cluster.wait_for_metadata();
  std::set<std::int32_t> controller_ids;
  for (int i = 0; i < 20; ++i)
    controller_ids.insert(cluster.call<MetadataResponse>(1, metadata_request("t"))->controller_id);
  EXPECT_THAT(controller_ids, ElementsAre(1, 2));

  const auto response = cluster.call<MetadataResponse>(2, metadata_request("t"));
  ASSERT_EQ(response->brokers.size(), 2);
  EXPECT_EQ(response->brokers[0].rack, "rack1");
  EXPECT_EQ(response->brokers[0].host, cluster.image()->brokers.at(NodeId{1}).endpoints.at(0).host);
  EXPECT_EQ(response->topics.at(0).partitions.at(0).leader_id, 1);
  EXPECT_THAT(response->topics.at(0).partitions.at(0).offline_replicas, ElementsAre(3));
  EXPECT_THAT(cluster.call<DescribeTopicPartitionsResponse>(1, DescribeTopicPartitionsRequest())
                  ->topics.at(0)
                  .partitions.at(0)
                  .offline_replicas,
              ElementsAre(3));
  EXPECT_EQ(cluster.call<DescribeClusterResponse>(1, DescribeClusterRequest())->brokers.size(), 2);
}

TEST(AutoCreation, UsesTheBrokersDefaults) {
  TestCluster cluster({.settings = {{"num.partitions", "4"}, {"default.replication.factor", "2"}}});
  const auto first = cluster.send<MetadataResponse>(1, metadata_request("new"));
  cluster.send<MetadataResponse>(2, metadata_request("new"));
  EXPECT_EQ(first.get()->topics.at(0).error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  cluster.wait_until([&] { return cluster.image()->topic("new") != nullptr; });
  EXPECT_EQ(cluster.state({"new", PartitionId{3}}).replicas.size(), 2);
  cluster.run_for({1'000});
  EXPECT_EQ(cluster.journal().count("Cannot create topic"), 0);
}

TEST(AutoCreation, AnInternalTopicWaitsForEnoughBrokers) {
  TestCluster cluster({.settings = {{"offsets.topic.replication.factor", "3"}}}, TestCluster::Start::none);
  for (const int node : {kControllerId, 1, 2}) cluster.start(node);
  const auto create = [&](int node) {
    std::optional<ErrorCode> result;
    cluster.broker(node).topic_creator().create("__consumer_offsets", [&](ErrorCode code) { result = code; });
    cluster.wait_until([&] { return result.has_value(); });
    return result;
  };
  EXPECT_EQ(create(1), ErrorCode::INVALID_REPLICATION_FACTOR);
  cluster.start(3);
  EXPECT_EQ(create(1), ErrorCode::NONE);
  EXPECT_NE(cluster.broker(1).image()->topic("__consumer_offsets"), nullptr);
  EXPECT_EQ(create(2), ErrorCode::NONE);
  EXPECT_EQ(cluster.state({"__consumer_offsets", PartitionId{0}}).replicas.size(), 3);
}

}  // namespace
}  // namespace cordwood::broker::simulation::forwarding_test
