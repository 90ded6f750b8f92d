#include "offline/backup/restore.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>

#include "offline/backup/backup_manifest.h"
#include "offline/backup/restored_replicas.h"
#include "offline/backup/topic_origin.h"
#include "offline/file_copy.h"
#include "offline/file_modes.h"
#include "offline/preflight_gate.h"
#include "offline/replica/membership.h"

namespace cordwood::offline {
namespace {

// Each node's folder may be the mount point of an empty volume. Returns those that exist.
Result<std::set<io::Path>> expect_no_cluster_at(io::FileSystem& fs, const ClusterManifest& cluster,
                                                const std::vector<io::Path>& roots) {
  std::set<io::Path> folders;
  for (const ClusterNode& node : cluster.nodes) {
    for (const io::Path& folder : node.directories_in(roots)) {
      TRY(expect_nothing_at(fs, folder));
      if (TRY(fs.exists(folder))) folders.insert(folder);
    }
  }
  for (const io::Path& root : roots) {
    const std::vector<io::Path> paths = own_paths_in(fs, root);
    const auto is_folder = [&](const io::Path& path) { return folders.contains(path); };
    if (paths.empty() || !std::ranges::all_of(paths, is_folder)) TRY(expect_nothing_at(fs, root));
  }
  return folders;
}

}  // namespace

void print_restore_note(cli::Session& session, std::string_view text) {
  session.err.print("cordwood restore: {}\n", text);
}

Result<void> mark_complete_copies(io::FileSystem& fs, const std::vector<io::Path>& targets) {
  for (const io::Path& target : targets) TRY(mark_complete_copy(fs, target));
  return {};
}

Result<void> require_directory_count(std::size_t in_backup, std::size_t given) {
  if (in_backup == given) return {};
  return Error{Errc::invalid, fmt::format("the number of log directories is {} in the backup but {} on the command "
                                          "line. Give the same number, separated by commas",
                                          in_backup, given)};
}

Result<void> restore_node(cli::Session& session, Restore& restore, const std::vector<io::Path>& targets) {
  const Membership membership = restore.membership_of_backup();
  TRY(restore.restore_everything(membership.role));
  switch (membership.role) {
    case NodeRole::single_node:
      // Cordwood does not change a directory with features that it lacks.
      if (!require_safe_change(session, "restore", targets, std::nullopt)) break;
      return restore.skip_ahead();
    case NodeRole::member:
      print_restore_note(session,
                         fmt::format("broker {} belongs to a cluster, so its replicas are marked as restored. At its "
                                     "next start it catches up with the other replicas, and it leads only if none of "
                                     "them has a better log. If you restore every node, restart all clients",
                                     membership.node_id));
      return {};
    case NodeRole::controller:
      print_restore_note(session,
                         fmt::format("node {} is a controller of other brokers, which do not start under a controller "
                                     "that is older than they are. Restore them too, from the same time, and restart "
                                     "all clients",
                                     membership.node_id));
      return {};
    case NodeRole::unknown:
      break;
  }
  print_restore_note(session,
                     "the backup has no metadata log that Cordwood can change, so leader epochs and producer "
                     "ids will be used again. Restart all clients");
  return {};
}

Result<RestoredTotals> restore_nodes(cli::Session& session, const io::Path& backup, const ClusterManifest& cluster,
                                     const std::vector<io::Path>& roots, const RestoreFile& restore_file) {
  io::FileSystem& fs = session.files;
  TRY(require_directory_count(cluster.roots, roots.size()));
  const std::set<io::Path> mount_points = TRY(expect_no_cluster_at(fs, cluster, roots));
  std::vector<io::Path> made;
  std::vector<std::vector<io::Path>> were_running;
  RestoredTotals totals;
  // The controller comes last, so an interrupted restore leaves a directory that no cluster starts on.
  const auto restore_all = [&]() -> Result<void> {
    for (const io::Path& root : roots) {
      if (!TRY(fs.exists(root))) TRY(create_directory_like(fs, backup, root));
    }
    for (const ClusterNode& node : cluster.nodes) {
      const bool is_controller = node.name == kControllerNode;
      const std::vector<io::Path> targets = node.directories_in(roots);
      const BackupManifest manifest = TRY(read_manifest(fs, io::join(backup, node.name)));
      TRY(require_directory_count(static_cast<std::size_t>(manifest.log_dirs), targets.size()));
      made.insert(made.end(), targets.begin(), targets.end());
      Restore restore(session, io::join(backup, node.name), manifest, targets, restore_file);
      TRY(restore.restore_everything(is_controller ? NodeRole::controller : NodeRole::member));
      if (is_controller) TRY(restore.skip_ahead());
      if (!is_controller && manifest.running.value_or(false)) were_running.push_back(targets);
      totals.files += restore.copied_files();
      totals.bytes += restore.copied_bytes();
    }
    const auto image = TRY(read_origin_metadata(fs, made.back()));
    std::map<TopicPartition, std::size_t> created;
    for (const std::vector<io::Path>& log_dirs : were_running) {
      if (!image) break;
      for (const TopicPartition& partition : TRY(create_late_replicas(fs, *image, log_dirs))) ++created[partition];
    }
    for (const auto& [partition, count] : created) {
      if (count < image->partition(partition)->replicas.size()) continue;
      print_restore_note(session, fmt::format("no broker had {} when it was copied, so the partition starts empty",
                                              partition.to_string()));
    }
    for (const io::Path& root : roots) TRY(fs.sync_directory(root));
    return mark_complete_copies(fs, made);
  };
  if (const Result<void> restored = restore_all(); !restored) {
    std::erase_if(made, [&](const io::Path& folder) { return mount_points.contains(folder); });
    for (const io::Path& folder : mount_points) std::ranges::move(own_paths_in(fs, folder), std::back_inserter(made));
    return undo(fs, made, restored.error());
  }
  return totals;
}

Result<void> restore_whole_backup(cli::Session& session, const io::Path& backup, const std::vector<io::Path>& targets,
                                  const RestoreFile& restore_file) {
  if (const std::optional<ClusterManifest> cluster = TRY(read_cluster_manifest(session.files, backup))) {
    TRY(restore_nodes(session, backup, *cluster, targets, restore_file));
    return {};
  }
  const BackupManifest manifest = TRY(read_manifest(session.files, backup));
  TRY(require_directory_count(static_cast<std::size_t>(manifest.log_dirs), targets.size()));
  Restore restore(session, backup, manifest, targets, restore_file);
  TRY(restore_node(session, restore, targets));
  return mark_complete_copies(session.files, targets);
}

}  // namespace cordwood::offline
