#include "datadir/volume_entries.h"

#include <algorithm>
#include <array>

#include "storage/directory_files.h"

namespace cordwood::offline {
namespace {

constexpr auto kVolumeEntryNames = std::to_array<std::string_view>(
    {// Linux file systems and their quota files
     "lost+found", "aquota.user", "aquota.group", "quota.user", "quota.group",
     // Snapshots of NetApp, Btrfs, ZFS, CephFS and Dell's filers, and the trash of GlusterFS
     ".snapshot", "~snapshot", ".snapshots", ".zfs", ".snap", ".ckpt", ".etc", ".trashcan",
     // Synology and QNAP
     "#snapshot", "#recycle", "@eaDir", "@Recycle", "@Recently-Snapshot",
     // Volumes of macOS and Windows
     ".DS_Store", ".Trashes", ".fseventsd", ".Spotlight-V100", ".TemporaryItems", ".DocumentRevisions-V100",
     "System Volume Information", "$RECYCLE.BIN"});

}  // namespace

bool is_volume_entry(std::string_view name) {
  if (std::ranges::find(kVolumeEntryNames, name) != kVolumeEntryNames.end()) return true;
  // NFS and FUSE give these names to deleted files that are still open. A topic's name may start in the same way.
  return (name.starts_with(".nfs") || name.starts_with(".fuse_hidden")) && !storage::parse_partition_directory(name);
}

Result<std::vector<io::DirectoryEntry>> list_own_entries(io::FileSystem& fs, const io::Path& directory) {
  std::vector<io::DirectoryEntry> entries = TRY(fs.list(directory));
  std::erase_if(entries, [](const io::DirectoryEntry& entry) { return is_volume_entry(entry.name); });
  return entries;
}

}  // namespace cordwood::offline
