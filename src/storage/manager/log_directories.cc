#include "storage/manager/log_directories.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "storage/segment/open_files.h"

namespace cordwood::storage {
namespace {

// Kafka's tiered storage keeps this directory beside the partitions.
constexpr std::string_view kRemoteIndexCache = "remote-log-index-cache";

Result<void> check_identities_agree(const std::vector<LogDirectory>& directories) {
  const LogDirectory* first = nullptr;
  std::map<Uuid, io::Path> by_id;
  for (const LogDirectory& directory : directories) {
    if (!directory.meta) continue;
    if (!directory.id.is_zero()) {
      if (const auto [it, is_new] = by_id.emplace(directory.id, directory.path); !is_new) {
        return Error{Errc::invalid, fmt::format("{} and {} have the same directory.id {}", it->second, directory.path,
                                                directory.id.to_string())};
      }
    }
    if (first == nullptr) first = &directory;
    if (first->meta->cluster_id != directory.meta->cluster_id) {
      return Error{Errc::invalid, fmt::format("{} belongs to cluster {}, but {} belongs to cluster {}", first->path,
                                              first->meta->cluster_id, directory.path, directory.meta->cluster_id)};
    }
    if (first->meta->node_id != directory.meta->node_id) {
      return Error{Errc::invalid, fmt::format("{} belongs to node {}, but {} belongs to node {}", first->path,
                                              first->meta->node_id, directory.path, directory.meta->node_id)};
    }
  }
  return {};
}

}  // namespace

bool is_disk_error(const Error& error) {
  return error.code == Errc::io || error.code == Errc::no_space || error.code == Errc::not_found;
}

void sync_parent_directories(io::FileSystem& fs, const io::Path& directory) {
  for (io::Path path = directory;;) {
    io::Path parent(io::parent_of(path));
    if (parent == path || !fs.sync_directory(parent)) return;
    path = std::move(parent);
  }
}

bool leads_to_directory(const io::DirectoryEntry& entry) {
  return entry.kind == io::DirectoryEntry::Kind::directory ||
         entry.kind == io::DirectoryEntry::Kind::symlink_to_directory;
}

Result<std::unique_ptr<LogDirectories>> LogDirectories::open(LogEnvironment environment,
                                                             const std::vector<io::Path>& paths,
                                                             DirectoryAccess access) {
  if (paths.empty()) return Error{Errc::invalid, "log.dirs is empty; set it to at least one directory"};
  std::unique_ptr<LogDirectories> directories(new LogDirectories(std::move(environment), paths.size()));
  std::vector<LogDirectory> descriptions(paths.size());
  std::map<io::Path, io::Path> configured_paths;
  for (std::size_t i = 0; i < paths.size(); ++i) {
    Slot& slot = directories->slots_[i];
    slot.path = descriptions[i].path = paths[i];
    const auto open_one = [&]() -> Result<void> {
      if (access == DirectoryAccess::exclusive) {
        TRY(directories->create_and_lock(slot, configured_paths));
        return directories->read(descriptions[i]);
      }
      if (TRY(directories->env_.fs->exists(slot.path))) TRY(directories->read(descriptions[i]));
      if (descriptions[i].id.is_zero()) descriptions[i].id = Uuid::random(*directories->env_.random);
      return {};
    };
    const Result<void> opened = open_one();
    if (opened) continue;
    // Errc::exists means that a file has the directory's name.
    if (!is_disk_error(opened.error()) && opened.error().code != Errc::exists) return opened.error();
    directories->env_.logger->error("log directory {} is not served: {}", paths[i], opened.error().message());
    descriptions[i].offline = opened.error();
    slot.is_offline.store(true);
  }
  TRY(check_identities_agree(descriptions));
  {
    LogDirectories& self = *directories;
    const MutexLock lock(self.mu_);
    self.snapshots_.push_back(std::move(descriptions));
  }
  TRY(directories->check_any_online());
  return directories;
}

Result<void> LogDirectories::take(const std::string& cluster_id, NodeId node_id) {
  std::map<io::Path, io::Path> configured_paths;
  for (std::size_t i = 0; i < size(); ++i) {
    if (is_offline(i)) continue;
    const Result<void> taken = take_one(i, {cluster_id, node_id, id(i)}, configured_paths);
    if (taken) continue;
    const bool blames_disk = is_disk_error(taken.error()) || taken.error().code == Errc::exists;
    if (!blames_disk || is_out_of_descriptors(taken.error())) return taken;
    mark_offline(i, taken.error());
  }
  return check_any_online();
}

Result<void> LogDirectories::take_one(std::size_t directory, const MetaProperties& meta,
                                      std::map<io::Path, io::Path>& configured_paths) {
  TRY(create_and_lock(slots_[directory], configured_paths));
  const LogDirectory& seen = describe()[directory];
  const auto epoch_of = [](const std::optional<CleanShutdown>& mark) {
    return mark ? std::optional(mark->broker_epoch) : std::nullopt;
  };
  const std::optional<MetaProperties> stored = TRY(read_meta_properties(*env_.fs, seen.path));
  const std::optional<CleanShutdown> mark = TRY(read_clean_shutdown(*env_.fs, seen.path));
  if (stored != seen.meta || epoch_of(mark) != epoch_of(seen.clean_shutdown)) {
    return Error{Errc::locked, fmt::format("another process has used log directory {} since this broker started; "
                                           "start the broker again",
                                           seen.path)};
  }
  if (stored == meta) return {};
  TRY(write_meta_properties(*env_.fs, seen.path, meta, env_.clock->now()));
  sync_parent_directories(*env_.fs, seen.path);
  update_description(directory, [&](LogDirectory& description) { description.meta = meta; });
  return {};
}

Result<void> LogDirectories::create_and_lock(Slot& slot, std::map<io::Path, io::Path>& configured_paths) {
  const io::Path& path = slot.path;
  TRY(env_.fs->create_directories(path));
  const io::Path canonical = TRY(env_.fs->canonical(path));
  if (const auto [it, is_new] = configured_paths.emplace(canonical, path); !is_new) {
    return Error{Errc::invalid, fmt::format("log.dirs lists the same directory twice: {} and {}", it->second, path)};
  }
  Result<std::unique_ptr<io::FileLock>> lock = env_.fs->lock(io::join(path, kLockFile));
  if (!lock && lock.error().code == Errc::locked) {
    return Error{Errc::locked, fmt::format("log directory {} is in use by another process (its .lock is held)", path)};
  }
  if (!lock) return lock.error();
  slot.lock = std::move(*lock);
  return {};
}

Result<void> LogDirectories::read(LogDirectory& description) {
  const io::Path& path = description.path;
  description.meta = TRY(read_meta_properties(*env_.fs, path));
  description.id = description.meta ? description.meta->directory_id.value_or(kZeroUuid) : kZeroUuid;
  description.clean_shutdown = TRY(read_clean_shutdown(*env_.fs, path));
  for (const io::DirectoryEntry& entry : TRY(env_.fs->list(path))) {
    if (!leads_to_directory(entry) || entry.name == kMetadataPartition || entry.name == kRemoteIndexCache) continue;
    // A private copy keeps its remote objects in a folder with this prefix.
    if (parse_partition_directory(entry.name) || entry.name.starts_with(".cordwood-")) continue;
    foreign_entries_.push_back(io::join(path, entry.name));
    env_.logger->warn("ignoring {}: it is not a partition directory", foreign_entries_.back());
  }
  return {};
}

std::optional<std::size_t> LogDirectories::index_of(const io::Path& path) const {
  for (std::size_t i = 0; i < slots_.size(); ++i) {
    if (slots_[i].path == path || slots_[i].path == io::parent_of(path)) return i;
  }
  return std::nullopt;
}

const std::vector<LogDirectory>& LogDirectories::describe() const {
  const MutexLock lock(mu_);
  return snapshots_.back();
}

Result<void> LogDirectories::check_any_online() const {
  const std::vector<LogDirectory>& all = describe();
  if (std::ranges::any_of(all, [](const LogDirectory& directory) { return !directory.offline; })) return {};
  return *all.front().offline;
}

void LogDirectories::update_description(std::size_t directory, const std::function<void(LogDirectory&)>& change) {
  const MutexLock lock(mu_);
  snapshots_.push_back(snapshots_.back());
  change(snapshots_.back()[directory]);
}

Result<void> LogDirectories::format(const std::string& cluster_id, NodeId node_id) {
  for (std::size_t i = 0; i < size(); ++i) {
    const LogDirectory& directory = describe()[i];
    if (directory.meta || directory.offline) continue;
    const MetaProperties meta{cluster_id, node_id, Uuid::random(*env_.random)};
    TRY(write_meta_properties(*env_.fs, directory.path, meta, env_.clock->now()));
    update_description(i, [&](LogDirectory& description) {
      description.meta = meta;
      description.id = *meta.directory_id;
    });
  }
  return check_identities_agree(describe());
}

// The failed operation is repeated when it is requested again, and by then some descriptors may be free.
void LogDirectories::log_descriptor_shortage(const Error& why) {
  constexpr DurationNs kLogInterval = to_ns({10'000});
  const MonotonicNs now = env_.clock->monotonic();
  MonotonicNs last = shortage_logged_at_.load();
  if (now - last < kLogInterval || !shortage_logged_at_.compare_exchange_strong(last, now)) return;
  env_.logger->error(
      "{}; the process has run out of file descriptors or memory mappings with {} segments open. Raise ulimit -n or "
      "vm.max_map_count",
      why.message(), env_.open_files->count());
}

void LogDirectories::mark_offline(std::size_t directory, const Error& why) {
  if (is_out_of_descriptors(why)) return log_descriptor_shortage(why);
  if (slots_[directory].is_offline.exchange(true)) return;
  env_.logger->error("taking log directory {} offline: {}", path(directory), why.message());
  update_description(directory, [&](LogDirectory& description) { description.offline = why; });
  if (evictor_) evictor_(directory);
  Listener listener;
  {
    const MutexLock lock(mu_);
    listener = failure_listener_;
  }
  if (listener) listener(directory);
}

void LogDirectories::report_log_error(std::size_t directory, const Error& why) {
  if (why.code == Errc::not_found) {
    check_vanished(directory);
  } else {
    mark_offline(directory, why);
  }
}

bool LogDirectories::check_vanished(std::size_t directory) {
  const Result<bool> exists = env_.fs->exists(path(directory));
  if (!exists || *exists) return false;
  mark_offline(directory, Error{Errc::not_found, fmt::format("{} no longer exists", path(directory))});
  return true;
}

void LogDirectories::set_failure_listener(Listener listener) {
  const MutexLock lock(mu_);
  failure_listener_ = std::move(listener);
}

void LogDirectories::unlock() {
  for (Slot& slot : slots_) slot.lock.reset();
}

void LogDirectories::unlock_and_delete_lock_files() {
  for (Slot& slot : slots_) {
    if (!slot.lock) continue;
    // A lock file that stays behind does no harm.
    if (!slot.is_offline.load()) env_.fs->remove_file(io::join(slot.path, kLockFile)).has_value();
    slot.lock.reset();
  }
}

}  // namespace cordwood::storage
