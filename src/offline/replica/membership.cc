#include "offline/replica/membership.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/log.h"
#include "broker/metadata/log/metadata_log.h"
#include "broker/preflight/finding.h"
#include "broker/preflight/metadata_check.h"
#include "datadir/broker_directories.h"
#include "storage/directory_files.h"
#include "storage/health/replica_health.h"

namespace cordwood::offline {
namespace {

NodeRole role_in_metadata(const broker::metadata::LoadedMetadata& loaded, NodeId us) {
  if (broker::preflight::is_observers_copy(loaded, us)) return NodeRole::member;
  const broker::metadata::Image& image = loaded.image;
  const std::size_t voters = image.voters.empty() ? loaded.leader_change_voters.size() : image.voters.size();
  if (voters > 1) return image.brokers.contains(us) ? NodeRole::member : NodeRole::controller;
  if (!loaded.has_records && voters == 0) return NodeRole::unknown;
  return image.brokers.size() > image.brokers.count(us) ? NodeRole::controller : NodeRole::single_node;
}

bool follows_another_controller(io::FileSystem& fs, const io::Path& metadata_dir, NodeId us) {
  const auto state = broker::metadata::read_quorum_state(fs, io::join(metadata_dir, kMetadataPartition));
  return state && *state && (*state)->leader && (*state)->leader != us;
}

bool has_files_of_a_member(io::FileSystem& fs, const io::Path& log_dir) {
  const auto entries = fs.list(log_dir);
  return entries && std::ranges::any_of(*entries, [&](const io::DirectoryEntry& entry) {
           if (entry.name == storage::kMemberFile) return true;
           if (!storage::parse_partition_directory(entry.name)) return false;
           const Result<bool> exists = fs.exists(io::join(io::join(log_dir, entry.name), storage::kReplicaHealthFile));
           return exists && *exists;
         });
}

}  // namespace

Membership Membership::of(io::FileSystem& fs, std::span<const io::Path> directories, const broker::Config& settings) {
  const broker::Config config = config_for_directories(fs, directories, settings);
  Membership found{.node_id = config.node_id};
  bool is_identified = false;
  // The settings may be those of another broker of the cluster.
  for (const io::Path& directory : directories) {
    const auto meta = storage::read_meta_properties(fs, directory);
    if (!meta || !*meta) continue;
    found.node_id = (*meta)->node_id;
    is_identified = true;
  }
  if (!is_identified) return found;

  if (!config.metadata_log_dir.empty()) {
    MemoryLogger quiet;
    if (auto loaded = broker::metadata::load_metadata(fs, config.metadata_log_dir, quiet)) {
      found.role = role_in_metadata(*loaded, found.node_id);
      if (loaded->has_records) found.image = std::make_shared<const broker::metadata::Image>(std::move(loaded->image));
    }
    if (found.role != NodeRole::unknown) return found;
    if (follows_another_controller(fs, config.metadata_log_dir, found.node_id)) found.role = NodeRole::member;
  }
  if (std::ranges::any_of(directories, [&](const io::Path& path) { return has_files_of_a_member(fs, path); })) {
    found.role = NodeRole::member;
  }
  return found;
}

bool Membership::has_other_replicas(const TopicPartition& partition) const {
  if (!is_member() || partition.topic == kClusterMetadata) return false;
  const broker::metadata::PartitionState* state = image ? image->partition(partition) : nullptr;
  return state == nullptr || state->replicas != std::vector{node_id};
}

std::optional<LeaderEpoch> Membership::leader_epoch(const TopicPartition& partition) const {
  const broker::metadata::PartitionState* state = image ? image->partition(partition) : nullptr;
  return state != nullptr ? std::optional(LeaderEpoch{state->leader_epoch}) : std::nullopt;
}

std::map<io::Path, Membership> memberships_of(io::FileSystem& fs, std::span<const io::Path> directories,
                                              const broker::Config& settings) {
  std::vector<io::Path> distinct;
  for (const io::Path& directory : directories) {
    if (std::ranges::count(distinct, directory) == 0) distinct.push_back(directory);
  }
  std::map<io::Path, Membership> all;
  for (const std::vector<io::Path>& group : group_by_broker(fs, distinct)) {
    const Membership membership = Membership::of(fs, group, settings);
    for (const io::Path& directory : group) all.emplace(directory, membership);
  }
  return all;
}

std::vector<std::string> describe_copy_of_replicas(const Membership& membership,
                                                   std::span<const TopicPartition> partitions) {
  if (!membership.is_member()) return {};
  std::vector<std::string> warnings{
      fmt::format("the source is broker {} of a cluster. Its topic settings may be out of date, and other replicas may "
                  "have records that it lacks",
                  membership.node_id)};
  std::vector<std::string> lagging;
  for (const TopicPartition& partition : partitions) {
    const auto* state = membership.image ? membership.image->partition(partition) : nullptr;
    if (state == nullptr || std::ranges::count(state->isr, membership.node_id) > 0) continue;
    if (std::ranges::count(state->eligible_leader_replicas, membership.node_id) > 0) continue;
    lagging.push_back(partition.to_string());
  }
  if (!lagging.empty()) {
    warnings.push_back(fmt::format("broker {} was not in the ISR of {}. Prefer the copy of an in-sync replica",
                                   membership.node_id, broker::preflight::list_of(lagging)));
  }
  return warnings;
}

}  // namespace cordwood::offline
