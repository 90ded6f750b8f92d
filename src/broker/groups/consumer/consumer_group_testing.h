// A broker for tests of consumer groups, with the topic "t" of four partitions, and requests for the group "g".
#pragma once

#include <cstdint>
#include <future>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/authorizer.h"
#include "broker/broker_testing.h"
#include "broker/coordinator/runtime.h"
#include "broker/groups/consumer/admission.h"
#include "broker/groups/consumer/descriptions.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/group_shard.h"
#include "protocol/consumer/codec.h"
#include "protocol/messages/create_partitions.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/find_coordinator.h"

namespace cordwood::broker::groups::consumer {

using PartitionIndexes = std::vector<std::int32_t>;

// Denies everything on resources whose name starts with "secret".
class SecretsAuthorizer final : public Authorizer {
 public:
  Verdict authorize(const Exchange&, Operation, Resource, std::string_view name) const override {
    return name.starts_with("secret") ? Verdict::denied : Verdict::allowed;
  }
};

class GroupTestBroker : public TestBroker {
 public:
  // Targets are computed without delay.
  static Config config() {
    Config config = test_config();
    config.group_consumer_assignment_interval_ms = {0};
    return config;
  }

  explicit GroupTestBroker(Config broker_config = config()) : TestBroker(std::move(broker_config)) {
    create_topic("t", 4);
    call<protocol::FindCoordinatorResponse>(protocol::FindCoordinatorRequest{.coordinator_keys = {"g"}}, 4);
    step();
  }

  static HeartbeatRequest join_request(const std::string& member_id, std::vector<std::string> topics = {"t"}) {
    HeartbeatRequest request{.group_id = "g", .member_id = member_id, .rebalance_timeout_ms = 30'000};
    request.subscribed_topic_names = std::move(topics);
    request.topic_partitions = std::vector<HeartbeatRequest::TopicPartitions>();
    return request;
  }

  HeartbeatResponse heartbeat(const HeartbeatRequest& request, std::int16_t version = 1) {
    return call<HeartbeatResponse>(request, version).message;
  }
  HeartbeatResponse join(const std::string& member_id) { return heartbeat(join_request(member_id)); }
  // `owned` are partitions of "t".
  HeartbeatResponse heartbeat(const std::string& member_id, std::int32_t epoch,
                              const std::optional<PartitionIndexes>& owned = std::nullopt) {
    HeartbeatRequest request{.group_id = "g", .member_id = member_id, .member_epoch = epoch};
    if (owned) request.topic_partitions = std::vector<HeartbeatRequest::TopicPartitions>{{topic_id("t"), *owned}};
    return heartbeat(request);
  }

  // The partitions of "t" in the response's assignment, which must be present.
  PartitionIndexes assigned(const HeartbeatResponse& response) {
    if (!response.assignment) fail_test("the response has no assignment");
    for (const auto& topic : response.assignment->topic_partitions) {
      if (topic.topic_id == topic_id("t")) return topic.partitions;
    }
    return {};
  }

  static protocol::JoinGroupRequest classic_join_request(const std::string& member_id,
                                                         const std::vector<TopicPartition>& owned = {},
                                                         std::vector<std::string> topics = {"t"}) {
    protocol::consumer::ConsumerProtocolSubscription subscription{.topics = std::move(topics)};
    protocol::consumer::set_owned_partitions(subscription, owned);
    return {.group_id = "g",
            .session_timeout_ms = 40'000,
            .rebalance_timeout_ms = 30'000,
            .member_id = member_id,
            .protocol_type = "consumer",
            .protocols = {{"range", protocol::consumer::write_subscription(subscription)}}};
  }
  protocol::SyncGroupResponse classic_sync(const protocol::JoinGroupResponse& joined,
                                           std::vector<protocol::SyncGroupRequest::Assignment> assignments = {}) {
    const protocol::SyncGroupRequest request{.group_id = "g",
                                             .generation_id = joined.generation_id,
                                             .member_id = joined.member_id,
                                             .assignments = std::move(assignments)};
    return call<protocol::SyncGroupResponse>(request, 4).message;
  }
  protocol::ErrorCode classic_heartbeat(const protocol::JoinGroupResponse& joined) {
    const protocol::HeartbeatRequest request{
        .group_id = "g", .generation_id = joined.generation_id, .member_id = joined.member_id};
    return call<protocol::HeartbeatResponse>(request, 4)->error_code;
  }

  DescribedGroup describe(const std::string& group_id = "g") {
    const protocol::ConsumerGroupDescribeRequest request{.group_ids = {group_id}};
    return call<protocol::ConsumerGroupDescribeResponse>(request, 1)->groups.at(0);
  }
  // A copy of the state of "g". It is blank if that is not a consumer group.
  Group group() {
    Group copy;
    const protocol::ErrorCode error = (*this)->groups().runtime().read(
        "g", [&](const GroupShard& shard) { copy = shard.store.consumer_groups().find_or_blank("g"); });
    if (error != protocol::ErrorCode::NONE) fail_test("the group's shard is not loaded");
    return copy;
  }

  void grow_topic(const std::string& name, std::int32_t count) {
    const protocol::CreatePartitionsRequest request{.topics = {{.name = name, .count = count}}, .timeout_ms = 5'000};
    if (call<protocol::CreatePartitionsResponse>(request, 3)->results.at(0).error_code != protocol::ErrorCode::NONE) {
      fail_test("cannot grow " + name);
    }
  }
  void delete_topic(const std::string& name) {
    const protocol::DeleteTopicsRequest request{.topic_names = {name}, .timeout_ms = 5'000};
    if (call<protocol::DeleteTopicsResponse>(request, 5)->responses.at(0).error_code != protocol::ErrorCode::NONE) {
      fail_test("cannot delete " + name);
    }
  }

  // Moves the clock, and returns once the timers that are due and the work that they posted have run.
  void elapse(DurationMs duration) {
    advance(duration);
    std::promise<void> ran;
    (*this)->timers().schedule(clock().monotonic(), [&] { ran.set_value(); });
    ran.get_future().wait();
    step();
  }
};

}  // namespace cordwood::broker::groups::consumer
