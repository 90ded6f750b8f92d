#include "broker/metadata/controller/placement.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/check.h"
#include "broker/metadata/decision_index.h"
#include "broker/metadata/controller/striped_placement.h"
#include "broker/metadata/features.h"

namespace cordwood::broker::metadata {

using protocol::ErrorCode;

namespace {

Refusal cannot_replicate(std::int32_t replication_factor, std::string_view reason) {
  return {ErrorCode::INVALID_REPLICATION_FACTOR,
          fmt::format("Unable to replicate the partition {} time(s): {}", replication_factor, reason)};
}

Refusal no_usable_broker(std::int32_t replication_factor) {
  return cannot_replicate(replication_factor,
                          "All brokers are currently fenced, or have all their log directories cordoned.");
}

Refusal too_few_brokers(std::int32_t replication_factor, std::size_t brokers) {
  return cannot_replicate(replication_factor,
                          fmt::format("The target replication factor of {} cannot be reached because only {} broker(s) are "
                                      "registered or some brokers have all their log directories cordoned.",
                                      replication_factor, brokers));
}

}  // namespace

Uuid default_directory(const Image& image, NodeId broker) {
  const auto at = image.brokers.find(broker);
  if (at == image.brokers.end() || at->second.log_dirs.size() > 1) return kUnassignedDirectory;
  return at->second.log_dirs.empty() ? kMigratingDirectory : at->second.log_dirs.front();
}

Placement::Placement(const Image& image, NodeId us, const std::vector<Uuid>& directories, const DecisionIndex* index)
    : image_(image), us_(us) {
  const DecisionIndex own = index == nullptr && directories.size() > 1 ? DecisionIndex(image) : DecisionIndex();
  for (Uuid directory : directories) partitions_in_[directory] = (index != nullptr ? *index : own).replicas_in(directory);
}

Uuid Placement::next_directory() {
  CHECK(!partitions_in_.empty());
  auto fewest = std::ranges::min_element(partitions_in_, {}, [](const auto& entry) { return entry.second; });
  ++fewest->second;
  return fewest->first;
}

std::optional<Refusal> Placement::choose(std::int32_t replication_factor, std::vector<NodeId>& replicas) const {
  if (const auto own = image_.brokers.find(us_); own != image_.brokers.end() && is_fully_cordoned(own->second)) {
    return no_usable_broker(replication_factor);
  }
  auto registered = static_cast<std::int32_t>(image_.brokers.size());
  if (replication_factor > registered) return too_few_brokers(replication_factor, image_.brokers.size());
  replicas = {us_};
  for (const auto& [id, broker] : image_.brokers) {
    if (static_cast<std::int32_t>(replicas.size()) == replication_factor) break;
    if (id != us_) replicas.push_back(id);
  }
  return std::nullopt;
}

std::optional<Refusal> Placement::choose(std::int32_t replication_factor, std::int32_t partitions,
                                         std::vector<std::vector<NodeId>>& lists) const {
  if (striping_ == nullptr) {
    std::vector<NodeId> replicas;
    if (auto refusal = choose(replication_factor, replicas)) return refusal;
    lists.assign(static_cast<std::size_t>(partitions), replicas);
    return std::nullopt;
  }
  StripedPlacement stripes(image_, *striping_);
  if (stripes.unfenced_brokers() == 0) return no_usable_broker(replication_factor);
  const auto factor = static_cast<std::size_t>(replication_factor);
  if (factor > stripes.brokers()) return too_few_brokers(replication_factor, stripes.brokers());
  lists.clear();
  for (std::int32_t i = 0; i < partitions; ++i) lists.push_back(stripes.next(factor));
  return std::nullopt;
}

std::optional<Refusal> Placement::check_manual(const std::vector<std::int32_t>& brokers,
                                               std::optional<std::size_t> replication_factor) const {
  auto refuse = [](std::string text) {
    return Refusal{ErrorCode::INVALID_REPLICA_ASSIGNMENT, "The manual partition assignment includes " + text};
  };
  if (brokers.empty()) return refuse("an empty replica list.");
  std::vector<std::int32_t> sorted = brokers;
  std::ranges::sort(sorted);
  for (std::size_t i = 0; i < sorted.size(); ++i) {
    if (!image_.brokers.contains(NodeId{sorted[i]})) {
      return refuse(fmt::format("broker {}, but no such broker is registered.", sorted[i]));
    }
    if (is_fully_cordoned(image_.brokers.at(NodeId{sorted[i]}))) {
      return refuse(fmt::format("broker {}, but all its log directories are cordoned.", sorted[i]));
    }
    if (i > 0 && sorted[i] == sorted[i - 1]) return refuse(fmt::format("the broker {} more than once.", sorted[i]));
  }
  if (replication_factor && *replication_factor != brokers.size()) {
    return refuse(fmt::format("a partition with {} replica(s), but this is not consistent with previous partitions, which "
                              "have {} replica(s).",
                              brokers.size(), *replication_factor));
  }
  return std::nullopt;
}

std::optional<Refusal> Placement::place(Uuid topic_id, PartitionId partition, const std::vector<NodeId>& replicas,
                                        std::vector<MetadataRecord>& records) {
  bool has_directories = image_.metadata_version() >= kDirectoryIdsFrom;
  const bool has_own_replica = striping_ == nullptr && std::ranges::find(replicas, us_) != replicas.end();
  if (has_directories && partitions_in_.empty() && has_own_replica) {
    return Refusal{ErrorCode::KAFKA_STORAGE_ERROR, "No log directory is online."};
  }
  PartitionRecord record;
  record.partition_id = partition.value;
  record.topic_id = topic_id;
  for (NodeId replica : replicas) {
    record.replicas.push_back(replica.value);
    auto broker = image_.brokers.find(replica);
    bool alive = broker != image_.brokers.end() && !broker->second.fenced && !broker->second.in_controlled_shutdown;
    if (alive) record.isr.push_back(replica.value);
    if (!has_directories) continue;
    if (striping_ != nullptr) {
      record.directories.push_back(default_directory(image_, replica));
    } else {
      record.directories.push_back(replica == us_ ? next_directory() : kUnassignedDirectory);
    }
  }
  if (record.isr.empty()) {
    return Refusal{ErrorCode::INVALID_REPLICA_ASSIGNMENT,
                   fmt::format("All brokers specified in the manual partition assignment for partition {} are fenced or in "
                               "controlled shutdown.",
                               partition)};
  }
  record.leader = record.isr.front();
  record.leader_epoch = 0;
  record.partition_epoch = 0;
  records.push_back(record_for(image_.metadata_version(), std::move(record)));
  return std::nullopt;
}

}  // namespace cordwood::broker::metadata
