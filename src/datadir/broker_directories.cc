#include "datadir/broker_directories.h"

#include <algorithm>
#include <optional>

#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"

namespace cordwood::offline {
namespace {

bool holds_metadata_log(io::FileSystem& fs, const io::Path& directory) {
  const Result<bool> exists = fs.exists(io::join(directory, kMetadataPartition));
  return exists && *exists;
}

std::optional<storage::MetaProperties> readable_identity(io::FileSystem& fs, const io::Path& directory) {
  const auto meta = storage::read_meta_properties(fs, directory);
  return meta ? *meta : std::nullopt;
}

// A directory without a readable meta.properties could belong to any broker.
bool may_share_broker(io::FileSystem& fs, const io::Path& a, const io::Path& b) {
  if (holds_metadata_log(fs, a) && holds_metadata_log(fs, b)) return false;
  const auto meta_a = readable_identity(fs, a);
  const auto meta_b = readable_identity(fs, b);
  if (!meta_a || !meta_b) return true;
  const bool is_copy = meta_a->directory_id && meta_a->directory_id == meta_b->directory_id;
  return meta_a->cluster_id == meta_b->cluster_id && meta_a->node_id == meta_b->node_id && !is_copy;
}

}  // namespace

bool is_separate_metadata_dir(io::FileSystem& fs, const io::Path& directory) {
  if (!holds_metadata_log(fs, directory)) return false;
  const auto entries = fs.list(directory);
  return entries && std::ranges::none_of(*entries, [](const io::DirectoryEntry& entry) {
           const auto name = storage::parse_partition_directory(entry.name);
           return entry.name == storage::kRecoveryPointCheckpoint ||
                  (name && name->partition.topic != kClusterMetadata);
         });
}

std::string local_cluster_advice(io::FileSystem& fs, const io::Path& directory) {
  const io::Path first_broker = io::join(directory, "broker-1");
  const Result<bool> exists = fs.exists(io::join(first_broker, storage::kMetaProperties));
  if (!exists || !*exists) return "";
  return ". It holds a cluster, so pass the folder of a broker, such as " + first_broker;
}

broker::Config config_for_directories(io::FileSystem& fs, std::span<const io::Path> directories,
                                      broker::Config settings) {
  const auto with_log = std::ranges::find_if(directories, [&](const io::Path& d) { return holds_metadata_log(fs, d); });
  if (with_log != directories.end()) {
    settings.metadata_log_dir = *with_log;
  } else if (const io::Path configured = settings.metadata_log_dir; !configured.empty()) {
    const auto fits = [&](const io::Path& directory) { return may_share_broker(fs, directory, configured); };
    if (!holds_metadata_log(fs, configured) || !std::ranges::all_of(directories, fits))
      settings.metadata_log_dir.clear();
  }
  settings.log_dirs.assign(directories.begin(), directories.end());
  if (directories.size() > 1 && with_log != directories.end() && is_separate_metadata_dir(fs, *with_log)) {
    std::erase(settings.log_dirs, *with_log);
  }
  if (!settings.given.contains("node.id")) {
    for (const io::Path& directory : directories) {
      if (const auto meta = readable_identity(fs, directory)) settings.node_id = meta->node_id;
    }
  }
  return settings;
}

std::vector<std::vector<io::Path>> group_by_broker(io::FileSystem& fs, std::span<const io::Path> directories) {
  std::vector<std::vector<io::Path>> groups;
  for (const io::Path& directory : directories) {
    const auto group = std::ranges::find_if(groups, [&](const std::vector<io::Path>& members) {
      return std::ranges::all_of(members,
                                 [&](const io::Path& member) { return may_share_broker(fs, member, directory); });
    });
    if (group == groups.end()) {
      groups.push_back({directory});
    } else {
      group->push_back(directory);
    }
  }
  return groups;
}

}  // namespace cordwood::offline
