#include "storage/manager/maintenance/linked_directory.h"

#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/manifest/log_manifest.h"
#include "storage/recovery/damaged_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

bool is_file_of_a_log(std::string_view name) {
  constexpr std::string_view kTemporarySuffix = ".tmp";
  if (name.ends_with(kTemporarySuffix)) name.remove_suffix(kTemporarySuffix.size());
  if (name == kLeaderEpochCheckpoint || name == kPartitionMetadata || name == kLogManifestFile) return true;
  const SegmentFileName parsed = parse_segment_file_name(name);
  return parsed.offset && parsed.kind != SegmentFileKind::other;
}

}  // namespace

Result<std::optional<io::Path>> link_target(io::FileSystem& fs, const io::Path& path) {
  if (!TRY(fs.exists(path))) return std::optional<io::Path>();
  const io::Path parent = TRY(fs.canonical(io::Path(io::parent_of(path))));
  io::Path target = TRY(fs.canonical(path));
  if (target == io::join(parent, io::file_name(path))) return std::optional<io::Path>();
  return std::optional(std::move(target));
}

Result<std::vector<std::string>> remove_log_files(io::FileSystem& fs, const io::Path& directory) {
  std::vector<std::string> others;
  for (const io::DirectoryEntry& entry : TRY(fs.list(directory))) {
    const io::Path path = io::join(directory, entry.name);
    if (entry.kind == io::DirectoryEntry::Kind::directory && entry.name == kDamagedDirectory) {
      TRY(fs.remove_directory_tree(path));
    } else if (entry.kind == io::DirectoryEntry::Kind::file && is_file_of_a_log(entry.name)) {
      const Result<void> removed = fs.remove_file(path);
      if (!removed && removed.error().code != Errc::not_found) return removed.error();
    } else {
      others.push_back(entry.name);
    }
  }
  return others;
}

}  // namespace cordwood::storage
