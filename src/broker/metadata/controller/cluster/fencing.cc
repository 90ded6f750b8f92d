#include "broker/metadata/controller/cluster/fencing.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/metadata/controller/broker_lifecycle.h"
#include "broker/metadata/controller/cluster/partition_change.h"
#include "broker/metadata/controller/cluster/registration.h"
#include "broker/metadata/controller/node_lists.h"
#include "broker/metadata/cordon_change.h"
#include "broker/metadata/features.h"
#include "broker/metadata/wire_values.h"

namespace cordwood::broker::metadata::cluster {
namespace {

using protocol::BrokerHeartbeatRequest;

bool has_leaderships(const Image& image, NodeId broker) {
  return std::ranges::any_of(image.topics, [&](const auto& topic) {
    return std::ranges::any_of(topic.second->partitions,
                               [&](const auto& partition) { return partition.second.leader == broker; });
  });
}

void fence(Draft& draft, const BrokerRegistration& broker) {
  leave_all_partitions(draft, broker.id);
  draft.add(registration_change(draft.brokers_and_features(), broker, kFence));
}

void unfence(Draft& draft, const BrokerRegistration& broker) {
  draft.add(registration_change(draft.brokers_and_features(), broker, kUnfence));
  visit_partitions(draft.base(), [&](const TopicState& topic, PartitionId index, const PartitionState& partition) {
    if (!partition.leader) change_partition(draft, topic, index, partition);
  });
}

// Returns whether the broker may shut down.
bool advance_broker_state(Draft& draft, const BrokerSessions& sessions, const BrokerRegistration& broker,
                          const BrokerHeartbeatRequest& request) {
  if (broker.fenced) {
    const bool is_caught_up = request.current_metadata_offset >= broker.epoch;
    const bool is_stopping = request.want_shut_down || broker.in_controlled_shutdown || sessions.has_ended(broker);
    if (!request.want_fence && is_caught_up && !is_stopping) unfence(draft, broker);
    return request.want_shut_down;
  }
  if (broker.in_controlled_shutdown) {
    if (!sessions.is_handover_known(draft.base(), broker, Offset{request.current_metadata_offset})) return false;
    fence(draft, broker);
    return true;
  }
  if (!request.want_fence && !request.want_shut_down) return false;
  if (!request.want_fence && has_leaderships(draft.base(), broker.id)) {
    draft.add(registration_change(draft.brokers_and_features(), broker, 0, kEnterControlledShutdown));
    leave_all_partitions(draft, broker.id);
    return false;
  }
  fence(draft, broker);
  return request.want_shut_down;
}

void take_directories_offline(Draft& draft, const BrokerRegistration& broker, const std::vector<Uuid>& reported) {
  BrokerRegistrationChangeRecord change{.broker_id = broker.id.value, .broker_epoch = broker.epoch};
  std::vector<Uuid> failed;
  for (Uuid directory : broker.log_dirs) {
    (std::ranges::count(reported, directory) > 0 ? failed : change.log_dirs).push_back(directory);
  }
  if (failed.empty()) return;
  visit_partitions(draft.base(), [&](const TopicState& topic, PartitionId index, const PartitionState& partition) {
    if (std::ranges::count(failed, replica_directory(partition, broker.id)) == 0) return;
    leave_partition(draft, topic, index, {.leaving = broker.id});
  });
  // The record cannot say that no directory is left. Such a broker stops.
  if (change.log_dirs.empty()) return;
  for (Uuid directory : failed) {
    draft.warn(fmt::format("The log directory with id {} of broker {} is offline", directory.to_string(), broker.id));
  }
  draft.add(std::move(change));
}

void update_cordoned_directories(Draft& draft, const BrokerRegistration& broker,
                                 const BrokerHeartbeatRequest& request) {
  if (!request.cordoned_log_dirs) return;
  if (auto change = cordon_change(draft.brokers_and_features(), broker.id, *request.cordoned_log_dirs)) {
    draft.add(*std::move(change));
  }
}

}  // namespace

void leave_all_partitions(Draft& draft, NodeId broker) {
  visit_partitions(draft.base(), [&](const TopicState& topic, PartitionId index, const PartitionState& partition) {
    if (contains(partition.replicas, broker) && contains(draft.partition(topic, index).isr, broker)) {
      leave_partition(draft, topic, index, {.leaving = broker});
    }
  });
}

Decided<protocol::BrokerHeartbeatResponse> decide_heartbeat(const Config& config, const Image& image,
                                                            const BrokerSessions& sessions,
                                                            const BrokerHeartbeatRequest& request) {
  if (!is_current_epoch(image, request.broker_id, request.broker_epoch)) {
    return {{}, {.error_code = protocol::ErrorCode::STALE_BROKER_EPOCH}};
  }
  const BrokerRegistration& broker = image.brokers.at(NodeId{request.broker_id});
  Draft draft(config, image);
  protocol::BrokerHeartbeatResponse response;
  response.should_shut_down = advance_broker_state(draft, sessions, broker, request);
  take_directories_offline(draft, broker, request.offline_log_dirs);
  update_cordoned_directories(draft, broker, request);
  response.is_caught_up = request.current_metadata_offset >= broker.epoch;
  response.is_fenced = draft.brokers_and_features().brokers.at(broker.id).fenced;
  return {draft.take(), response};
}

Changes decide_fencing(const Config& config, const Image& image, const std::vector<NodeId>& brokers) {
  Draft draft(config, image);
  for (NodeId id : brokers) {
    if (const BrokerRegistration& broker = image.brokers.at(id); !broker.fenced) fence(draft, broker);
  }
  return draft.take();
}

Changes decide_cluster_restart(const Config& config, const Image& image) {
  Draft draft(config, image);
  visit_partitions(image, [&](const TopicState& topic, PartitionId index, const PartitionState& partition) {
    if (!partition.leader) return;
    const std::vector<NodeId> leader{*partition.leader};
    PartitionChangeRecord record = empty_change(topic, index);
    record.leader = kNoLeader;
    if (is_elr_enabled(image)) {
      record.isr.emplace();
      std::vector<NodeId> complete = union_of(union_of(leader, partition.isr), partition.eligible_leader_replicas);
      record.last_known_elr = ids(complete);
      std::ranges::sort(complete);
      record.eligible_leader_replicas = ids(complete);
    } else {
      record.isr = ids(leader);
    }
    draft.add(std::move(record));
  });
  for (const auto& [id, broker] : image.brokers) {
    if (!broker.fenced) draft.add(registration_change(image, broker, kFence));
  }
  return draft.take();
}

}  // namespace cordwood::broker::metadata::cluster
