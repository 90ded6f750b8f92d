// A cluster that exists only as an image, for tests of the controller's decisions.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/metadata/apply.h"
#include "broker/metadata/controller/cluster/broker_requests.h"
#include "broker/metadata/controller/cluster/fencing.h"
#include "broker/metadata/controller/cluster/registration.h"
#include "broker/metadata/controller/topic_decisions.h"
#include "broker/metadata/features.h"
#include "broker/metadata/wire_values.h"

namespace cordwood::broker::metadata::cluster {

// Brokers 1 to 4 are unfenced. Broker N has the directory {N, 1}.
class PaperCluster {
 public:
  using Ids = std::vector<std::int32_t>;
  static constexpr const char* kClusterId = "paper";

  PaperCluster() {
    config.node_id = NodeId{100};
    image.features = {{std::string(kMetadataVersion), kDefaultMetadataVersion}, {std::string(kElrVersion), 1}};
    for (std::int32_t id = 1; id <= 4; ++id) {
      submit(registration(id));
      heartbeat(id);
    }
  }

  void commit(const Changes& changes) {
    Result<Image> next = apply(image, changes.records, 1);
    ASSERT_TRUE(next) << next.error().message();
    image = std::move(*next);
    last = changes;
  }
  template <class Response>
  Response commit(Decided<Response> decided) {
    commit(decided.changes);
    return std::move(decided.response);
  }

  static Uuid directory(std::int32_t broker, std::uint64_t number = 1) {
    return {static_cast<std::uint64_t>(broker), number};
  }
  const BrokerRegistration& broker(std::int32_t id) const { return image.brokers.at(NodeId{id}); }

  // From a new process, after an unclean shutdown.
  protocol::BrokerRegistrationRequest registration(std::int32_t id) {
    protocol::BrokerRegistrationRequest request{
        .broker_id = id, .cluster_id = kClusterId, .incarnation_id = Uuid::random(random), .log_dirs = {directory(id)}};
    for (const SupportedFeature& feature : supported_features()) {
      request.features.push_back({std::string(feature.name), feature.min, feature.max});
    }
    return request;
  }
  protocol::BrokerRegistrationResponse submit(const protocol::BrokerRegistrationRequest& request) {
    return commit(decide_registration(config, image, kClusterId, sessions, now, request));
  }

  // From a broker that has caught up and wants to run.
  protocol::BrokerHeartbeatRequest heartbeat_request(std::int32_t id) const {
    return {.broker_id = id, .broker_epoch = broker(id).epoch, .current_metadata_offset = image.next_offset.value - 1};
  }
  protocol::BrokerHeartbeatResponse submit(const protocol::BrokerHeartbeatRequest& request) {
    const protocol::BrokerHeartbeatResponse response = commit(decide_heartbeat(config, image, sessions, request));
    if (response.error_code == protocol::ErrorCode::NONE) sessions.heard(image, request, response, now);
    return response;
  }
  protocol::BrokerHeartbeatResponse heartbeat(std::int32_t id) { return submit(heartbeat_request(id)); }

  void fence(std::int32_t id) { commit(decide_fencing(config, image, {NodeId{id}})); }

  enum class Restart : std::uint8_t { clean, unclean, wiped };
  // Registers a new process and unfences it. A wiped broker then reports its new directory for partition t-0.
  void restart(std::int32_t id, Restart how) {
    sessions.end(broker(id));
    protocol::BrokerRegistrationRequest request = registration(id);
    request.log_dirs = how == Restart::wiped ? std::vector{directory(id, 9)} : broker(id).log_dirs;
    if (how == Restart::clean) request.previous_broker_epoch = broker(id).epoch;
    ASSERT_EQ(submit(request).error_code, protocol::ErrorCode::NONE);
    const std::vector<std::string> warnings = last.warnings;
    heartbeat(id);
    if (how == Restart::wiped) assign(id, directory(id, 9));
    last.warnings.insert(last.warnings.end(), warnings.begin(), warnings.end());
  }

  // Creates the topic "t" with one partition.
  void create(const Ids& replicas, const std::map<std::string, std::string>& settings = {}) {
    protocol::CreateTopicsRequest::Topic topic{
        .name = "t", .num_partitions = -1, .replication_factor = -1, .assignments = {{0, replicas}}};
    for (const auto& [name, value] : settings) topic.configs.push_back({name, value});
    ASSERT_EQ(create(topic).refusal, Refusal{});
  }
  CreatedTopic create(const protocol::CreateTopicsRequest::Topic& topic) {
    CreateTopicsDecision decided = decide_create_topics(image, {topic}, rules());
    commit(Changes{.records = std::move(decided.records)});
    return decided.topics.front();
  }
  TopicRules rules() { return {.config = &config, .random = &random, .has_several_brokers = true}; }

  const PartitionState& state() const { return *image.partition({"t", PartitionId{0}}); }
  // For example "leader 1 isr [1] elr [2]". Empty lists other than the ISR are left out.
  std::string summary() const {
    const PartitionState& partition = state();
    std::string text = fmt::format("leader {} isr {}", partition.leader.value_or(NodeId{-1}), ids(partition.isr));
    const auto add = [&](const char* name, const std::vector<NodeId>& nodes) {
      if (!nodes.empty()) text += fmt::format(" {} {}", name, ids(nodes));
    };
    add("elr", partition.eligible_leader_replicas);
    add("last", partition.last_known_elr);
    add("adding", partition.adding_replicas);
    add("removing", partition.removing_replicas);
    return partition.leader_recovery_state == 0 ? text : text + " recovering";
  }

  // From the leader of t-0, based on the present state.
  protocol::AlterPartitionRequest isr_request(const Ids& isr) const {
    const std::int32_t leader = state().leader.value().value;
    protocol::AlterPartitionRequest::Partition proposal{.leader_epoch = state().leader_epoch,
                                                        .partition_epoch = state().partition_epoch};
    for (std::int32_t id : isr) proposal.new_isr_with_epochs.push_back({id, -1});
    return {leader, broker(leader).epoch, {{image.topic("t")->id, {proposal}}}};
  }
  protocol::ErrorCode submit(const protocol::AlterPartitionRequest& request) {
    const protocol::AlterPartitionResponse response = commit(decide_alter_partition(config, image, request));
    return response.topics.empty() ? response.error_code : response.topics.back().partitions.back().error_code;
  }
  protocol::ErrorCode alter_isr(const Ids& isr) { return submit(isr_request(isr)); }

  protocol::ErrorCode assign(std::int32_t id, Uuid to) {
    const protocol::AssignReplicasToDirsRequest request{id, broker(id).epoch, {{to, {{image.topic("t")->id, {{0}}}}}}};
    return commit(decide_directory_assignment(config, image, request))
        .directories[0]
        .topics[0]
        .partitions[0]
        .error_code;
  }

  Config config;
  Image image;
  SeededRandom random{1};
  MonotonicNs now{1};
  BrokerSessions sessions{DurationMs{9'000}, image, now};
  Changes last;  // of the latest decision
};

}  // namespace cordwood::broker::metadata::cluster
