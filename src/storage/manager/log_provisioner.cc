#include "storage/manager/log_provisioner.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "io/open_file_errors.h"
#include "storage/directory_files.h"
#include "storage/health/log_integrity.h"
#include "storage/manifest/log_manifest.h"
#include "storage/segment/open_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {

// --- creation ---

Result<std::shared_ptr<PartitionLog>> LogProvisioner::get_or_create(const NewLog& request) {
  Result<std::shared_ptr<PartitionLog>> log = find_or_create(request);
  if (log) {
    retries_.succeeded();
  } else if (is_shortage(log.error())) {
    retries_.failed(request.partition);
  }
  return log;
}

Result<std::shared_ptr<PartitionLog>> LogProvisioner::find_or_create(const NewLog& request) {
  std::shared_ptr<PartitionLog> log = deps_.registry.find(request.partition);
  if (!log) {
    const MutexLock lock(mu_);
    // A log that finishes loading enters the registry before it stops being pending, so this order cannot miss it.
    const PendingLogPtr pending = deps_.pending.find(request.partition);
    log = deps_.registry.find(request.partition);
    if (!log) {
      if (deps_.registry.is_shutting_down()) return Error{Errc::closed, "the log manager has shut down"};
      if (!pending) return create(request);
      // A new, empty log in its place would lose the records on disk.
      return Error{Errc::closed, fmt::format("the log of {} {}", request.partition.to_string(),
                                             pending->has_failed.load() ? "could not be opened" : "is still loading")};
    }
  }
  TRY(log->set_topic_id(request.topic_id));
  return log;
}

Result<std::shared_ptr<PartitionLog>> LogProvisioner::create(const NewLog& request) {
  const TopicPartition& partition = request.partition;
  TRY(deps_.checkpoints.purge_stale_entries(partition));
  TRY(delete_half_created(partition));
  Error last_error{Errc::closed, "every log directory is offline"};
  for (const std::size_t directory : rank_directories(preferred_directory(request))) {
    // Opening the log would create a vanished directory again, empty.
    if (deps_.directories.check_vanished(directory)) continue;
    // An earlier log with this name may have left an entry in the cleaner's checkpoint.
    deps_.cleaner.truncated(partition, directory, Offset{0});
    if (deps_.directories.is_offline(directory)) continue;
    const io::Path path = io::join(deps_.directories.path(directory), partition.to_string());
    const Result<bool> existed = env_.fs->exists(path);
    if (existed && *existed) TRY(check_owner(request, path));
    Result<std::shared_ptr<PartitionLog>> log = open_new_log(request, path);
    if (log) {
      requested_directories_.erase(partition);
      const RegisteredLog entry{*log, directory};
      deps_.watcher.watch(entry);
      if (deps_.registry.add(entry)) return log;
      // No other directory is tried: the next start would find the partition in both.
      entry.log->close_abruptly();
      return Error{Errc::closed, fmt::format("{} was created, but its log directory has gone offline", path)};
    }
    last_error = log.error();
    if (!is_disk_error(last_error)) return last_error;
    if (existed && !*existed) half_created_.emplace(partition, path);
    if (last_error.code != Errc::no_space) deps_.directories.mark_offline(directory, last_error);
    if (is_out_of_descriptors(last_error)) break;  // the next directory would fail the same way
  }
  return last_error;
}

// On a volume that ignores case, the directory may be that of an open log, and opening it again would change its files.
Result<void> LogProvisioner::check_owner(const NewLog& request, const io::Path& path) const {
  const Result<std::optional<Uuid>> read = read_partition_metadata(*env_.fs, path);
  if (!read && is_out_of_descriptors(read.error())) return read.error();
  // Opening the log reports a file that cannot be read.
  const Uuid owner = read ? read->value_or(request.topic_id) : request.topic_id;
  if (owner == request.topic_id) return {};
  Error error{Errc::invalid,
              fmt::format("{} belongs to topic id {}, not {}", path, owner.to_string(), request.topic_id.to_string())};
  for (const RegisteredLog& entry : deps_.registry.entries()) {
    if (entry.log->topic_id() != owner) continue;
    error.what += fmt::format(
        "; it holds the topic {}. If the file system ignores case, delete the topic {} and "
        "choose another name",
        entry.log->partition().topic, request.partition.topic);
    break;
  }
  return error;
}

Result<std::shared_ptr<PartitionLog>> LogProvisioner::open_new_log(const NewLog& request, const io::Path& path) {
  OpenOptions options;
  options.config = request.config;
  options.producer = request.producer;
  options.last_stop = StopKind::clean;
  if (request.faults != nullptr) {
    TRY(env_.fs->create_directories(path));
    TRY(write_replica_health(*env_.fs, path, *request.faults));
    TRY(env_.fs->sync_directory(io::Path(io::parent_of(path))));
  }
  std::shared_ptr<PartitionLog> log = TRY(PartitionLog::open(env_, path, request.partition, options));
  if (request.faults != nullptr) log->integrity().set_health(*request.faults);
  TRY(log->set_topic_id(request.topic_id));
  return log;
}

void LogProvisioner::request_directory(const TopicPartition& partition, std::size_t directory) {
  constexpr std::size_t kMaxRequestedDirectories = 10'000;
  const MutexLock lock(mu_);
  if (requested_directories_.size() >= kMaxRequestedDirectories)
    requested_directories_.erase(requested_directories_.begin());
  requested_directories_[partition] = directory;
}

std::optional<Uuid> LogProvisioner::preferred_directory(const NewLog& request) const {
  const auto requested = requested_directories_.find(request.partition);
  if (requested == requested_directories_.end() || deps_.directories.is_cordoned(requested->second)) {
    return request.preferred_directory;
  }
  return deps_.directories.id(requested->second);
}

std::vector<std::size_t> LogProvisioner::rank_directories(std::optional<Uuid> preferred) const {
  const std::vector<LogDirectory>& all = deps_.directories.describe();
  std::vector<std::tuple<bool, bool, std::size_t>> ranks;
  std::vector<std::size_t> online;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const bool is_preferred = preferred && !preferred->is_zero() && all[i].id == *preferred;
    ranks.emplace_back(!is_preferred, deps_.directories.is_cordoned(i),
                       deps_.pending.count_in(i) + deps_.registry.count_in(i));
    if (!deps_.directories.is_offline(i)) online.push_back(i);
  }
  std::ranges::stable_sort(online, {}, [&](std::size_t i) { return ranks[i]; });
  return online;
}

Result<void> LogProvisioner::delete_half_created(const TopicPartition& partition) {
  for (auto it = half_created_.find(partition); it != half_created_.end(); it = half_created_.find(partition)) {
    const std::optional<std::size_t> directory = deps_.directories.index_of(it->second);
    if (directory && !deps_.directories.is_offline(*directory)) {
      const Result<void> removed = env_.fs->remove_directory_tree(it->second);
      if (!removed && !io::is_kept_by_open_file(removed.error())) return removed.error();
    }
    half_created_.erase(it);
  }
  return {};
}

void LogProvisioner::with_open_log(const TopicPartition& partition,
                                   const std::function<void(const RegisteredLog&)>& action) {
  const MutexLock lock(mu_);
  const std::optional<RegisteredLog> entry = deps_.registry.find_entry(partition);
  if (entry && !deps_.registry.is_shutting_down()) action(*entry);
}

// --- removal ---

io::Path LogProvisioner::deleted_path(std::size_t directory, const TopicPartition& partition) const {
  return io::join(deps_.directories.path(directory), deleted_directory_name(partition, Uuid::random(*env_.random)));
}

Result<void> LogProvisioner::remove(const TopicPartition& partition) {
  const MutexLock lock(mu_);
  // A half-created directory that cannot be deleted holds no records. The next start sets it aside as a stray.
  delete_half_created(partition).has_value();
  if (const PendingLogs::Removal removal = deps_.pending.mark_removed(partition); removal.log) {
    if (!removal.is_being_loaded) remove_pending_log(removal.log);
    return {};
  }
  const std::optional<RegisteredLog> entry = deps_.registry.take(partition);
  return entry ? remove_open_log(*entry) : Result<void>();
}

Result<void> LogProvisioner::delete_in_place(const TopicPartition& partition, const io::Path& path,
                                             const io::Path& target) {
  Result<void> deleted = deps_.deleter.delete_now(path);
  if (deleted || !io::is_kept_by_open_file(deleted.error())) return deleted;
  // The deletions may have freed enough space.
  if (env_.fs->rename(path, target)) return {};
  for (const io::DirectoryEntry& entry : TRY(env_.fs->list(path))) {
    const bool is_of_log = parse_segment_file_name(entry.name).offset || entry.name == kPartitionMetadata ||
                           entry.name == kLeaderEpochCheckpoint || entry.name == kReplicaHealthFile ||
                           entry.name == kLogManifestFile;
    if (!is_of_log) continue;
    return Error{Errc::io,
                 fmt::format("{} is busy and cannot be deleted, so a new topic with that name would inherit it",
                             io::join(path, entry.name))};
  }
  // Only hidden files are left. The deleter must not retry, because a new log may take this name.
  half_created_.emplace(partition, path);
  return {};
}

Result<void> LogProvisioner::remove_open_log(const RegisteredLog& entry) {
  const TopicPartition& partition = entry.log->partition();
  deps_.checkpoints.mark_stale(partition);
  // The cleaner must stop first, or it would write its files under the old directory name.
  deps_.cleaner.abort_and_pause(partition);
  const io::Path target = deleted_path(entry.directory, partition);
  Result<void> renamed = entry.log->rename_directory(target);
  const DurationMs delay = entry.log->config().file_delete_delay_ms;
  entry.log->close_abruptly();
  deps_.cleaner.resume(partition);
  if (!renamed && renamed.error().code == Errc::no_space) {
    // A full disk may lack the space for the longer name. Deleting the files at once frees some.
    renamed = delete_in_place(partition, entry.log->directory(), target);
  }
  const bool was_already_gone =
      !renamed && renamed.error().code == Errc::not_found && !deps_.directories.check_vanished(entry.directory);
  if (!renamed && !was_already_gone) {
    deps_.directories.mark_offline(entry.directory, renamed.error());
    return renamed;
  }
  deps_.deleter.delete_later(target, delay);
  deps_.cleaner.forget(partition, entry.directory);
  return {};
}

void LogProvisioner::remove_pending_log(const PendingLogPtr& pending) {
  if (!deps_.directories.is_offline(pending->directory)) {
    deps_.checkpoints.mark_stale(pending->partition);
    const io::Path target = deleted_path(pending->directory, pending->partition);
    Result<void> renamed = env_.fs->rename(pending->path(), target);
    if (!renamed && renamed.error().code == Errc::no_space)
      renamed = delete_in_place(pending->partition, pending->path(), target);
    if (renamed) renamed = env_.fs->sync_directory(pending->log_dir);
    if (renamed) {
      deps_.deleter.delete_after_default_delay(target);
    } else if (renamed.error().code != Errc::not_found) {
      deps_.directories.mark_offline(pending->directory, renamed.error());
    }
  }
  deps_.cleaner.forget(pending->partition, pending->directory);
  deps_.pending.erase(pending);
}

void LogProvisioner::finish_removal(const PendingLogPtr& pending) {
  const MutexLock lock(mu_);
  // If remove() has completed the removal meanwhile, the directory name may already belong to a new log.
  if (deps_.pending.find(pending->partition) == pending) remove_pending_log(pending);
}

Result<void> LogProvisioner::shut_down(const std::function<Result<void>()>& close_logs) {
  const MutexLock lock(mu_);
  for (const PendingLogPtr& pending : deps_.pending.all()) {
    if (pending->is_removed.load()) remove_pending_log(pending);
  }
  return close_logs();
}

// --- relocation ---

Result<void> LogProvisioner::relocate(const TopicPartition& partition, std::size_t to, LogCopy& copy) {
  // Appends wait while the rest is copied, so the copy may lag by no more than this.
  constexpr ByteCount kMaxCopyLag{256 * KiB};
  const MutexLock lock(mu_);
  const std::optional<RegisteredLog> entry = deps_.registry.find_entry(partition);
  if (!entry) return Error{Errc::not_found, fmt::format("this broker has no log for {}", partition.to_string())};
  const auto check_target = [&]() -> Result<void> {
    if (!deps_.registry.is_shutting_down() && !deps_.directories.is_offline(to)) return {};
    return Error{Errc::closed, fmt::format("{} is offline", deps_.directories.path(to))};
  };
  TRY(check_target());
  const std::size_t from = entry->directory;
  const io::Path target = io::join(deps_.directories.path(to), partition.to_string());
  const io::Path old_files = deleted_path(from, partition);

  deps_.cleaner.abort_and_pause(partition);
  // The target's checkpoints come first. Without them, deleted records would be back after a crash.
  deps_.checkpoints.set_incoming(CheckpointWriter::IncomingLog{partition, to});
  Result<void> moved = deps_.checkpoints.checkpoint(to, CheckpointFiles::all);
  if (moved) {
    // An earlier log with this name may have left an entry in the cleaner's checkpoint there.
    deps_.cleaner.truncated(partition, to, Offset{0});
    // The two writes above return no error if the target has gone offline, and its files may then lack the log start.
    moved = check_target();
  }
  if (moved) moved = entry->log->move_into(copy, target, old_files, kMaxCopyLag);
  if (moved) deps_.registry.set_directory(partition, to);
  deps_.checkpoints.set_incoming(std::nullopt);
  if (moved) deps_.cleaner.moved(partition, from, to);
  deps_.cleaner.resume(partition);
  if (!moved) return moved;

  deps_.watcher.follow_move(*entry->log, to);
  env_.logger->info("{} has moved to {}", io::join(deps_.directories.path(from), partition.to_string()), target);
  deps_.deleter.delete_later(old_files, entry->log->config().file_delete_delay_ms);
  // The log has moved even if its entries cannot be removed from the old directory's files.
  deps_.checkpoints.checkpoint_all(CheckpointFiles::all).has_value();
  return {};
}

}  // namespace cordwood::storage
