#include "offline/copy/private_copy.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <set>
#include <string>
#include <utility>

#include "command/command.h"
#include "command/session.h"
#include "datadir/broker_directories.h"
#include "datadir/named_paths.h"
#include "datadir/token_file_name.h"
#include "datadir/volume_entries.h"
#include "io/sharing/file_sharing.h"
#include "offline/backup/restore.h"
#include "offline/copy/copy_source.h"
#include "offline/file_copy.h"
#include "offline/remote/tiered_copies.h"
#include "remote_log/catalog/metadata_record.h"
#include "storage/directory_files.h"

namespace cordwood::offline {
namespace {

// A folder, or a file in the state in which it was listed.
struct SourceEntry {
  io::Path from;
  io::Path to;
  bool is_directory = false;
  ByteCount size = {};
  TimestampMs modified = {};
  bool operator==(const SourceEntry&) const = default;
};

// Other folders may be large, like a remote store, and no broker reads them.
bool is_opened_at_start(const io::DirectoryEntry& folder) {
  using Kind = storage::PartitionDirectoryName::Kind;
  const auto name = storage::parse_partition_directory(folder.name);
  return name && (name->kind == Kind::current || name->kind == Kind::future);
}

Result<void> list_source_folder(io::FileSystem& fs, const io::Path& from, const io::Path& to, Inside inside,
                                std::vector<SourceEntry>& entries) {
  entries.push_back({.from = from, .to = to, .is_directory = true});
  for (const io::DirectoryEntry& entry : TRY(list_own_entries(fs, from))) {
    TRY(expect_reachable(from, entry));
    const io::Path path = io::join(from, entry.name);
    if (may_enter(entry, inside) && (inside == Inside::partition || is_opened_at_start(entry))) {
      TRY(list_source_folder(fs, path, io::join(to, entry.name), Inside::partition, entries));
    }
    const bool is_of_process = entry.name == storage::kLockFile || entry.name == kInspectorTokenFile;
    if (entry.kind != io::DirectoryEntry::Kind::file || is_of_process) continue;
    const io::FileStatus status = TRY(fs.status(path));
    entries.push_back({.from = path, .to = io::join(to, entry.name), .size = status.size, .modified = status.modified});
  }
  return {};
}

// Only these are hard-linked. Cordwood would unshare any other file at once, and Kafka would change it in place.
std::set<io::Path> linkable_segments(const CopySource& source) {
  std::set<io::Path> linkable;
  for (const CopySource::Node& node : source.nodes) {
    const std::set<io::Path> unsettled = segments_to_recover(node.data);
    for (const PartitionOnDisk& partition : node.data.partitions) {
      for (std::size_t i = 0; i + 1 < partition.segments.size(); ++i) {
        io::Path file = partition.log_file(partition.segments[i]);
        if (!unsettled.contains(file)) linkable.insert(std::move(file));
      }
    }
  }
  return linkable;
}

PrivateCopy describe_private_copy(io::FileSystem& fs, const CopySource& source) {
  PrivateCopy copy;
  const CopySource::Node& first = source.nodes.front();
  const bool is_cluster = source.nodes.size() > 1;
  const auto root_of = [&](const io::Path& path) { return is_cluster ? io::Path(io::parent_of(path)) : path; };
  const broker::Config placed = config_for_directories(fs, first.targets, {});
  for (const io::Path& log_dir : placed.log_dirs) copy.log_dirs.push_back(root_of(log_dir));
  if (!placed.metadata_log_dir.empty() && placed.metadata_log_dir != placed.log_dirs.front()) {
    copy.metadata_log_dir = root_of(placed.metadata_log_dir);
  }
  if (!is_cluster) copy.node_id = placed.node_id;

  const auto catalog = source.nodes.back().data.image->topic(std::string(remote_log::kMetadataTopic));
  if (catalog) copy.catalog_partitions = static_cast<std::int32_t>(catalog->partitions.size());
  copy.uses_remote_storage = catalog || std::ranges::any_of(first.data.partitions, &PartitionOnDisk::is_tiered);
  return copy;
}

class PrivateCopier {
 public:
  PrivateCopier(const CopySource& source, const CopyEnvironment& environment)
      : source_(source), env_(environment), linkable_(linkable_segments(source)) {}

  Result<PrivateCopy> run() {
    TRY(source_.backup ? restore_from_backup() : copy_directories());
    PrivateCopy copy = describe_private_copy(env_.files, source_);
    // The original may be started later and delete its objects. A restore has written this mark already.
    if (copy.uses_remote_storage && !source_.backup) {
      for (const CopySource::Node& node : source_.nodes) TRY(mark_copy_as_sharing(session_, "--from", node.targets));
    }
    return copy;
  }

 private:
  Result<void> clone(const io::Path& from, const io::Path& to, ByteCount size) const {
    if (env_.stop_requested()) return Error{Errc::closed, "the copy was abandoned"};
    TRY(io::clone_file(from, to, {size, linkable_.contains(from), env_.stop_requested}));
    return {};
  }

  Result<void> restore_from_backup() {
    const auto restore_file = [this](const io::Path& from, const io::Path& to, ByteCount size) -> Result<CopiedFile> {
      TRY(clone(from, to, size));
      return copy_file(env_.files, to, {}, size);
    };
    return restore_whole_backup(session_, *source_.backup, source_.target_roots, restore_file);
  }

  // A clean stop deletes .lock, so the source cannot be locked without a change. It is listed twice instead.
  Result<void> copy_directories() const {
    const std::vector<SourceEntry> entries = TRY(list_stopped_source());
    Result<void> copied = copy_entries(entries);
    if (!copied && copied.error().code == Errc::closed) return copied;
    if (TRY(list_stopped_source()) == entries) return copied;
    return Error{Errc::locked, "it changed while it was copied; keep its broker stopped, or pass a backup of it"};
  }

  Result<std::vector<SourceEntry>> list_stopped_source() const {
    std::vector<SourceEntry> entries;
    for (const CopySource::Node& node : source_.nodes) {
      for (std::size_t i = 0; i < node.targets.size(); ++i) {
        const io::Path& log_dir = node.data.log_dirs[i].path;
        TRY(require_stopped(log_dir));
        TRY(list_source_folder(env_.files, log_dir, node.targets[i], Inside::log_dir, entries));
      }
    }
    return entries;
  }

  Result<void> require_stopped(const io::Path& log_dir) const {
    const Result<bool> is_locked = env_.files.is_locked(io::join(log_dir, storage::kLockFile));
    if (!is_locked) return is_locked.error().code == Errc::not_found ? Result<void>() : is_locked.error();
    if (!*is_locked) return {};
    return Error{Errc::locked, fmt::format("{} is in use by a running broker or tool (its .lock is held); stop that "
                                           "process, or pass a backup from `cordwood backup`",
                                           log_dir)};
  }

  Result<void> copy_entries(const std::vector<SourceEntry>& entries) const {
    for (const SourceEntry& entry : entries) {
      if (entry.is_directory) TRY(env_.files.create_directories(entry.to));
    }
    return on_all_cores(entries.size(), [&](std::size_t i) {
      return entries[i].is_directory ? Result<void>() : clone(entries[i].from, entries[i].to, entries[i].size);
    });
  }

  const CopySource& source_;
  const CopyEnvironment& env_;
  const std::set<io::Path> linkable_;

  // The shared steps of `restore` print advice for a permanent copy, which is dropped. clone() notices a stop request.
  cli::MemoryInput no_input_{""};
  cli::MemoryOutput notes_;
  const std::atomic<bool> never_interrupted_ = false;
  const cli::CommandList no_commands_{{}};
  cli::Session session_{env_.clock, env_.random, env_.files,         no_input_, notes_,
                        notes_,     nullptr,     never_interrupted_, "",        no_commands_};
};

}  // namespace

Result<PrivateCopy> make_private_copy(std::string_view source, std::optional<std::int32_t> brokers,
                                      const io::Path& target, const CopyEnvironment& environment) {
  const CopySource found = TRY(open_copy_source(environment.files, source, brokers, target));
  for (const CopySource::Node& node : found.nodes) {
    for (const std::string& warning : describe_absent_directories(node.data)) {
      environment.logger.warn("the copy is incomplete: {}", warning);
    }
  }
  return PrivateCopier(found, environment).run();
}

}  // namespace cordwood::offline
