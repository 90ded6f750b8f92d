#include "offline/file_copy.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>

#include "base/crc32c.h"
#include "base/parallel.h"
#include "datadir/data_directory.h"
#include "datadir/record_walk.h"
#include "datadir/volume_entries.h"

namespace cordwood::offline {
namespace {

constexpr ByteCount kCopyWindow{1 * MiB};

bool is_all_zeros(BytesView bytes) {
  return bytes.empty() || (bytes.front() == std::byte{0} && std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0);
}

}  // namespace

Result<CopiedFile> copy_file(io::FileSystem& fs, const io::Path& from, const io::Path& to, ByteCount size,
                             CopyUse use) {
  const std::optional<FileMode> mode = to.empty() ? std::nullopt : mode_for_copy(fs, from, use);
  const auto source = TRY(fs.open(from, io::OpenMode::read));
  std::shared_ptr<io::File> target;
  if (!to.empty()) target = TRY(fs.open(to, io::OpenMode::create_new));
  TRY(set_mode(to, mode));
  CopiedFile copied;
  if (size == kWholeFile) size = TRY(source->size());
  ByteVector window(static_cast<std::size_t>(std::min(size, kCopyWindow).value));
  while (copied.size < size) {
    const auto wanted = static_cast<std::size_t>(std::min(size - copied.size, kCopyWindow).value);
    const FilePosition at{copied.size.value};
    const std::size_t count = TRY(source->read_at(at, MutableBytesView(window).first(wanted)));
    if (count == 0) break;
    const BytesView bytes = BytesView(window).first(count);
    // The indexes of an active segment are made at full length and mostly holes: they stay holes.
    if (target != nullptr && !is_all_zeros(bytes)) TRY(target->write_at(at, bytes));
    copied.crc = crc32c(bytes, copied.crc);
    copied.size += ByteCount{static_cast<std::int64_t>(count)};
  }
  if (target != nullptr) {
    TRY(target->truncate(copied.size));
    TRY(target->sync());
    TRY(target->close());
  }
  return copied;
}

Result<void> expect_nothing_at(io::FileSystem& fs, const io::Path& path) {
  if (!TRY(fs.exists(path))) return {};
  const auto entries = TRY(list_own_entries(fs, path));
  if (entries.empty()) return {};
  return Error{Errc::exists, fmt::format("{} is not empty: it contains {}", path, entries.front().name)};
}

Result<void> mark_incomplete_copy(io::FileSystem& fs, const io::Path& log_dir) {
  const auto file = TRY(fs.open(io::join(log_dir, kIncompleteCopyFile), io::OpenMode::create));
  TRY(file->close());
  return fs.sync_directory(log_dir);
}

Result<void> mark_complete_copy(io::FileSystem& fs, const io::Path& log_dir) {
  TRY(fs.remove_file(io::join(log_dir, kIncompleteCopyFile)));
  return fs.sync_directory(log_dir);
}

Result<void> expect_complete_copy(io::FileSystem& fs, const io::Path& log_dir) {
  // The caller reports a directory that it cannot read.
  const Result<bool> is_marked = fs.exists(io::join(log_dir, kIncompleteCopyFile));
  if (!is_marked || !*is_marked) return {};
  return Error{Errc::invalid, fmt::format("{} is an incomplete copy: `cordwood restore` or `cordwood repair --output` "
                                          "has not finished it. Delete the copy, and run that command again", log_dir)};
}

std::vector<io::Path> own_paths_in(io::FileSystem& fs, const io::Path& directory) {
  std::vector<io::Path> paths;
  if (const auto entries = list_own_entries(fs, directory)) {
    for (const io::DirectoryEntry& entry : *entries) paths.push_back(io::join(directory, entry.name));
  }
  std::ranges::partition(paths, [](const io::Path& path) { return io::file_name(path) != kIncompleteCopyFile; });
  return paths;
}

bool skips_in_copy(cli::Session& session, std::string_view command, const io::Path& log_dir,
                   const io::DirectoryEntry& entry) {
  if (entry.kind != io::DirectoryEntry::Kind::directory || storage::parse_partition_directory(entry.name)) return false;
  const auto listed = session.files.list(io::join(log_dir, entry.name));
  if (listed) return false;
  session.err.print("cordwood {}: skipped a folder that is not a partition and cannot be read: {}\n", command,
                    listed.error().message());
  return true;
}

std::set<io::Path> segments_to_recover(const DataDirectory& data) {
  std::set<io::Path> files;
  for (const PartitionOnDisk& partition : data.partitions) {
    const LogDirOnDisk& log_dir = data.log_dirs[partition.log_dir];
    if (log_dir.clean || log_dir.in_use) continue;
    for (auto segment = partition.segments.rbegin(); segment != partition.segments.rend(); ++segment) {
      files.insert(partition.log_file(*segment));
      if (segment->base_offset <= partition.recovery_point.value_or(Offset{0})) break;
    }
  }
  return files;
}

std::vector<std::string> describe_absent_directories(const DataDirectory& data) {
  std::vector<std::string> warnings;
  const auto registered = data.image->brokers.find(data.config.node_id);
  if (registered == data.image->brokers.end()) return warnings;
  for (const Uuid& id : registered->second.log_dirs) {
    const auto is_it = [&](const LogDirOnDisk& log_dir) { return log_dir.meta && log_dir.meta->directory_id == id; };
    if (std::ranges::any_of(data.log_dirs, is_it)) continue;
    warnings.push_back(
        fmt::format("the broker also has a log directory with directory.id={}, which was not given", id.to_string()));
  }
  return warnings;
}

Error undo(io::FileSystem& fs, const std::vector<io::Path>& made, const Error& why) {
  for (const io::Path& path : made) {
    const Result<io::FileStatus> status = fs.status(path);
    const Result<void> removed =
        status && !status->is_directory ? fs.remove_file(path) : fs.remove_directory_tree(path);
    if (!removed) {
      return Error{why.code, fmt::format("{}; {} is incomplete and could not be cleaned up. Delete it before you try "
                                         "again", why.message(), path)};
    }
  }
  constexpr std::string_view kDeleted = "; the partial copy was deleted";
  // The copy of a cluster is undone in two steps.
  return why.message().ends_with(kDeleted) ? why : Error{why.code, why.message() + std::string(kDeleted)};
}

Result<void> on_all_cores(std::size_t count, const std::function<Result<void>(std::size_t)>& work) {
  return try_parallel_for(count, walking_threads(), work);
}

}  // namespace cordwood::offline
