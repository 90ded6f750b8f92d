// backup DIR TO, backup --verify TO: log directories copied with a manifest, and checked. `restore` puts them back.
#include <fcntl.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <set>
#include <utility>

#include "broker/metadata/topic_name.h"
#include "command/command.h"
#include "command/help.h"
#include "datadir/data_directory.h"
#include "datadir/named_paths.h"
#include "datadir/record_walk.h"
#include "datadir/rendering.h"
#include "datadir/token_file_name.h"
#include "datadir/unserved_partitions.h"
#include "datadir/volume_entries.h"
#include "offline/backup/backup_manifest.h"
#include "offline/backup/cluster_backup.h"
#include "offline/file_copy.h"
#include "offline/file_modes.h"
#include "offline/progress.h"
#include "offline/remote/tiered_copies.h"
#include "offline/replica/membership.h"
#include "offline/replica/replica_faults.h"
#include "remote_log/catalog/metadata_record.h"
#include "storage/directory_files.h"
#include "storage/health/lost_files.h"
#include "storage/index/offset_index.h"
#include "storage/index/time_index.h"
#include "storage/manifest/log_manifest.h"
#include "storage/segment/batch_scan.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {
namespace {

using cli::Options;
using cli::Session;

constexpr cli::OptionSpec kBackupOptions[] = {
    {.name = "verify", .help = "check the backup in DIR against its manifest instead of creating one"},
    {.name = "copy", .help = "copy closed segments instead of hard-linking them"},
    {.name = "json", .help = "print one JSON object per line"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::Positional kBackupPositionals[] = {
    {.name = "DIR",
     .help = "log directory, a comma-separated list of one broker's directories, or the data directory of "
             "'cordwood --brokers N'"},
    {.name = "TO", .help = "directory for the backup; it must be empty or not exist", .required = false},
};
constexpr cli::Grammar kBackupGrammar{
    .habit = cli::Habit::own, .options = kBackupOptions, .positionals = kBackupPositionals};

// Behind the last whole batch of a segment, or the last before damage.
Result<Offset> end_offset_of(io::FileSystem& fs, const io::Path& path, Offset base_offset) {
  const std::shared_ptr<io::File> log = TRY(fs.open(path, io::OpenMode::read));
  storage::BatchScan scan(*log, FilePosition{0}, FilePosition{TRY(log->size()).value});
  Offset end = base_offset;
  while (true) {
    const Result<std::optional<storage::BatchInfo>> batch = scan.next();
    if (!batch && batch.error().code != Errc::corrupt) return batch.error();
    if (!batch || !*batch) return end;
    end = std::max(end, Offset{record::add_wrapping((*batch)->last_offset.value, 1)});
  }
}

// `files` has the segments of each partition in their order.
Result<void> note_offsets(io::FileSystem& fs, const io::Path& backup, std::vector<BackupFile>& files) {
  std::map<std::string_view, Offset> following;  // by directory
  for (auto file = files.rbegin(); file != files.rend(); ++file) {
    const storage::SegmentFileName name = storage::parse_segment_file_name(io::file_name(file->name));
    if (name.kind != storage::SegmentFileKind::log || !name.offset) continue;
    const auto [end, is_last] = following.try_emplace(io::parent_of(file->name));
    if (is_last) end->second = TRY(end_offset_of(fs, io::join(backup, file->name), *name.offset));
    file->offsets = SegmentOffsets{*name.offset, std::exchange(end->second, *name.offset)};
  }
  return {};
}

// Returns the size of a preallocated index without the zeros after its entries. Entries increase strictly, so a binary
// search finds the first unused one.
Result<ByteCount> used_index_size(io::FileSystem& fs, const io::Path& path, ByteCount size, std::int64_t entry_size) {
  const std::shared_ptr<io::File> index = TRY(fs.open(path, io::OpenMode::read));
  ByteVector entry(static_cast<std::size_t>(entry_size));
  std::int64_t low = 0;
  std::int64_t high = size.value / entry_size;
  while (low < high) {
    const std::int64_t middle = low + (high - low) / 2;
    const std::size_t count = TRY(index->read_at(FilePosition{middle * entry_size}, entry));
    if (count == entry.size() && std::ranges::any_of(entry, [](std::byte each) { return each != std::byte{0}; })) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return ByteCount{low * entry_size};
}

// Without the marker of a clean shutdown, Cordwood and Kafka both recover the last segment, whatever the recovery
// point, and rebuild its indexes. Their unused part can therefore be left out.
Result<ByteCount> size_to_copy_of_active(io::FileSystem& fs, const io::Path& path, ByteCount size) {
  if (path.ends_with(storage::kOffsetIndexSuffix))
    return used_index_size(fs, path, size, storage::OffsetIndex::kEntrySize);
  if (path.ends_with(storage::kTimeIndexSuffix)) return used_index_size(fs, path, size, storage::TimeIndex::kEntrySize);
  return size;
}

class Backup {
  static constexpr int kMostRounds = 10;

 public:
  Backup(Session& session, const DataDirectory& data, io::Path to, bool may_link)
      : session_(session), data_(data), to_(std::move(to)), may_link_(may_link) {}

  // `label` begins the line that reports the result.
  Result<int> run(bool json, std::string_view label) {
    TRY(expect_nothing_at(session_.files, to_));
    const io::Path& first_log_dir = data_.log_dirs.front().path;
    if (!TRY(session_.files.exists(to_))) TRY(create_directory_like(session_.files, first_log_dir, to_));
    std::vector<io::Path> made;
    for (std::size_t i = 0; i < data_.log_dirs.size(); ++i) {
      made.push_back(io::join(to_, fmt::format("{}", i)));
      const Result<void> listed = list(data_.log_dirs[i].path, fmt::format("{}", i), i, 0);
      if (!listed) return undo(session_.files, made, listed.error());
    }
    ByteCount total{0};
    for (const Task& task : tasks_) total += task.size;
    Progress progress(session_, "backup", total);
    std::mutex mu;
    const auto copy_from = [&](std::size_t first) {
      return on_all_cores(tasks_.size() - first, [&](std::size_t i) -> Result<void> {
        Task& task = tasks_[first + i];
        TRY(do_task(task));
        const std::lock_guard lock(mu);
        progress.advance(task.size);
        if (session_.interrupted) return Error{Errc::closed, "interrupted"};
        return {};
      });
    };
    Result<void> copied = copy_from(0);
    for (int round = 0; copied && data_.in_use(); ++round) {
      const Result<std::size_t> first = begin_again_where_cleaned();
      if (first && *first == tasks_.size()) break;
      copied = !first                ? Result<void>(first.error())
               : round < kMostRounds ? copy_from(*first)
                                     : Error{Errc::limit,
                                             "the broker is compacting logs faster than they can be copied. Try again "
                                             "later, or stop the broker first"};
    }
    if (copied && data_.in_use()) {
      const Result<std::size_t> first = begin_catalog_again();
      copied = first ? copy_from(*first) : Result<void>(first.error());
    }
    progress.clear();
    if (!copied) return undo(session_.files, made, copied.error());
    BackupManifest manifest;
    manifest.created = session_.clock.now();
    manifest.log_dirs = static_cast<int>(data_.log_dirs.size());
    // A separate metadata directory never has the marker of a clean shutdown.
    const auto is_clean = [](const LogDirOnDisk& log_dir) { return log_dir.clean || log_dir.is_metadata_only; };
    manifest.clean = !data_.in_use() && std::ranges::all_of(data_.log_dirs, is_clean);
    manifest.running = data_.in_use();
    if (data_.log_dirs.front().meta) manifest.cluster_id = data_.log_dirs.front().meta->cluster_id;
    std::int64_t linked = 0;
    ByteCount bytes{0};
    for (const Task& task : tasks_) {
      if (task.is_gone) continue;
      manifest.files.push_back({task.name, task.result.size, task.result.crc});
      bytes += task.result.size;
      if (task.was_linked) ++linked;
    }
    // The manifest comes last, and nothing is restored without it.
    const auto write_manifest = [&]() -> Result<void> {
      TRY(note_offsets(session_.files, to_, manifest.files));
      TRY(sync_names());
      return io::write_file_atomically(session_.files, io::join(to_, kManifest), as_bytes(to_text(manifest)));
    };
    if (const Result<void> written = write_manifest(); !written) {
      return undo(session_.files, own_paths_in(session_.files, to_), written.error());
    }
    // The manifest lists the topics, so it is as private as the listing of the log directory.
    if (const auto mode = mode_for_copy(session_.files, first_log_dir, CopyUse::backup)) {
      TRY(set_mode(io::join(to_, kManifest), FileMode{mode->bits & 0666}));
    }
    const auto files = static_cast<std::int64_t>(manifest.files.size());
    if (json) {
      std::string out;
      JsonLine line(out);
      line.text("backup", to_)
          .number("files", files)
          .number("bytes", bytes.value)
          .number("linked_files", linked)
          .boolean("clean", manifest.clean);
      line.end();
      session_.out.write(out);
    } else {
      session_.out.print("{}Backed up {} ({}, {} hard-linked). {}\n", label, counted(files, "file"), human_size(bytes),
                         linked,
                         manifest.clean ? "The broker was shut down cleanly."
                         : label.starts_with(kControllerNode)
                             ? "It holds the cluster's metadata."
                             : "The broker was running or was not shut down cleanly, so the first start after a "
                               "restore runs recovery.");
    }
    return 0;
  }

 private:
  struct Task {
    io::Path from;
    std::string name;  // in the backup
    ByteCount size;    // at the time of the listing
    std::size_t log_dir = 0;
    bool is_closed = false;  // the .log of a closed segment
    bool is_gone = false;    // it left the directory meanwhile
    bool was_linked = false;
    CopiedFile result;
    bool is_active = false;  // a file of the active segment, which grows
  };

  // A start would remove a deleted partition, and begin an unfinished move again. It keeps a stray one.
  bool skips_folder(const io::Path& log_dir, const io::DirectoryEntry& entry) {
    using Kind = storage::PartitionDirectoryName::Kind;
    const auto name = storage::parse_partition_directory(entry.name);
    if (!name) return skips_in_copy(session_, "backup", log_dir, entry);
    if (name->kind == Kind::current || name->kind == Kind::stray) return false;
    session_.err.print("cordwood backup: skipped {}, which is {}{}\n", io::join(log_dir, entry.name),
                       describe_unserved(name->kind),
                       name->kind == Kind::deleted ? ". To keep its records, use `cordwood import`" : "");
    return true;
  }

  Result<void> list(const io::Path& directory, const std::string& name, std::size_t log_dir, int depth) {
    TRY(create_directory_like(session_.files, directory, io::join(to_, name)));
    const auto files = current_files(session_.files, directory);
    if (!files && files.error().code == Errc::not_found && depth > 0) return {};
    if (!files) return files.error();
    std::optional<Offset> active;
    for (const io::DirectoryEntry& entry : files->entries) {
      const storage::SegmentFileName parsed = storage::parse_segment_file_name(entry.name);
      if (parsed.kind == storage::SegmentFileKind::log && parsed.offset)
        active = std::max(active.value_or(*parsed.offset), *parsed.offset);
    }
    for (const io::DirectoryEntry& entry : files->entries) {
      if (is_volume_entry(entry.name)) continue;
      const io::Path path = files->path_of(directory, entry.name);
      const std::string to = name + "/" + entry.name;
      if (may_enter(entry, depth == 0 ? Inside::log_dir : Inside::partition)) {
        if (depth > 0 || !skips_folder(directory, entry)) TRY(list(path, to, log_dir, depth + 1));
        continue;
      }
      TRY(expect_reachable(directory, entry));
      if (entry.kind != io::DirectoryEntry::Kind::file) continue;
      const storage::SegmentFileName parsed = storage::parse_segment_file_name(entry.name);
      if (parsed.state != storage::SegmentFileState::current || entry.name.ends_with(".tmp")) continue;
      if (depth == 0 && entry.name == kInspectorTokenFile) continue;
      if (depth == 0 && (entry.name == storage::kLockFile ||
                         (entry.name == storage::kCleanShutdown && data_.log_dirs[log_dir].in_use)))
        continue;
      const auto status = session_.files.status(path);
      if (!status && status.error().code == Errc::not_found) continue;
      if (!status) return status.error();
      const bool closed =
          parsed.kind == storage::SegmentFileKind::log && parsed.offset && active && *parsed.offset < *active;
      const bool is_unclean = data_.log_dirs[log_dir].in_use || !data_.log_dirs[log_dir].clean;
      const Result<ByteCount> size = is_unclean && active && parsed.offset == active
                                         ? size_to_copy_of_active(session_.files, path, status->size)
                                         : Result<ByteCount>(status->size);
      // If the index cannot be read, the copy reports that, or notices that the file was deleted.
      tasks_.push_back({path,
                        to,
                        size ? *size : status->size,
                        log_dir,
                        closed,
                        false,
                        false,
                        {},
                        active && parsed.offset == active && parsed.kind != storage::SegmentFileKind::snapshot});
    }
    return {};
  }

  // A cleaner puts one segment in the place of several. Of a partition where that happened meanwhile the copy may have
  // the old file of one and miss the others: all of it is listed anew, behind the other tasks. Answers where those
  // begin. Retention takes segments from the front, and does no harm.
  Result<std::size_t> begin_again_where_cleaned() {
    std::map<std::string, Task> cleaned;  // by the partition's name in the backup: any of its tasks
    std::set<std::string> has_older;
    for (const Task& task : tasks_) {
      if (!task.name.ends_with(storage::kLogSuffix)) continue;
      const std::string partition(io::parent_of(task.name));
      const auto status = session_.files.status(task.from);
      if (!status && status.error().code != Errc::not_found) return status.error();
      const bool is_resized = status && (task.is_closed ? status->size != task.size : status->size < task.size);
      const bool is_cleaned =
          status ? is_resized : has_older.contains(partition) || task.from.ends_with(storage::kSwapSuffix);
      if (status) has_older.insert(partition);
      // Local retention can roll and delete the active segment of a tiered log, and the copy would then lack its end.
      const bool has_lost_end = task.is_gone && task.is_active && is_tiered(task);
      if (is_cleaned || has_lost_end) cleaned.emplace(partition, task);
    }
    return begin_again(cleaned);
  }

  bool is_tiered(const Task& task) const {
    return std::ranges::any_of(data_.partitions, [&](const PartitionOnDisk& partition) {
      return partition.is_tiered && partition.directory == io::parent_of(task.from);
    });
  }

  // The catalog of remote segments is copied last, so that it lists every segment that has left the disk meanwhile.
  Result<std::size_t> begin_catalog_again() {
    std::map<std::string, Task> catalog;
    for (const Task& task : tasks_) {
      const auto name = storage::parse_partition_directory(io::file_name(io::parent_of(task.name)));
      if (name && name->partition.topic == remote_log::kMetadataTopic) catalog.emplace(io::parent_of(task.name), task);
    }
    return begin_again(catalog);
  }

  // `partitions` has one task of each, by its name in the backup. Returns the index of the first new task.
  Result<std::size_t> begin_again(const std::map<std::string, Task>& partitions) {
    std::erase_if(tasks_, [&](const Task& task) {
      return std::ranges::any_of(partitions, [&](const auto& entry) { return task.name.starts_with(entry.first + "/"); });
    });
    const std::size_t first = tasks_.size();
    for (const auto& [partition, task] : partitions) {
      TRY(session_.files.remove_directory_tree(io::join(to_, partition)));
      TRY(list(io::Path(io::parent_of(task.from)), partition, task.log_dir, 1));
    }
    return first;
  }

  // Before the manifest says that the files are there.
  Result<void> sync_names() {
    std::set<io::Path> directories;
    for (const Task& task : tasks_) directories.insert(io::join(to_, io::parent_of(task.name)));
    for (const io::Path& directory : directories) TRY(session_.files.sync_directory(directory));
    return {};
  }

  // The segments of a running broker are copied at other moments than its manifest. Only the log start holds for the
  // copy, and the entries of the segments that the original has lost.
  Result<void> list_only_lost_segments(const io::Path& original, const io::Path& copy) {
    Offset from{0};
    if (const auto entries = session_.files.list(original)) {
      const std::set<Offset> segments = storage::offsets_of_files(*entries, storage::SegmentFileKind::log);
      for (const storage::LostFile& lost : storage::compare_with_manifest(session_.files, original, segments)) {
        if (lost.place != storage::LostFile::Place::middle) continue;
        TRY(storage::unlist_segments(session_.files, copy, std::exchange(from, lost.end), lost.base));
      }
    }
    return storage::unlist_segments(session_.files, copy, from, Offset{INT64_MAX});
  }

  Result<void> do_task(Task& task) {
    const io::Path to = io::join(to_, task.name);
    Result<CopiedFile> done = Error{Errc::io, ""};
    task.was_linked = task.is_closed && may_link_ && !may_be_cut_.contains(task.from) &&
                      ::linkat(AT_FDCWD, task.from.c_str(), AT_FDCWD, to.c_str(), AT_SYMLINK_FOLLOW) == 0;
    if (task.was_linked) {
      done = copy_file(session_.files, to, {}, task.size);
    } else {
      // Every other file may have been replaced by a rename since the listing, so its size from then means nothing.
      done = copy_file(session_.files, task.from, to, task.is_active || task.is_closed ? task.size : kWholeFile);
    }
    if (done && data_.in_use() && io::file_name(to) == storage::kLogManifestFile) {
      const auto mode = mode_for_copy(session_.files, to, CopyUse::backup);
      TRY(list_only_lost_segments(io::Path(io::parent_of(task.from)), io::Path(io::parent_of(to))));
      done = copy_file(session_.files, to, {}, kWholeFile);
      if (done) TRY(set_mode(to, mode));
    }
    if (!done && done.error().code == Errc::not_found) {
      task.is_gone = true;
      return {};
    }
    task.result = TRY(std::move(done));
    return {};
  }

  Session& session_;
  const DataDirectory& data_;
  const io::Path to_;
  const bool may_link_;
  const std::set<io::Path> may_be_cut_ = segments_to_recover(data_);
  std::vector<Task> tasks_;
};

// `node` names the node in the backup of a cluster, and is otherwise empty.
Result<int> verify_backup(Session& session, const io::Path& backup, bool json, const std::string& node) {
  const BackupManifest manifest = TRY(read_manifest(session.files, backup));
  ByteCount total{0};
  for (const BackupFile& file : manifest.files) total += file.size;
  Progress progress(session, "verify", total);
  std::mutex mu;
  std::vector<std::string> wrong(manifest.files.size());
  const auto check = [&](std::size_t i) -> Result<void> {
    const BackupFile& file = manifest.files[i];
    const io::Path path = io::join(backup, file.name);
    const auto status = session.files.status(path);
    if (!status) {
      wrong[i] = status.error().message();
    } else if (status->size != file.size) {
      wrong[i] = fmt::format("the size is {} bytes, but the manifest says {}", status->size, file.size);
    } else if (const auto read = copy_file(session.files, path, {}, file.size); !read) {
      wrong[i] = read.error().message();
    } else if (read->crc != file.crc || read->size != file.size) {
      wrong[i] = fmt::format("the checksum is {:#010x}, but the manifest says {:#010x}", read->crc, file.crc);
    }
    const std::lock_guard lock(mu);
    progress.advance(file.size);
    return {};
  };
  TRY(on_all_cores(manifest.files.size(), check));
  progress.clear();
  std::int64_t bad = 0;
  for (std::size_t i = 0; i < wrong.size(); ++i) {
    if (wrong[i].empty()) continue;
    ++bad;
    const std::string name = node.empty() ? manifest.files[i].name : io::join(node, manifest.files[i].name);
    if (json) {
      std::string out;
      JsonLine line(out);
      line.text("file", name).text("says", wrong[i]);
      line.end();
      session.out.write(out);
    } else {
      session.out.print("{}: {}\n", name, wrong[i]);
    }
  }
  if (!json)
    session.out.print("{}{}, {}: {}\n", node.empty() ? "" : node + ": ",
                      counted(static_cast<std::int64_t>(manifest.files.size()), "file"), human_size(total),
                      bad == 0 ? "all match the manifest" : fmt::format("{} failed the check", counted(bad, "file")));
  return bad == 0 ? 0 : 1;
}

Result<int> verify_backup_or_cluster(Session& session, const io::Path& backup, bool json) {
  const std::optional<ClusterManifest> cluster = TRY(read_cluster_manifest(session.files, backup));
  if (!cluster) return verify_backup(session, backup, json, "");
  int code = 0;
  for (const ClusterNode& node : cluster->nodes) {
    const int of_node = TRY(verify_backup(session, io::join(backup, node.name), json, node.name));
    code = std::max(code, of_node);
  }
  return code;
}

void warn_of_running_broker(Session& session, const DataDirectory& data) {
  session.err.print(
      "cordwood backup: a broker is using the directory, so the backup will look as if that broker had crashed\n");
  if (data.image->topic(std::string(broker::metadata::kTransactionState)) == nullptr) return;
  session.err.print(
      "cordwood backup: partitions are copied at different moments, so a transaction that ends "
      "meanwhile may be incomplete or hanging in the backup. To avoid that, stop the broker or its "
      "transactional producers first.\n");
}

void warn_of_other_nodes(Session& session, const DataDirectory& data) {
  const Membership membership = Membership::of(session.files, data.paths());
  if (membership.role == NodeRole::controller) {
    session.err.print(
        "cordwood backup: node {} is a controller of other brokers. Copy it after them, because they "
        "cannot start under a controller that is older than they are\n",
        membership.node_id);
  }
  std::vector<TopicPartition> partitions;
  for (const PartitionOnDisk& partition : data.partitions) partitions.push_back(partition.partition);
  for (const std::string& warning : describe_copy_of_replicas(membership, partitions)) {
    session.err.print("cordwood backup: {}\n", warning);
  }
}

Result<int> copy_node(const Options& options, Session& session, const DataDirectory& data, const io::Path& to,
                      std::string_view label) {
  for (const LogDirOnDisk& log_dir : data.log_dirs) TRY(expect_complete_copy(session.files, log_dir.path));
  for (const std::string& warning : data.warnings) session.err.print("cordwood backup: {}\n", warning);
  for (const PartitionOnDisk& partition : data.partitions) {
    const auto warning = describe_marked_replica(session.files, partition.directory);
    if (warning) session.err.print("cordwood backup: {}\n", *warning);
  }
  for (const std::string& warning : describe_absent_directories(data)) {
    session.err.print("cordwood backup: the backup is incomplete: {}\n", warning);
  }
  warn_of_remote_records(session, data);
  if (data.metadata_dir.empty() && !data.log_dirs.front().is_of_zookeeper) {
    session.err.print(
        "cordwood backup: no metadata log was found. If it is in a separate directory, pass both: DIR,METADATA\n");
  }
  // Links are the kernel's: another file system under the session has none.
  const bool may_link = !options.has("copy") && dynamic_cast<io::PosixFileSystem*>(&session.files) != nullptr;
  return Backup(session, data, to, may_link).run(options.has("json"), label);
}

Result<int> backup_cluster(const Options& options, Session& session, const std::vector<io::Path>& roots,
                           const ClusterManifest& cluster, const io::Path& to) {
  for (const io::Path& root : roots) TRY(expect_outside(session.files, to, root));
  TRY(expect_nothing_at(session.files, to));
  if (!TRY(session.files.exists(to))) TRY(create_directory_like(session.files, roots.front(), to));
  std::vector<io::Path> made;
  bool has_warned = false;
  const auto copy_all = [&]() -> Result<void> {
    for (const ClusterNode& node : cluster.nodes) {
      const std::string directories = fmt::format("{}", fmt::join(node.directories_in(roots), ","));
      const DataDirectory data = TRY(open_data_directory(session.files, directories));
      if (data.in_use() && !std::exchange(has_warned, true)) warn_of_running_broker(session, data);
      made.push_back(io::join(to, node.name));
      TRY(copy_node(options, session, data, made.back(), node.name + ": "));
    }
    return write_cluster_manifest(session.files, to, cluster);
  };
  if (const Result<void> copied = copy_all(); !copied) return undo(session.files, made, copied.error());
  return 0;
}

Result<int> backup_directory(const Options& options, Session& session) {
  const std::vector<std::string>& words = options.words();
  if (options.has("verify")) {
    if (words.size() != 1) return Error{Errc::invalid, "--verify takes one argument: the backup directory"};
    return verify_backup_or_cluster(session, words.front(), options.has("json"));
  }
  if (words.size() != 2)
    return Error{Errc::invalid, "expected two arguments: the log directory and the backup directory"};
  const std::vector<io::Path> roots = named_paths(session.files, words.front());
  if (const std::optional<ClusterManifest> cluster = TRY(find_local_cluster(session.files, roots))) {
    return backup_cluster(options, session, roots, *cluster, words[1]);
  }
  const DataDirectory data = TRY(open_data_directory(session.files, words.front()));
  for (const LogDirOnDisk& log_dir : data.log_dirs) {
    if (!log_dir.is_whole)
      return Error{
          Errc::invalid,
          fmt::format("a single partition cannot be backed up. Pass the whole log directory, {}", log_dir.path)};
    TRY(expect_outside(session.files, words[1], log_dir.path));
  }
  if (data.in_use()) warn_of_running_broker(session, data);
  warn_of_other_nodes(session, data);
  return copy_node(options, session, data, words[1], "");
}

int run_backup(const cli::Command& self, const cli::Words& words, Session& session) {
  return cli::run_own(self, words, session, backup_directory);
}

}  // namespace

extern const cli::Command backup_command{
    .name = "backup",
    .summary = "back up log directories, or verify a backup",
    .details =
        "The backup contains a manifest with the size and checksum of every file. Closed segments are "
        "hard-linked if the file system allows it, so they use no extra space until the broker deletes the "
        "originals. Use --copy for an independent copy.\n"
        "You can back up a running broker. The result is what a crash at that moment would leave. Logs that "
        "are compacted during the backup are copied again.\n"
        "Of a tiered topic, the backup has the local segments and the catalog, but not the remote objects.\n"
        "Stray partitions are included. Deleted partitions and unfinished moves are skipped with a warning.\n"
        "The data directory of 'cordwood --brokers N' is copied whole: first the brokers, then the controller.",
    .grammar = &kBackupGrammar,
    .run = run_backup,
};

}  // namespace cordwood::offline
