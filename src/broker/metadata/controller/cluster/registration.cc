#include "broker/metadata/controller/cluster/registration.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "broker/metadata/controller/cluster/fencing.h"
#include "broker/metadata/controller/cluster/partition_change.h"
#include "broker/metadata/controller/node_lists.h"
#include "broker/metadata/controller/placement.h"
#include "broker/metadata/features.h"
#include "broker/metadata/wire_values.h"

namespace cordwood::broker::metadata::cluster {
namespace {

using protocol::BrokerRegistrationRequest;
using protocol::ErrorCode;

constexpr std::int16_t kMaxSecurityProtocol = 3;

Refusal invalid_registration(std::string reason) {
  return {ErrorCode::INVALID_REGISTRATION, std::move(reason)};
}

std::optional<Refusal> check_directories(const Image& image, const BrokerRegistrationRequest& request) {
  if (image.metadata_version() < kDirectoryIdsFrom) return std::nullopt;
  const std::set<Uuid> directories(request.log_dirs.begin(), request.log_dirs.end());
  if (directories.empty()) return invalid_registration("it names no log directory");
  if (directories.begin()->is_reserved()) return invalid_registration("one of its directory ids is reserved");
  if (directories.size() != request.log_dirs.size()) return invalid_registration("it names a directory id twice");
  for (const auto& [id, broker] : image.brokers) {
    const auto taken = std::ranges::find_if(broker.log_dirs, [&](Uuid other) { return directories.contains(other); });
    if (id.value == request.broker_id || taken == broker.log_dirs.end()) continue;
    return invalid_registration(fmt::format("the directory id {} belongs to broker {}", taken->to_string(), id));
  }
  return std::nullopt;
}

std::optional<Refusal> check_features(const Image& image, const BrokerRegistrationRequest& request) {
  std::map<std::string, std::int16_t> finalized = image.features;
  finalized[std::string(kKRaftVersion)] = image.kraft_version;
  std::map<std::string, FeatureRange> supported;
  for (const auto& feature : request.features) {
    supported[feature.name] = {feature.min_supported_version, feature.max_supported_version};
    finalized.try_emplace(feature.name, 0);
  }
  if (!supported.contains(std::string(kMetadataVersion))) {
    return invalid_registration("it does not say which metadata.version it supports");
  }
  for (const auto& [name, level] : finalized) {
    const FeatureRange range = supported[name];
    if (level >= range.min && level <= range.max) continue;
    return Refusal{ErrorCode::UNSUPPORTED_VERSION,
                   fmt::format("the cluster has {} at level {}, but the broker supports {} to {}", name, level,
                               range.min, range.max)};
  }
  return std::nullopt;
}

std::optional<Refusal> check_registration(const Image& image, const std::string& cluster_id, bool is_id_in_use,
                                          const BrokerRegistrationRequest& request) {
  if (request.cluster_id != cluster_id) {
    return Refusal{ErrorCode::INCONSISTENT_CLUSTER_ID,
                   fmt::format("its cluster id is {}, but this is cluster {}", request.cluster_id, cluster_id)};
  }
  // A negative id would read as "no leader" in partition records.
  if (request.broker_id < 0) return invalid_registration("a broker id cannot be negative");
  if (is_id_in_use) return Refusal{ErrorCode::DUPLICATE_BROKER_REGISTRATION, "another process still uses this id"};
  if (request.is_migrating_zk_broker) return Refusal{ErrorCode::BROKER_ID_NOT_REGISTERED, "it is a ZooKeeper broker"};
  if (auto refusal = check_directories(image, request)) return refusal;
  for (const auto& listener : request.listeners) {
    if (listener.security_protocol >= 0 && listener.security_protocol <= kMaxSecurityProtocol) continue;
    return invalid_registration(fmt::format("the security protocol {} is unknown", listener.security_protocol));
  }
  return check_features(image, request);
}

RegisterBrokerRecord registration_record(const Image& image, const BrokerRegistrationRequest& request) {
  RegisterBrokerRecord record;
  record.broker_id = request.broker_id;
  record.incarnation_id = request.incarnation_id;
  record.broker_epoch = image.next_offset.value;
  for (const auto& listener : request.listeners) {
    record.end_points.push_back({listener.name, listener.host, listener.port, listener.security_protocol});
  }
  for (const auto& feature : request.features) {
    record.features.push_back({feature.name, feature.min_supported_version, feature.max_supported_version});
  }
  record.rack = request.rack;
  if (image.metadata_version() >= kDirectoryIdsFrom) record.log_dirs = request.log_dirs;
  return record;
}

// A directory that is missing may only be offline. It counts as replaced if a new one has appeared as well.
bool was_replaced(Uuid directory, const BrokerRegistration& previous, const BrokerRegistrationRequest& request) {
  const auto is_new = [&](Uuid id) { return std::ranges::count(previous.log_dirs, id) == 0; };
  return !directory.is_reserved() && std::ranges::count(request.log_dirs, directory) == 0 &&
         std::ranges::any_of(request.log_dirs, is_new);
}

// After decide_cluster_restart(), the replicas that were in sync are known, and the next of them takes the place of one
// that returns with an empty disk. A sole last known leader stays, as in Kafka, and copies the best log before it
// leads.
void forget_last_known_replica(Draft& draft, const TopicState& topic, PartitionId index, NodeId emptied) {
  const PartitionState partition = draft.partition(topic, index);
  const std::vector<NodeId> candidates = without(partition.last_known_elr, emptied);
  if (!contains(partition.last_known_elr, emptied) || candidates.empty()) return;
  PartitionChangeRecord record = empty_change(topic, index);
  record.last_known_elr = ids(candidates);
  draft.add(std::move(record));
  change_partition(draft, topic, index, draft.partition(topic, index), {.leaving = emptied});
}

void remove_previous_incarnation(Draft& draft, const BrokerRegistration* previous,
                                 const BrokerRegistrationRequest& request) {
  const NodeId id{request.broker_id};
  const bool stopped_cleanly = previous != nullptr && request.previous_broker_epoch == previous->epoch;
  visit_partitions(draft.base(), [&](const TopicState& topic, PartitionId index, const PartitionState& partition) {
    const bool is_emptied = previous != nullptr && was_replaced(replica_directory(partition, id), *previous, request);
    const bool is_unclean = !stopped_cleanly || is_emptied;
    if (contains(partition.isr, id) || (is_unclean && contains(partition.eligible_leader_replicas, id))) {
      leave_partition(draft, topic, index, {.leaving = id, .leaving_is_unclean = is_unclean});
    }
    if (is_emptied) forget_last_known_replica(draft, topic, index, id);
  });
}

}  // namespace

bool is_current_epoch(const Image& image, std::int32_t broker_id, std::int64_t broker_epoch) {
  const auto at = image.brokers.find(NodeId{broker_id});
  return at != image.brokers.end() && at->second.epoch == broker_epoch;
}

Decided<protocol::BrokerRegistrationResponse> decide_registration(const Config& config, const Image& image,
                                                                  const std::string& cluster_id,
                                                                  const BrokerSessions& sessions, MonotonicNs now,
                                                                  const BrokerRegistrationRequest& request) {
  const auto at = image.brokers.find(NodeId{request.broker_id});
  const BrokerRegistration* previous = at == image.brokers.end() ? nullptr : &at->second;
  const bool is_same_process = previous != nullptr && previous->incarnation == request.incarnation_id;
  const bool is_id_in_use = previous != nullptr && !is_same_process && sessions.is_alive(*previous, now);

  Draft draft(config, image);
  if (const auto refusal = check_registration(image, cluster_id, is_id_in_use, request)) {
    draft.warn(fmt::format("Rejected the registration of broker {} with {}: {}", request.broker_id,
                           protocol::name_of(refusal->code), refusal->message.value_or("")));
    return {draft.take(), {.error_code = refusal->code}};
  }
  RegisterBrokerRecord record = registration_record(image, request);
  if (is_same_process) {
    record.broker_epoch = previous->epoch;
    record.fenced = previous->fenced;
    record.in_controlled_shutdown = previous->in_controlled_shutdown;
  } else {
    remove_previous_incarnation(draft, previous, request);
  }
  const std::int64_t epoch = record.broker_epoch;
  draft.add(std::move(record));
  return {draft.take(), {.broker_epoch = epoch}};
}

Decided<protocol::UnregisterBrokerResponse> decide_unregistration(const Config& config, const Image& image,
                                                                  const protocol::UnregisterBrokerRequest& request) {
  const auto at = image.brokers.find(NodeId{request.broker_id});
  if (at == image.brokers.end()) {
    return {{},
            {.error_code = ErrorCode::BROKER_ID_NOT_REGISTERED,
             .error_message = fmt::format("Broker ID {} is not currently registered", request.broker_id)}};
  }
  Draft draft(config, image);
  leave_all_partitions(draft, at->first);
  draft.add(UnregisterBrokerRecord{request.broker_id, at->second.epoch});
  return {draft.take(), {.error_message = ""}};
}

}  // namespace cordwood::broker::metadata::cluster
