#include "broker/cluster/member_directories.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "broker/lifecycle/role.h"
#include "storage/manager/log_directories.h"

namespace cordwood::broker {
namespace {

Result<std::string> agreed_cluster_id(const std::vector<storage::LogDirectory>& directories,
                                      const std::optional<std::string>& configured) {
  std::optional<std::string> cluster_id = configured;
  for (const storage::LogDirectory& directory : directories) {
    if (!directory.meta) continue;
    if (!cluster_id) cluster_id = directory.meta->cluster_id;
    if (directory.meta->cluster_id == *cluster_id) continue;
    return Error{Errc::invalid, fmt::format("Invalid cluster.id in: {}. Expected {}, but read {}. Make log.dirs and "
                                            "metadata.log.dir name directories of one cluster",
                                            io::join(directory.path, storage::kMetaProperties), *cluster_id,
                                            directory.meta->cluster_id)};
  }
  // An empty directory may be the mount point of a missing volume, so formatted ones beside it do not vouch for it.
  const auto unformatted = std::ranges::find_if(directories, [](const auto& directory) { return !directory.meta; });
  if (configured || unformatted == directories.end()) return *cluster_id;
  return Error{Errc::invalid,
               fmt::format("No `meta.properties` found in {}. If a volume belongs there, mount it. If the directory "
                           "is new, run `cordwood storage format --ignore-formatted -t {} -c <server.properties>`, or "
                           "set CLUSTER_ID if the broker is configured through environment variables{}",
                           unformatted->path, cluster_id.value_or("<cluster id>"),
                           cluster_id ? "" : ". The cluster id is in the meta.properties of each controller")};
}

std::int64_t common_clean_shutdown_epoch(const std::vector<storage::LogDirectory>& directories) {
  const auto epoch_of = [](const storage::LogDirectory& directory) -> std::int64_t {
    return directory.clean_shutdown && !directory.offline ? directory.clean_shutdown->broker_epoch : -1;
  };
  const std::int64_t first = epoch_of(directories.front());
  const bool all_agree = std::ranges::all_of(directories, [&](const auto& other) { return epoch_of(other) == first; });
  return all_agree ? first : -1;
}

// The directories need not exist yet.
bool name_one_directory(io::FileSystem& fs, const io::Path& a, const io::Path& b) {
  const Result<io::Path> canonical_a = fs.canonical(a);
  const Result<io::Path> canonical_b = fs.canonical(b);
  if (canonical_a && canonical_b) return *canonical_a == *canonical_b;
  return std::filesystem::path(a + "/").lexically_normal() == std::filesystem::path(b + "/").lexically_normal();
}

Error unusable_metadata_dir(const io::Path& path, const Error& why) {
  return {why.code, fmt::format("{}. The broker cannot start without its metadata log: make {} readable and writable "
                                "for this user",
                                why.message(), path)};
}

}  // namespace

MemberDirectories::MemberDirectories(storage::LogEnvironment environment, NodeId node_id, storage::LogManager& logs)
    : environment_(std::move(environment)), node_id_(node_id), logs_(logs) {}

Result<std::unique_ptr<MemberDirectories>> MemberDirectories::identify(const storage::LogEnvironment& environment,
                                                                       const Config& config,
                                                                       storage::LogManager& logs) {
  std::unique_ptr<MemberDirectories> self(new MemberDirectories(environment, config.node_id, logs));
  const std::vector<storage::LogDirectory> all = TRY(self->locate_metadata_dir(configured_metadata_dir(config)));
  self->cluster_id_ = TRY(agreed_cluster_id(all, config.cluster_id));
  self->clean_shutdown_epoch_ = common_clean_shutdown_epoch(logs.directories());
  return self;
}

Result<std::vector<storage::LogDirectory>> MemberDirectories::locate_metadata_dir(const io::Path& configured) {
  io::FileSystem& fs = *environment_.fs;
  std::vector<storage::LogDirectory> all = logs_.directories();
  const auto log_dir = std::ranges::find_if(
      all, [&](const storage::LogDirectory& directory) { return name_one_directory(fs, directory.path, configured); });
  if (log_dir != all.end()) {
    if (log_dir->offline) return unusable_metadata_dir(log_dir->path, *log_dir->offline);
    metadata_dir_ = log_dir->path;
    metadata_directory_id_ = log_dir->id;
  } else {
    const auto meta = storage::read_meta_properties(fs, configured);
    if (!meta) return unusable_metadata_dir(configured, meta.error());
    metadata_dir_ = configured;
    metadata_directory_id_ =
        *meta && (*meta)->directory_id ? *(*meta)->directory_id : Uuid::random(*environment_.random);
    separate_metadata_dir_ = storage::LogDirectory{.path = configured, .meta = *meta, .id = metadata_directory_id_};
    all.push_back(*separate_metadata_dir_);
  }
  std::erase_if(all, [](const storage::LogDirectory& directory) { return directory.offline.has_value(); });
  return all;
}

std::vector<Uuid> MemberDirectories::online_directory_ids() const {
  std::vector<Uuid> ids;
  for (const storage::LogDirectory& directory : logs_.directories()) {
    if (!directory.offline) ids.push_back(directory.id);
  }
  std::ranges::sort(ids);
  return ids;
}

Result<void> MemberDirectories::take() {
  for (const storage::LogDirectory& directory : logs_.directories()) {
    if (directory.meta || directory.offline) continue;
    environment_.logger->info("formatting {} for cluster {}", directory.path, cluster_id_);
  }
  TRY(logs_.take_directories(cluster_id_, node_id_));
  if (separate_metadata_dir_) {
    const Result<void> taken = take_separate_metadata_dir();
    return taken || taken.error().code == Errc::locked ? taken : unusable_metadata_dir(metadata_dir_, taken.error());
  }
  const auto holder = std::ranges::find(logs_.directories(), metadata_dir_, &storage::LogDirectory::path);
  if (holder->offline) return unusable_metadata_dir(metadata_dir_, *holder->offline);
  return {};
}

Result<void> MemberDirectories::take_separate_metadata_dir() {
  io::FileSystem& fs = *environment_.fs;
  TRY(fs.create_directories(metadata_dir_));
  Result<std::unique_ptr<io::FileLock>> lock = fs.lock(io::join(metadata_dir_, storage::kLockFile));
  if (!lock && lock.error().code != Errc::locked) return lock.error();
  if (!lock || TRY(storage::read_meta_properties(fs, metadata_dir_)) != separate_metadata_dir_->meta) {
    return Error{Errc::locked, fmt::format("metadata log directory {} is in use by another process. Stop that "
                                           "process, or set another metadata.log.dir",
                                           metadata_dir_)};
  }
  metadata_dir_lock_ = *std::move(lock);
  const storage::MetaProperties meta{cluster_id_, node_id_, metadata_directory_id_};
  if (separate_metadata_dir_->meta == meta) return {};
  TRY(storage::write_meta_properties(fs, metadata_dir_, meta, environment_.clock->now()));
  storage::sync_parent_directories(fs, metadata_dir_);
  return {};
}

Result<void> MemberDirectories::release_unused(std::int64_t broker_epoch) {
  Result<void> outcome;
  for (const storage::LogDirectory& directory : logs_.directories()) {
    if (directory.offline || !directory.clean_shutdown) continue;
    Result<void> written = storage::write_clean_shutdown(*environment_.fs, directory.path, {broker_epoch});
    if (outcome) outcome = std::move(written);
  }
  logs_.release_directories();
  return outcome;
}

void MemberDirectories::unlock_metadata_dir() {
  if (!metadata_dir_lock_) return;
  // A lock file that stays behind does no harm.
  environment_.fs->remove_file(io::join(metadata_dir_, storage::kLockFile)).has_value();
  metadata_dir_lock_.reset();
}

}  // namespace cordwood::broker
