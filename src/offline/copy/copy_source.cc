#include "offline/copy/copy_source.h"

#include <fmt/format.h>

#include <cstddef>
#include <span>
#include <string>
#include <utility>

#include "datadir/named_paths.h"
#include "datadir/rendering.h"
#include "offline/backup/backup_manifest.h"
#include "offline/backup/cluster_backup.h"
#include "offline/file_copy.h"
#include "offline/replica/membership.h"
#include "storage/directory_files.h"

namespace cordwood::offline {
namespace {

std::vector<io::Path> numbered_folders(const io::Path& parent, std::size_t count) {
  std::vector<io::Path> folders;
  for (std::size_t i = 0; i < count; ++i) folders.push_back(io::join(parent, std::to_string(i)));
  return folders;
}

// An unfinished backup has no manifest yet, which read_manifest() then reports.
Result<bool> is_backup_of_node(io::FileSystem& fs, const io::Path& path) {
  if (TRY(fs.exists(io::join(path, storage::kMetaProperties)))) return false;
  if (TRY(fs.exists(io::join(path, kManifest)))) return true;
  return fs.exists(io::join(io::join(path, "0"), storage::kMetaProperties));
}

Result<DataDirectory> open_source_node(io::FileSystem& fs, std::span<const io::Path> directories) {
  for (const io::Path& directory : directories) TRY(expect_complete_copy(fs, directory));
  DataDirectory data = TRY(open_data_directories(fs, directories));
  for (const LogDirOnDisk& log_dir : data.log_dirs) {
    if (log_dir.is_whole) continue;
    return Error{Errc::invalid, fmt::format("it is not a data directory, but is named like a partition of {}; pass the "
                                            "directory that holds meta.properties",
                                            log_dir.path)};
  }
  return data;
}

Result<void> require_single_node(io::FileSystem& fs, const CopySource& source) {
  const Membership membership = Membership::of(fs, source.nodes.front().data.paths());
  const bool is_only_controller = membership.role == NodeRole::controller &&
                                  !(membership.image && membership.image->brokers.contains(membership.node_id));
  if (!membership.is_member() && !is_only_controller) return {};
  const std::string topics =
      fmt::format("{}`cordwood restore BACKUP DIR '*' --with-groups`", source.backup ? "" : "`cordwood backup` and ");
  return Error{Errc::invalid,
               fmt::format("it belongs to node {} of a cluster, which cannot run alone. If that is a cluster of "
                           "--brokers, pass the directory that holds all of its nodes. Otherwise, make a single node "
                           "from a broker's topics with {}",
                           membership.node_id, topics)};
}

Result<void> require_broker_count(const std::optional<ClusterManifest>& cluster, std::optional<std::int32_t> brokers) {
  if (!cluster && !brokers) return {};
  if (!cluster) return Error{Errc::invalid, "it holds a single node; start it without --brokers"};
  const std::int64_t count = std::ssize(cluster->nodes) - 1;
  if (brokers == count) return {};
  return Error{Errc::invalid,
               fmt::format("it holds a cluster of {}; start it with --brokers {}", counted(count, "broker"), count)};
}

}  // namespace

Result<CopySource> open_copy_source(io::FileSystem& fs, std::string_view source, std::optional<std::int32_t> brokers,
                                    const io::Path& target) {
  const std::vector<io::Path> paths = named_paths(fs, source);
  CopySource found;
  std::optional<ClusterManifest> cluster;
  std::vector<io::Path> roots = paths;
  if (paths.size() == 1) {
    const io::Path& path = paths.front();
    cluster = TRY(read_cluster_manifest(fs, path));
    if (cluster || TRY(is_backup_of_node(fs, path))) found.backup = path;
  }
  if (!found.backup) {
    cluster = TRY(find_local_cluster(fs, paths));
  } else if (!cluster) {
    const BackupManifest manifest = TRY(read_manifest(fs, *found.backup));
    roots = numbered_folders(*found.backup, static_cast<std::size_t>(manifest.log_dirs));
  }
  const std::size_t root_count = cluster ? cluster->roots : roots.size();
  found.target_roots = root_count == 1 ? std::vector{target} : numbered_folders(target, root_count);

  if (!cluster) {
    DataDirectory data = TRY(open_source_node(fs, roots));
    found.nodes.push_back({std::move(data), found.target_roots});
    TRY(require_single_node(fs, found));
  } else {
    for (const ClusterNode& node : cluster->nodes) {
      const std::vector<io::Path> directories =
          found.backup ? numbered_folders(io::join(*found.backup, node.name), node.roots.size())
                       : node.directories_in(roots);
      DataDirectory data = TRY(open_source_node(fs, directories));
      found.nodes.push_back({std::move(data), node.directories_in(found.target_roots)});
    }
  }
  TRY(require_broker_count(cluster, brokers));
  for (const io::Path& path : paths) TRY(expect_outside(fs, target, path));
  return found;
}

}  // namespace cordwood::offline
