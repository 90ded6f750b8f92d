#include "broker/metadata/controller/cluster/broker_requests.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <utility>
#include <vector>

#include "broker/metadata/controller/broker_lifecycle.h"
#include "broker/metadata/controller/cluster/partition_change.h"
#include "broker/metadata/controller/cluster/registration.h"
#include "broker/metadata/controller/node_lists.h"
#include "broker/metadata/features.h"
#include "broker/metadata/wire_values.h"

namespace cordwood::broker::metadata::cluster {
namespace {

using protocol::AlterPartitionRequest;
using protocol::AlterPartitionResponse;
using protocol::ErrorCode;

// The leader has not seen a fetch of this member, so its broker epoch is not checked.
constexpr std::int64_t kUnknownBrokerEpoch = -1;

// A request has only one of the two lists, depending on its version.
std::vector<NodeId> proposed_isr(const AlterPartitionRequest::Partition& proposal) {
  std::vector<NodeId> isr = node_ids(proposal.new_isr);
  for (const auto& member : proposal.new_isr_with_epochs) isr.push_back(NodeId{member.broker_id});
  return isr;
}

ErrorCode check_proposal_epochs(const PartitionState& partition, NodeId sender,
                                const AlterPartitionRequest::Partition& proposal) {
  // The leader knows a newer state, so it must have heard from a newer controller.
  if (proposal.leader_epoch > partition.leader_epoch || proposal.partition_epoch > partition.partition_epoch) {
    return ErrorCode::NOT_CONTROLLER;
  }
  if (proposal.leader_epoch < partition.leader_epoch) return ErrorCode::FENCED_LEADER_EPOCH;
  if (partition.leader != sender) return ErrorCode::INVALID_REQUEST;
  return proposal.partition_epoch < partition.partition_epoch ? ErrorCode::INVALID_UPDATE_VERSION : ErrorCode::NONE;
}

ErrorCode check_proposed_isr(const Image& image, const PartitionState& partition, const std::vector<NodeId>& isr,
                             const AlterPartitionRequest::Partition& proposal) {
  const bool is_subset_without_duplicates = those_in(partition.replicas, isr).size() == isr.size();
  if (!is_subset_without_duplicates || !contains(isr, *partition.leader)) return ErrorCode::INVALID_REQUEST;
  if (proposal.leader_recovery_state != kLeaderRecovered) {
    const bool still_recovers =
        proposal.leader_recovery_state == kLeaderRecovering && partition.leader_recovery_state == kLeaderRecovering;
    if (!still_recovers || isr.size() > 1) return ErrorCode::INVALID_REQUEST;
  }
  // KIP-903: a follower that has restarted since its last fetch may have lost its records.
  const auto has_restarted = [&](const AlterPartitionRequest::BrokerState& member) {
    return member.broker_epoch != kUnknownBrokerEpoch &&
           !is_current_epoch(image, member.broker_id, member.broker_epoch);
  };
  if (!std::ranges::all_of(isr, [&](NodeId member) { return is_active(image, member); }) ||
      std::ranges::any_of(proposal.new_isr_with_epochs, has_restarted)) {
    return ErrorCode::INELIGIBLE_REPLICA;
  }
  return ErrorCode::NONE;
}

AlterPartitionResponse::Partition alter_one_partition(Draft& draft, const TopicState* topic, NodeId sender,
                                                      const AlterPartitionRequest::Partition& proposal) {
  const PartitionId index{proposal.partition_index};
  const auto failed = [&](ErrorCode code) {
    return AlterPartitionResponse::Partition{.partition_index = index.value, .error_code = code};
  };
  if (topic == nullptr) return failed(ErrorCode::UNKNOWN_TOPIC_ID);
  if (!topic->partitions.contains(index)) return failed(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  PartitionState target = draft.partition(*topic, index);
  std::vector<NodeId> isr = proposed_isr(proposal);
  ErrorCode code = check_proposal_epochs(target, sender, proposal);
  if (code == ErrorCode::NONE) code = check_proposed_isr(draft.brokers_and_features(), target, isr, proposal);
  if (code != ErrorCode::NONE) return failed(code);

  target.isr = std::move(isr);
  target.leader_recovery_state = proposal.leader_recovery_state;
  change_partition(draft, *topic, index, std::move(target));
  const PartitionState after = draft.partition(*topic, index);
  if (after.leader != sender) return failed(ErrorCode::NEW_LEADER_ELECTED);
  return {.partition_index = index.value,
          .leader_id = sender.value,
          .leader_epoch = after.leader_epoch,
          .isr = ids(after.isr),
          .leader_recovery_state = after.leader_recovery_state,
          .partition_epoch = after.partition_epoch};
}

ErrorCode assign_one_directory(Draft& draft, const TopicState* topic, PartitionId index,
                               const BrokerRegistration& broker, Uuid directory) {
  if (topic == nullptr) return ErrorCode::UNKNOWN_TOPIC_ID;
  if (!topic->partitions.contains(index)) return ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
  const PartitionState before = draft.partition(*topic, index);
  if (!contains(before.replicas, broker.id)) return ErrorCode::NOT_LEADER_OR_FOLLOWER;
  const bool is_offline = !is_online_directory(broker, directory);
  // As in Kafka 4.4.0, a partition without a leader first tries the other replicas. If none can lead, the assignment
  // below may still elect this one, on the strength of its earlier directory.
  if (is_offline && !before.leader) leave_partition(draft, *topic, index, {.leaving = broker.id});

  PartitionState target = draft.partition(*topic, index);
  const auto replica = std::ranges::find(target.replicas, broker.id);
  if (replica == target.replicas.end()) return ErrorCode::NONE;  // That election has completed a reassignment.
  target.directories.resize(target.replicas.size(), kUnassignedDirectory);
  target.directories[static_cast<std::size_t>(replica - target.replicas.begin())] = directory;
  ChangeOptions options{.election = Election::clean};
  if (is_offline && before.leader) {
    std::erase(target.isr, broker.id);
    options = {.leaving = broker.id};
  }
  change_partition(draft, *topic, index, std::move(target), options);
  return ErrorCode::NONE;
}

}  // namespace

Decided<AlterPartitionResponse> decide_alter_partition(const Config& config, const Image& image,
                                                       const AlterPartitionRequest& request) {
  if (!is_current_epoch(image, request.broker_id, request.broker_epoch)) {
    return {{}, {.error_code = ErrorCode::STALE_BROKER_EPOCH}};
  }
  Draft draft(config, image);
  AlterPartitionResponse response;
  for (const auto& wanted : request.topics) {
    const auto topic = image.topic(wanted.topic_id);
    auto& results = response.topics.emplace_back();
    results.topic_id = wanted.topic_id;
    for (const auto& proposal : wanted.partitions) {
      results.partitions.push_back(alter_one_partition(draft, topic.get(), NodeId{request.broker_id}, proposal));
    }
  }
  return {draft.take(), std::move(response)};
}

Decided<protocol::AssignReplicasToDirsResponse> decide_directory_assignment(
    const Config& config, const Image& image, const protocol::AssignReplicasToDirsRequest& request) {
  if (image.metadata_version() < kDirectoryIdsFrom) return {{}, {.error_code = ErrorCode::UNSUPPORTED_VERSION}};
  if (!is_current_epoch(image, request.broker_id, request.broker_epoch)) {
    return {{}, {.error_code = ErrorCode::STALE_BROKER_EPOCH}};
  }
  const BrokerRegistration& broker = image.brokers.at(NodeId{request.broker_id});
  Draft draft(config, image);
  protocol::AssignReplicasToDirsResponse response;
  for (const auto& directory : request.directories) {
    auto& directory_results = response.directories.emplace_back();
    directory_results.id = directory.id;
    for (const auto& wanted : directory.topics) {
      const auto topic = image.topic(wanted.topic_id);
      auto& results = directory_results.topics.emplace_back();
      results.topic_id = wanted.topic_id;
      for (const auto& partition : wanted.partitions) {
        const PartitionId index{partition.partition_index};
        results.partitions.push_back(
            {index.value, assign_one_directory(draft, topic.get(), index, broker, directory.id)});
      }
    }
  }
  return {draft.take(), std::move(response)};
}

Decided<protocol::AllocateProducerIdsResponse> decide_producer_ids(
    const Image& image, const protocol::AllocateProducerIdsRequest& request) {
  if (!is_current_epoch(image, request.broker_id, request.broker_epoch)) {
    return {{}, {.error_code = ErrorCode::STALE_BROKER_EPOCH}};
  }
  if (image.next_producer_id > std::numeric_limits<std::int64_t>::max() - kProducerIdBlockSize) {
    return {{}, {.error_code = ErrorCode::UNKNOWN_SERVER_ERROR}};
  }
  return {{.records = {producer_id_block(image, NodeId{request.broker_id}, request.broker_epoch)}},
          {.producer_id_start = image.next_producer_id, .producer_id_len = kProducerIdBlockSize}};
}

}  // namespace cordwood::broker::metadata::cluster
