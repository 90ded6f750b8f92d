#include "broker/metadata/controller/directory_identity.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "broker/metadata/controller/adoption.h"
#include "broker/metadata/log/metadata_log.h"
#include "storage/directory_files.h"

namespace cordwood::broker::metadata {
namespace {

struct Contents {
  bool partitions = false;    // of topics
  bool metadata_log = false;  // __cluster_metadata-0
  bool any() const { return partitions || metadata_log; }
};

Result<Contents> contents_of(io::FileSystem& fs, const io::Path& directory) {
  Contents contents;
  for (const auto& entry : TRY(fs.list(directory))) {
    using Kind = io::DirectoryEntry::Kind;
    if (entry.kind != Kind::directory && entry.kind != Kind::symlink_to_directory) continue;
    if (entry.name == kMetadataPartition) {
      contents.metadata_log = true;
    } else if (storage::parse_partition_directory(entry.name)) {
      contents.partitions = true;
    }
  }
  return contents;
}

Error refused(std::string sentence) { return Error{Errc::invalid, std::move(sentence)}; }

Result<void> check_meta(const storage::LogDirectory& directory, const ControllerOptions& options,
                        const std::optional<std::string>& cluster_id) {
  io::Path file = io::join(directory.path, storage::kMetaProperties);
  if (directory.meta->node_id != options.node_id) {
    return refused(fmt::format("{0}: stored node id {1} does not match the configured node.id {2}. Set node.id={1}, or "
                               "use this node's own directories",
                               file, directory.meta->node_id, options.node_id));
  }
  if (cluster_id && directory.meta->cluster_id != *cluster_id) {
    return refused(fmt::format("Invalid cluster.id in: {}. Expected {}, but read {}. Make log.dirs and metadata.log.dir "
                               "name directories of one cluster",
                               file, *cluster_id, directory.meta->cluster_id));
  }
  return {};
}

// Returns the position in log.dirs of the directory at `path`, however the two are spelled.
std::optional<std::size_t> find_directory(io::FileSystem& fs, const storage::LogManager& logs, const io::Path& path) {
  const std::vector<storage::LogDirectory>& directories = logs.directories();
  const Result<io::Path> wanted = fs.canonical(path);
  for (std::size_t i = 0; i < directories.size(); ++i) {
    if (directories[i].path == path) return i;
    const Result<io::Path> canonical = fs.canonical(directories[i].path);
    if (wanted && canonical && *wanted == *canonical) return i;
  }
  return std::nullopt;
}

// A metadata.log.dir outside log.dirs.
struct SeparateDirectory {
  storage::LogDirectory directory;
  std::shared_ptr<io::FileLock> lock;
};

// Creates the directory if it is absent, locks it as Kafka does, and reads its identity.
Result<SeparateDirectory> take_separate_directory(io::FileSystem& fs, const std::vector<storage::LogDirectory>& log_dirs,
                                                  const ControllerOptions& options) {
  const io::Path& path = options.metadata_dir;
  const auto unusable = [&](const Error& why) {
    if (why.code == Errc::locked) {
      return Error{why.code, fmt::format("metadata log directory {} is in use by another process (its .lock is held). "
                                         "Stop that process, or set another metadata.log.dir",
                                         path)};
    }
    return Error{why.code, fmt::format("{}. Set metadata.log.dir to a directory that this user can write", why.message())};
  };
  if (const Result<void> created = fs.create_directories(path); !created) return unusable(created.error());
  Result<std::unique_ptr<io::FileLock>> lock = fs.lock(io::join(path, storage::kLockFile));
  if (!lock) return unusable(lock.error());
  SeparateDirectory separate{{}, std::move(*lock)};
  separate.directory.path = path;
  const auto meta = storage::read_meta_properties(fs, path);
  if (!meta) {
    return Error{meta.error().code, fmt::format("{}. Restore the file from a backup", meta.error().message())};
  }
  separate.directory.meta = *meta;
  if (!*meta || !(*meta)->directory_id) return separate;
  separate.directory.id = *(*meta)->directory_id;
  for (const storage::LogDirectory& other : log_dirs) {
    if (other.id != separate.directory.id) continue;
    return refused(fmt::format("{} has the same directory.id {} as {}. Each directory needs its own: give the log "
                               "directory a new one from `cordwood storage random-uuid`",
                               io::join(path, storage::kMetaProperties), other.id.to_string(), other.path));
  }
  return separate;
}

Result<void> format_separate_directory(const storage::LogEnvironment& environment, storage::LogDirectory& directory,
                                       const std::string& cluster_id, NodeId node_id) {
  directory.id = Uuid::random(*environment.random);
  directory.meta = storage::MetaProperties{cluster_id, node_id, directory.id};
  return storage::write_meta_properties(*environment.fs, directory.path, *directory.meta, environment.clock->now());
}

// A new log directory's own name is in its parent, and so on upwards: without this a power cut takes the whole directory.
// Parents that we may not open were not made by us.
void sync_names_above(io::FileSystem& fs, const io::Path& directory) {
  for (io::Path path = directory;;) {
    io::Path parent(io::parent_of(path));
    if (parent == path || !fs.sync_directory(parent)) return;
    path = std::move(parent);
  }
}

// Whether a snapshot or the log itself says what the cluster is.
Result<bool> has_records(io::FileSystem& fs, const io::Path& log_dir) {
  io::Path directory = io::join(log_dir, kMetadataPartition);
  if (!TRY(fs.exists(directory))) return false;
  if (!TRY(list_snapshots(fs, directory)).empty()) return true;
  for (const auto& entry : TRY(fs.list(directory))) {
    if (!entry.name.ends_with(".log")) continue;
    if (TRY(fs.status(io::join(directory, entry.name))).size.value > 0) return true;
  }
  return false;
}

// Whether there is anything from which the metadata could come. The voters alone are not enough: a crash while formatting
// leaves them so.
Result<bool> has_metadata(io::FileSystem& fs, const io::Path& log_dir) {
  if (TRY(fs.exists(io::join(log_dir, kBootstrapCheckpoint)))) return true;
  if (TRY(has_records(fs, log_dir))) return true;
  io::Path zero = io::join(io::join(log_dir, kMetadataPartition), snapshot_file_name({}));
  if (!TRY(fs.exists(zero))) return false;
  return !TRY(read_snapshot_file(fs, zero)).records.empty();
}

}  // namespace

Result<DirectoryIdentity> identify_directories(const storage::LogEnvironment& environment, storage::LogManager& logs,
                                               const ControllerOptions& options) {
  io::FileSystem& fs = *environment.fs;
  std::optional<std::string> cluster_id = options.cluster_id;
  std::vector<io::Path> without_meta;
  io::Path with_partitions;  // one of them, for the sentence
  std::vector<MetadataRecord> adopted;
  std::vector<std::string> holdings;  // "DIR holds partitions", for each directory with data
  const std::optional<std::size_t> position = find_directory(fs, logs, options.metadata_dir);
  std::optional<SeparateDirectory> separate;
  if (!position) separate = TRY(take_separate_directory(fs, logs.directories(), options));
  std::vector<storage::LogDirectory> all = logs.directories();
  if (separate) all.push_back(separate->directory);
  const io::Path metadata_path = position ? all[*position].path : options.metadata_dir;
  for (const storage::LogDirectory& directory : all) {
    if (directory.offline) continue;
    Contents contents = TRY(contents_of(fs, directory.path));
    if (contents.any()) {
      const bool is_separate = separate && directory.path == metadata_path;
      holdings.push_back(fmt::format("{}{} holds {}", is_separate ? "metadata.log.dir " : "", directory.path,
                                     contents.metadata_log ? "a metadata log" : "partitions"));
    }
    if (contents.partitions && separate && directory.path == metadata_path) {
      environment.logger->warn("{} holds partitions, but it is not in log.dirs, so they are not served. Add it to log.dirs "
                               "to serve them",
                               directory.path);
    } else if (contents.partitions) {
      with_partitions = directory.path;
    }
    if (contents.metadata_log && directory.path != metadata_path) {
      return refused(fmt::format("{0} holds {1}, but the metadata log directory is {2}. Set metadata.log.dir={0}; if that "
                                 "{1} is a stale copy, move it out of log.dirs instead",
                                 directory.path, kMetadataPartition, metadata_path));
    }
    if (!directory.meta) {
      without_meta.push_back(directory.path);
      continue;
    }
    TRY(check_meta(directory, options, cluster_id));
    if (!cluster_id) cluster_id = directory.meta->cluster_id;
  }

  if (!without_meta.empty() && !holdings.empty()) {
    return refused(
        fmt::format("No `meta.properties` found in {}, although {}. If a volume "
                    "belongs there, mount it. If the file was lost, restore it from a backup. If the directory is new, "
                    "run `cordwood storage format --ignore-formatted -t {} -c <server.properties>`{}",
                    without_meta.front(), fmt::join(holdings, " and "), cluster_id.value_or("<cluster id>"),
                    separate && separate->directory.meta ? ". For a new cluster, set metadata.log.dir to an empty directory too" : ""));
  }
  if (!without_meta.empty()) {
    if (!cluster_id) cluster_id = Uuid::random(*environment.random).to_string();
    TRY(logs.format(*cluster_id, options.node_id));
    if (separate && !separate->directory.meta) {
      TRY(format_separate_directory(environment, separate->directory, *cluster_id, options.node_id));
    }
    for (const io::Path& directory : without_meta) sync_names_above(fs, directory);
  }

  const storage::LogDirectory* metadata_dir = position ? &logs.directories()[*position] : &separate->directory;
  if (const std::optional<Error>& why = metadata_dir->offline) {
    return Error{why->code, fmt::format("{}. The broker cannot start without its metadata log: make {} readable and "
                                        "writable for this user",
                                        why->message(), metadata_dir->path)};
  }
  if (!cluster_id) return refused("no log directory is online; check the directories in log.dirs");
  // Also when only the bootstrap files are there: a take-over that was cut short goes on.
  if (!with_partitions.empty() && !TRY(has_records(fs, metadata_dir->path))) {
    adopted = TRY(adopted_records(environment, logs, options.node_id));
    environment.logger->warn(
        "{} holds partitions, but there is no metadata log in {}. This broker adopts the partitions as topics, which "
        "keep all their records until you set retention.ms, retention.bytes or cleanup.policy. If the metadata log is "
        "in a separate directory, stop the broker and set metadata.log.dir",
        with_partitions, metadata_dir->path);
    for (const MetadataRecord& record : adopted) {
      if (const auto* topic = std::get_if<TopicRecord>(&record.body)) {
        environment.logger->info("adopted topic {} with id {}", topic->name, topic->topic_id.to_string());
      }
    }
  }
  if (!TRY(has_metadata(fs, metadata_dir->path))) {
    BootstrapFiles files{options.node_id, metadata_dir->id, options.controller_listener, default_bootstrap_records()};
    TRY(write_bootstrap_files(fs, metadata_dir->path, files, environment.clock->now()));
  }
  return DirectoryIdentity{*cluster_id, metadata_dir->path, metadata_dir->id, std::move(adopted),
                           separate.has_value(), separate ? separate->lock : nullptr};
}

Result<DirectoryIdentity> identify_controller_directory(const storage::LogEnvironment& environment,
                                                        const ControllerOptions& options,
                                                        std::vector<MetadataRecord> features) {
  io::FileSystem& fs = *environment.fs;
  SeparateDirectory taken = TRY(take_separate_directory(fs, {}, options));
  storage::LogDirectory& directory = taken.directory;
  if (directory.meta) {
    TRY(check_meta(directory, options, options.cluster_id));
  } else if (TRY(contents_of(fs, directory.path)).any()) {
    return refused(fmt::format("No `meta.properties` found in {}, although it holds data. Restore the file from a backup, "
                               "or give the controller an empty directory",
                               directory.path));
  } else {
    const std::string cluster_id = options.cluster_id ? *options.cluster_id : Uuid::random(*environment.random).to_string();
    TRY(format_separate_directory(environment, directory, cluster_id, options.node_id));
    sync_names_above(fs, directory.path);
  }
  if (!TRY(has_metadata(fs, directory.path))) {
    const BootstrapFiles files{options.node_id, directory.id, options.controller_listener, std::move(features)};
    TRY(write_bootstrap_files(fs, directory.path, files, environment.clock->now()));
  }
  return DirectoryIdentity{directory.meta->cluster_id, directory.path, directory.id, {}, true, taken.lock};
}

}  // namespace cordwood::broker::metadata
