#include "broker/metadata/detail/delta_builder.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <type_traits>
#include <utility>
#include <variant>

#include "broker/metadata/delta_operations.h"
#include "broker/metadata/wire_values.h"

namespace cordwood::broker::metadata {
namespace {

constexpr std::int32_t kLeaderUnchanged = -2;  // of a PartitionChange
constexpr std::int8_t kRecoveryStateUnchanged = -1;

std::vector<NodeId> nodes(const std::vector<std::int32_t>& ids) {
  std::vector<NodeId> result;
  result.reserve(ids.size());
  for (std::int32_t id : ids) result.push_back(NodeId{id});
  return result;
}

std::vector<NodeId> nodes(const std::optional<std::vector<std::int32_t>>& ids) {
  return ids ? nodes(*ids) : std::vector<NodeId>{};
}

std::optional<NodeId> leader_of(std::int32_t id) {
  if (id == kNoLeader) return std::nullopt;
  return NodeId{id};
}

template <class EndPoints>
std::vector<Endpoint> endpoints(const EndPoints& from) {
  std::vector<Endpoint> result;
  for (const auto& end_point : from) {
    result.push_back({end_point.name, end_point.host, end_point.port, end_point.security_protocol});
  }
  return result;
}

template <class Features>
std::map<std::string, FeatureRange> ranges(const Features& from) {
  std::map<std::string, FeatureRange> result;
  for (const auto& feature : from) {
    result[feature.name] = {feature.min_supported_version, feature.max_supported_version};
  }
  return result;
}

// The directories for a new list of replicas. A replica that stays keeps its own, and a new one has none yet.
std::vector<Uuid> directories_for(const std::vector<NodeId>& replicas, const PartitionState& before) {
  std::vector<Uuid> result;
  for (NodeId replica : replicas) {
    auto at = std::ranges::find(before.replicas, replica);
    auto index = static_cast<std::size_t>(at - before.replicas.begin());
    result.push_back(index < before.directories.size() ? before.directories[index] : kUnassignedDirectory);
  }
  return result;
}

template <class... Args>
Error contradiction(fmt::format_string<Args...> text, Args&&... args) {
  return Error{Errc::corrupt, fmt::format(text, std::forward<Args>(args)...)};
}

// The entry as something to change. The first call copies it from `base`.
template <class Key, class Value>
std::optional<Value>& writable_entry(Changed<Key, Value>& changed, const std::map<Key, Value>& base, const Key& key) {
  const auto [entry, is_first] = changed.try_emplace(key);
  if (const auto old = base.find(key); is_first && old != base.end()) entry->second = old->second;
  return entry->second;
}

// Sets or deletes one key of a config resource or a quota entity, which exists only while it has keys.
template <class Value>
void set_inner_key(std::optional<std::map<std::string, Value>>& values, const std::string& key,
                   const std::optional<Value>& value) {
  if (!values) values.emplace();
  if (value) {
    values->insert_or_assign(key, *value);
  } else {
    values->erase(key);
  }
  if (values->empty()) values.reset();
}

template <class Key, class Value>
void erase_unchanged(Changed<Key, Value>& changed, const std::map<Key, Value>& base) {
  std::erase_if(changed, [&](const auto& entry) {
    const auto old = base.find(entry.first);
    return old == base.end() ? !entry.second : entry.second == old->second;
  });
}

// Has one overload for each type of record.
class RecordApplier {
 public:
  RecordApplier(const Image& base, ImageDelta& delta) : base_(base), delta_(delta) {}

  Result<void> operator()(const TopicRecord& record) {
    if (const std::optional<Uuid> id = id_of_topic(record.name)) {
      return contradiction("a TopicRecord gives topic '{}' the id {}, but the topic already has the id {}", record.name,
                           record.topic_id.to_string(), id->to_string());
    }
    if (const TopicDelta* other = writable_topic(record.topic_id)) {
      return contradiction("a TopicRecord gives topic '{}' the id {}, which already belongs to topic '{}'", record.name,
                           record.topic_id.to_string(), other->name);
    }
    TopicDelta& topic = delta_.topics[record.topic_id] = {record.name, {}};
    const auto old = base_.topic(record.name);
    if (old && old->id == record.topic_id) {
      // To the listeners this is the same topic as before, so they must not delete its logs.
      delta_.deleted_topics.erase(record.name);
      for (const auto& [id, state] : old->partitions) topic.partitions.emplace(id, std::nullopt);
    } else {
      delta_.created_topics.emplace(record.name, record.topic_id);
    }
    return {};
  }

  Result<void> operator()(const RemoveTopicRecord& record) {
    const TopicDelta* topic = writable_topic(record.topic_id);
    if (topic == nullptr) {
      return contradiction("a RemoveTopicRecord refers to the unknown topic id {}", record.topic_id.to_string());
    }
    if (delta_.created_topics.erase(topic->name) == 0) delta_.deleted_topics.emplace(topic->name, record.topic_id);
    delta_.configs[{ResourceType::topic, topic->name}].reset();
    delta_.topics.erase(record.topic_id);
    return {};
  }

  Result<void> operator()(const PartitionRecord& record) {
    TopicDelta* topic = writable_topic(record.topic_id);
    if (topic == nullptr) {
      return contradiction("a PartitionRecord refers to partition {} of the unknown topic id {}", record.partition_id,
                           record.topic_id.to_string());
    }
    if (record.partition_id < 0) {
      return contradiction("a PartitionRecord has the invalid partition number {} for topic '{}'", record.partition_id,
                           topic->name);
    }
    topic->partitions[PartitionId{record.partition_id}] =
        PartitionState{.replicas = nodes(record.replicas),
                       .isr = nodes(record.isr),
                       .removing_replicas = nodes(record.removing_replicas),
                       .adding_replicas = nodes(record.adding_replicas),
                       .leader = leader_of(record.leader),
                       .leader_recovery_state = record.leader_recovery_state,
                       .leader_epoch = record.leader_epoch,
                       .partition_epoch = record.partition_epoch,
                       .directories = record.directories,
                       .eligible_leader_replicas = nodes(record.eligible_leader_replicas),
                       .last_known_elr = nodes(record.last_known_elr)};
    return {};
  }

  Result<void> operator()(const PartitionChangeRecord& record) {
    TopicDelta* topic = writable_topic(record.topic_id);
    if (topic == nullptr) {
      return contradiction("a PartitionChangeRecord refers to partition {} of the unknown topic id {}",
                           record.partition_id, record.topic_id.to_string());
    }
    std::optional<PartitionState>& partition =
        writable_entry(topic->partitions, base_partitions(topic->name), PartitionId{record.partition_id});
    if (!partition) {
      return contradiction("a PartitionChangeRecord refers to partition {} of topic '{}', which has no such partition",
                           record.partition_id, topic->name);
    }
    if (record.directories) {
      partition->directories = *record.directories;
    } else if (record.replicas && !partition->directories.empty()) {
      partition->directories = directories_for(nodes(*record.replicas), *partition);
    }
    if (record.replicas) partition->replicas = nodes(*record.replicas);
    if (record.isr) partition->isr = nodes(*record.isr);
    if (record.removing_replicas) partition->removing_replicas = nodes(*record.removing_replicas);
    if (record.adding_replicas) partition->adding_replicas = nodes(*record.adding_replicas);
    if (record.leader_recovery_state != kRecoveryStateUnchanged) {
      partition->leader_recovery_state = record.leader_recovery_state;
    }
    if (record.eligible_leader_replicas) partition->eligible_leader_replicas = nodes(*record.eligible_leader_replicas);
    if (record.last_known_elr) partition->last_known_elr = nodes(*record.last_known_elr);
    if (record.leader != kLeaderUnchanged) {
      partition->leader = leader_of(record.leader);
      ++partition->leader_epoch;
    }
    ++partition->partition_epoch;
    return {};
  }

  // Without a name it stands for all topics.
  Result<void> operator()(const ClearElrRecord& record) {
    if (record.topic_name.empty()) {
      for (const auto& [id, topic] : base_.topics_by_id) writable_topic(id);
      for (auto& [id, topic] : delta_.topics) clear_elr(topic);
      return {};
    }
    const std::optional<Uuid> id = id_of_topic(record.topic_name);
    if (!id) return contradiction("a ClearElrRecord refers to the unknown topic '{}'", record.topic_name);
    clear_elr(*writable_topic(*id));
    return {};
  }

  Result<void> operator()(const RegisterBrokerRecord& record) {
    const NodeId id{record.broker_id};
    delta_.brokers[id] = BrokerRegistration{.id = id,
                                            .epoch = record.broker_epoch,
                                            .incarnation = record.incarnation_id,
                                            .endpoints = endpoints(record.end_points),
                                            .features = ranges(record.features),
                                            .rack = record.rack,
                                            .fenced = record.fenced,
                                            .in_controlled_shutdown = record.in_controlled_shutdown,
                                            .is_migrating_zk_broker = record.is_migrating_zk_broker,
                                            .log_dirs = record.log_dirs,
                                            .cordoned_log_dirs = record.cordoned_log_dirs};
    return {};
  }

  Result<void> operator()(const UnregisterBrokerRecord& record) {
    TRY(writable_broker(record.broker_id, record.broker_epoch, record.kName));
    return set(delta_.brokers[NodeId{record.broker_id}], {});
  }

  Result<void> operator()(const FenceBrokerRecord& record) {
    TRY(writable_broker(record.id, record.epoch, record.kName))->fenced = true;
    return {};
  }

  Result<void> operator()(const UnfenceBrokerRecord& record) {
    TRY(writable_broker(record.id, record.epoch, record.kName))->fenced = false;
    return {};
  }

  Result<void> operator()(const BrokerRegistrationChangeRecord& record) {
    BrokerRegistration* broker = TRY(writable_broker(record.broker_id, record.broker_epoch, record.kName));
    if (record.fenced == kFence) broker->fenced = true;
    if (record.fenced == kUnfence) broker->fenced = false;
    if (record.in_controlled_shutdown == kEnterControlledShutdown) broker->in_controlled_shutdown = true;
    if (!record.log_dirs.empty()) broker->log_dirs = record.log_dirs;
    if (record.cordoned_log_dirs) broker->cordoned_log_dirs = record.cordoned_log_dirs;
    return {};
  }

  Result<void> operator()(const RegisterControllerRecord& record) {
    const NodeId id{record.controller_id};
    return set(delta_.controllers[id], ControllerRegistration{id, record.incarnation_id, record.zk_migration_ready,
                                                              endpoints(record.end_points), ranges(record.features)});
  }

  Result<void> operator()(const UnregisterControllerRecord& record) {
    return set(delta_.controllers[NodeId{record.controller_id}], {});
  }

  Result<void> operator()(const ConfigRecord& record) {
    const ConfigResource resource{static_cast<ResourceType>(record.resource_type), record.resource_name};
    set_inner_key(writable_entry(delta_.configs, base_.configs, resource), record.name, record.value);
    return {};
  }

  Result<void> operator()(const ClientQuotaRecord& record) {
    QuotaEntity entity;
    for (const auto& part : record.entity) entity.parts[part.entity_type] = part.entity_name;
    set_inner_key(writable_entry(delta_.quotas, base_.quotas, entity), record.key,
                  record.remove ? std::nullopt : std::optional(record.value));
    return {};
  }

  Result<void> operator()(const FeatureLevelRecord& record) {
    const std::int16_t level = record.feature_level;
    return set(delta_.features[record.name], level == 0 ? std::nullopt : std::optional(level));
  }

  Result<void> operator()(const ProducerIdsRecord& record) {
    return set(delta_.next_producer_id, {record.next_producer_id});
  }

  Result<void> operator()(const UserScramCredentialRecord& record) {
    return set(delta_.scram[{record.name, record.mechanism}],
               ScramCredential{record.salt, record.stored_key, record.server_key, record.iterations});
  }

  Result<void> operator()(const RemoveUserScramCredentialRecord& record) {
    return set(delta_.scram[{record.name, record.mechanism}], {});
  }

  Result<void> operator()(const AccessControlEntryRecord& record) {
    return set(delta_.acls[record.id],
               AccessControlEntry{record.resource_type, record.resource_name, record.pattern_type, record.principal,
                                  record.host, record.operation, record.permission_type});
  }

  Result<void> operator()(const RemoveAccessControlEntryRecord& record) { return set(delta_.acls[record.id], {}); }

  Result<void> operator()(const DelegationTokenRecord& record) {
    return set(delta_.tokens[record.token_id],
               DelegationToken{record.owner, record.requester, record.token_id, record.renewers, record.issue_timestamp,
                               record.max_timestamp, record.expiration_timestamp});
  }

  Result<void> operator()(const RemoveDelegationTokenRecord& record) { return set(delta_.tokens[record.token_id], {}); }

  // The first keeps the log moving, and the second was for clusters that came from ZooKeeper.
  Result<void> operator()(const NoOpRecord&) { return {}; }
  Result<void> operator()(const ZkMigrationRecord&) { return {}; }

  // DeltaBuilder::add() takes these records where they belong, so any that arrives here is out of place.
  Result<void> operator()(const BeginTransactionRecord&) {
    return contradiction("a BeginTransactionRecord appears inside a metadata transaction");
  }
  Result<void> operator()(const EndTransactionRecord&) {
    return contradiction("an EndTransactionRecord appears outside a metadata transaction");
  }
  Result<void> operator()(const AbortTransactionRecord&) {
    return contradiction("an AbortTransactionRecord appears outside a metadata transaction");
  }

 private:
  template <class Value>
  static Result<void> set(std::optional<Value>& entry, std::optional<std::type_identity_t<Value>> value) {
    entry = std::move(value);
    return {};
  }

  std::optional<Uuid> id_of_topic(const std::string& name) const {
    if (const auto created = delta_.created_topics.find(name); created != delta_.created_topics.end()) {
      return created->second;
    }
    const auto old = base_.topic(name);
    return old && !delta_.deleted_topics.contains(name) ? std::optional(old->id) : std::nullopt;
  }

  // Returns null if there is no such topic.
  TopicDelta* writable_topic(Uuid id) {
    if (const auto changed = delta_.topics.find(id); changed != delta_.topics.end()) return &changed->second;
    const auto old = base_.topic(id);
    if (!old || delta_.deleted_topics.contains(old->name)) return nullptr;
    return &(delta_.topics[id] = {old->name, {}});
  }

  // The topic must exist.
  const std::map<PartitionId, PartitionState>& base_partitions(const std::string& topic) const {
    static const std::map<PartitionId, PartitionState> kNone;
    return delta_.created_topics.contains(topic) ? kNone : base_.topics.at(topic)->partitions;
  }

  void clear_elr(TopicDelta& topic) {
    const auto has_elr = [](const PartitionState& partition) {
      return !partition.eligible_leader_replicas.empty() || !partition.last_known_elr.empty();
    };
    for (const auto& [id, partition] : base_partitions(topic.name)) {
      if (has_elr(partition)) topic.partitions.try_emplace(id, partition);
    }
    for (auto& [id, partition] : topic.partitions) {
      if (!partition || !has_elr(*partition)) continue;
      partition->eligible_leader_replicas.clear();
      partition->last_known_elr.clear();
      // Kafka counts this as a change of the partition. AlterPartition fails unless both sides agree on the epoch.
      ++partition->partition_epoch;
    }
  }

  Result<BrokerRegistration*> writable_broker(std::int32_t id, std::int64_t epoch, const char* record_name) {
    std::optional<BrokerRegistration>& broker = writable_entry(delta_.brokers, base_.brokers, NodeId{id});
    if (!broker) return contradiction("the {} refers to broker {}, which is not registered", record_name, id);
    if (broker->epoch != epoch) {
      return contradiction("the {} refers to broker {} with epoch {}, but the broker is registered with epoch {}",
                           record_name, id, epoch, broker->epoch);
    }
    return &*broker;
  }

  const Image& base_;
  ImageDelta& delta_;
};

}  // namespace

Result<void> DeltaBuilder::add(const Image& base, const MetadataRecord& record) {
  RecordApplier applier(base, delta_);
  const auto* begin = std::get_if<BeginTransactionRecord>(&record.body);
  if (begin != nullptr && !transaction_) {
    transaction_.emplace();
    transaction_name_ = begin->name.value_or("");
  } else if (begin != nullptr || !transaction_) {
    return std::visit(applier, record.body);
  } else if (std::holds_alternative<EndTransactionRecord>(record.body)) {
    for (const MetadataRecord& held : *transaction_) TRY(std::visit(applier, held.body));
    transaction_.reset();
  } else if (std::holds_alternative<AbortTransactionRecord>(record.body)) {
    transaction_.reset();
  } else {
    transaction_->push_back(record);
  }
  return {};
}

void DeltaBuilder::add(const ControlRecord& record) {
  if (const auto* version = std::get_if<KRaftVersionRecord>(&record)) delta_.kraft_version = version->kraft_version;
  if (const auto* voters = std::get_if<VotersRecord>(&record)) delta_.voters = from_record(*voters);
}

void DeltaBuilder::set_position(Offset next_offset, std::int32_t epoch) {
  delta_.next_offset = next_offset;
  delta_.epoch = epoch;
}

ImageDelta DeltaBuilder::take(const Image& base) {
  ImageDelta delta = std::exchange(delta_, {});
  const auto is_created = [&](const TopicDelta& topic) { return delta.created_topics.contains(topic.name); };
  for (auto& [id, topic] : delta.topics) {
    if (!is_created(topic)) erase_unchanged(topic.partitions, base.topics.at(topic.name)->partitions);
  }
  std::erase_if(delta.topics,
                [&](const auto& entry) { return entry.second.partitions.empty() && !is_created(entry.second); });
  for_each_map([&](auto map, auto changed) { erase_unchanged(delta.*changed, base.*map); });
  for_each_scalar([&](auto field, auto changed) {
    if (delta.*changed == base.*field) (delta.*changed).reset();
  });
  return delta;
}

Result<ImageDelta> delta_of(const Image& base, std::span<const MetadataRecord> records) {
  DeltaBuilder builder;
  for (const MetadataRecord& record : records) TRY(builder.add(base, record));
  if (builder.in_transaction()) return contradiction("a metadata transaction is left open");
  return builder.take(base);
}

ImageDelta delta_of(const Image& base, std::span<const ControlRecord> records) {
  DeltaBuilder builder;
  for (const ControlRecord& record : records) builder.add(record);
  return builder.take(base);
}

}  // namespace cordwood::broker::metadata
