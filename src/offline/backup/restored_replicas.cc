#include "offline/backup/restored_replicas.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>

#include "broker/directory_claim.h"
#include "datadir/broker_directories.h"
#include "offline/file_copy.h"
#include "offline/file_modes.h"
#include "offline/opened_logs.h"
#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/health/replica_health.h"
#include "storage/manifest/log_manifest.h"

namespace cordwood::offline {
namespace {

Result<bool> has_partition_directory(io::FileSystem& fs, std::span<const io::Path> log_dirs,
                                     const TopicPartition& partition) {
  for (const io::Path& log_dir : log_dirs) {
    if (TRY(fs.exists(io::join(log_dir, partition.to_string())))) return true;
  }
  return false;
}

// The directory that the metadata names for the replica, or else the first one that may hold partitions.
io::Path directory_for_replica(io::FileSystem& fs, const broker::metadata::PartitionState& state, NodeId node_id,
                               std::span<const io::Path> log_dirs) {
  const auto index = static_cast<std::size_t>(std::ranges::find(state.replicas, node_id) - state.replicas.begin());
  for (const io::Path& log_dir : log_dirs) {
    const auto meta = storage::read_meta_properties(fs, log_dir);
    if (meta && *meta && index < state.directories.size() && (*meta)->directory_id == state.directories[index]) {
      return log_dir;
    }
  }
  return config_for_directories(fs, log_dirs, {}).log_dirs.front();
}

// Records that either side has deleted stay deleted.
Result<void> raise_log_start(io::FileSystem& fs, const TopicPartition& partition, const io::Path& source_dir,
                             const io::Path& log_dir) {
  auto saved = TRY(storage::read_offset_checkpoint(fs, io::join(source_dir, storage::kLogStartCheckpoint)));
  storage::correct_log_start(fs, source_dir, partition, saved);
  const io::Path path = io::join(log_dir, storage::kLogStartCheckpoint);
  storage::OffsetsByPartition log_starts = TRY(storage::read_offset_checkpoint(fs, path));
  if (!saved.contains(partition) && !log_starts.contains(partition)) return {};
  Offset& start = log_starts.try_emplace(partition, Offset{0}).first->second;
  if (saved.contains(partition)) start = std::max(start, saved.at(partition));
  TRY(storage::set_listed_log_start(fs, io::join(log_dir, partition.to_string()), start));
  return storage::write_offset_checkpoint(fs, path, log_starts);
}

Result<void> add_short_replica(io::FileSystem& fs, const TopicPartition& partition, const io::Path& source,
                               const io::Path& log_dir, const CopyPartition& copy) {
  const io::Path target = io::join(log_dir, partition.to_string());
  TRY(create_directory_like(fs, source, target));
  // The mark comes first, so that a crash cannot leave a copy that counts as complete.
  storage::ReplicaHealth health = TRY(storage::read_replica_health(fs, source));
  health.add({.is_short = true, .cause = "restored from a backup", .may_diverge = true});
  TRY(storage::add_replica_faults(fs, target, health));
  TRY(copy(partition, target));
  TRY(fs.sync_directory(log_dir));
  TRY(raise_log_start(fs, partition, io::Path(io::parent_of(source)), log_dir));
  return copy_file_modes(fs, source, target);
}

}  // namespace

Result<ReplicaCopies> restore_into_member(io::FileSystem& fs, const Membership& member,
                                          std::span<const io::Path> log_dirs,
                                          const std::map<TopicPartition, io::Path>& sources,
                                          const CopyPartition& copy) {
  std::vector<std::unique_ptr<io::FileLock>> locks;
  for (const io::Path& log_dir : log_dirs) locks.push_back(TRY(lock_log_directory(fs, log_dir)));
  if (!member.image) {
    return Error{Errc::invalid,
                 "the broker has no readable copy of the cluster's metadata. Start and stop it once, "
                 "and pass all its directories, separated by commas"};
  }
  ReplicaCopies copies;
  for (const auto& [partition, source] : sources) {
    const std::optional<Uuid> topic_id = TRY(storage::read_partition_metadata(fs, source));
    if (broker::claim_of(*member.image, member.node_id, partition, topic_id) != storage::DirectoryClaim::ours) {
      copies.skipped.push_back(
          fmt::format("{} was skipped: broker {} is not one of its replicas, or the topic was deleted. To read a "
                      "deleted topic, restore it into an empty directory",
                      partition.to_string(), member.node_id));
      continue;
    }
    if (TRY(has_partition_directory(fs, log_dirs, partition))) {
      copies.skipped.push_back(
          fmt::format("{} was skipped, because the broker has it. To replace it, move it out of "
                      "the log directory first",
                      partition.to_string()));
      continue;
    }
    const io::Path log_dir = directory_for_replica(fs, *member.image->partition(partition), member.node_id, log_dirs);
    TRY(storage::remove_clean_shutdown(fs, log_dir));
    if (const Result<void> added = add_short_replica(fs, partition, source, log_dir, copy); !added) {
      return undo(fs, {io::join(log_dir, partition.to_string())}, added.error());
    }
    copies.restored.push_back(partition);
  }
  return copies;
}

Result<std::vector<TopicPartition>> create_late_replicas(io::FileSystem& fs, const broker::metadata::Image& controller,
                                                         std::span<const io::Path> log_dirs) {
  const NodeId node_id = config_for_directories(fs, log_dirs, {}).node_id;
  std::vector<TopicPartition> created;
  for (const auto& [name, topic] : controller.topics) {
    for (const auto& [index, state] : topic->partitions) {
      const TopicPartition partition{name, index};
      if (std::ranges::count(state.replicas, node_id) == 0) continue;
      if (TRY(has_partition_directory(fs, log_dirs, partition))) continue;
      const io::Path log_dir = directory_for_replica(fs, state, node_id, log_dirs);
      const io::Path directory = io::join(log_dir, partition.to_string());
      TRY(create_directory_like(fs, log_dir, directory));
      TRY(storage::write_partition_metadata(fs, directory, topic->id));
      TRY(fs.sync_directory(log_dir));
      created.push_back(partition);
    }
  }
  return created;
}

}  // namespace cordwood::offline
