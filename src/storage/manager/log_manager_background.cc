// The part of LogManager that runs beside the requests: checkpoints, expiry, flush, removal; and its end.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cerrno>
#include <thread>

#include "storage/manager/group_commit.h"
#include "storage/manager/maintenance/linked_directory.h"
#include "storage/manager/log_manager_impl.h"

namespace cordwood::storage {

// --- checkpoints ---

Result<void> LogManager::Impl::write_directory_offsets(std::size_t directory, bool recovery_points,
                                                       bool high_watermarks) {
  ManagedDirectory& target = *managed[directory];
  MutexLock lock(target.checkpoint_mu);
  // What was not read must not be overwritten.
  if (target.offline.load() || !target.prepared) return {};
  CheckpointContents now;
  // What was found of logs that are not open yet stays; those that are by now overwrite it.
  for (const PendingPtr& pending : pending_in(directory)) {
    const auto keep = [&](const OffsetsByPartition& found, OffsetsByPartition& kept) {
      if (const auto it = found.find(pending->partition); it != found.end()) kept.insert(*it);
    };
    keep(target.found.recovery_points, now.recovery_points);
    keep(target.found.log_starts, now.log_starts);
    keep(target.found.high_watermarks, now.high_watermarks);
    if (const Offset point = pending->recovered_to.load(); point > Offset{0}) now.recovery_points[pending->partition] = point;
  }
  for (const Entry& entry : entries()) {
    if (entry.directory != directory && !is_moving_to(entry.log->partition(), directory)) continue;
    const TopicPartition& partition = entry.log->partition();
    now.recovery_points[partition] = entry.log->recovery_point_to_checkpoint();
    now.high_watermarks[partition] = entry.log->high_watermark();
    // A start that the first segment's name tells needs no line.
    const std::optional<Offset> first_base = entry.log->first_segment_base();
    const Offset start = entry.log->log_start_offset();
    if (first_base && start > *first_base) {
      now.log_starts[partition] = start;
    } else if (entry.inherited_start && entry.inherited_start->loaded == start) {
      now.log_starts[partition] = entry.inherited_start->checkpointed;
    } else {
      now.log_starts.erase(partition);
    }
  }
  const auto write = [&](const char* name, const OffsetsByPartition& offsets) REQUIRES(target.checkpoint_mu) -> Result<void> {
    const auto it = target.written.find(name);
    const bool is_unchanged = it != target.written.end() && it->second == offsets;
    if (is_unchanged && TRY(env.fs->exists(io::join(target.path, name)))) return {};
    TRY(write_offset_checkpoint(*env.fs, io::join(target.path, name), offsets));
    target.written[name] = offsets;
    return {};
  };
  if (recovery_points) {
    // First the one whose lines the logs cannot tell again.
    TRY(write(kLogStartCheckpoint, now.log_starts));
    TRY(write(kRecoveryPointCheckpoint, now.recovery_points));
  }
  if (high_watermarks) TRY(write(kReplicationCheckpoint, now.high_watermarks));
  return {};
}

Result<void> LogManager::Impl::checkpoint(std::size_t directory, bool recovery_points, bool high_watermarks) {
  Result<void> written = write_directory_offsets(directory, recovery_points, high_watermarks);
  // On a full disk what is there stays right: at worst more is checked after an unclean stop.
  if (!written && written.error().code != Errc::no_space) set_offline(directory, written.error());
  return written;
}

Result<void> LogManager::Impl::write_offsets(bool recovery_points, bool high_watermarks) {
  Result<void> result;
  for (std::size_t i = 0; i < managed.size(); ++i) {
    if (Result<void> written = checkpoint(i, recovery_points, high_watermarks); !written) result = written;
  }
  return result;
}

Result<void> LogManager::write_checkpoints() {
  // After the end there are no logs, and their lines would go.
  MutexLock running(impl_->tasks->mu);
  if (impl_->tasks->stopped) return Error{Errc::closed, "the logs are closed"};
  return impl_->write_offsets(true, true);
}

// --- background work ---

namespace {
// Of idle segments with unsynced records, a minute: enough to keep up, and little for a disk.
constexpr std::size_t kIdleSyncs = 100;
// Between two attempts at background work that lacked descriptors or disk space.
constexpr DurationMs kShortageRetryDelay{1000};
}  // namespace

// A roll asks for a flush of what it closed; a failed write takes the directory offline.
// What is captured fits into a std::function without a place of its own on the heap: there are many logs.
void LogManager::Impl::watch(const std::shared_ptr<PartitionLog>& watched) {
  PartitionLog* const log = watched.get();
  log->on_roll([this, log](Offset new_base) {
    MutexLock lock(executor_mu);
    if (executor == nullptr) return;
    executor->post([weak = log->weak_from_this(), shared_tasks = tasks, new_base] {
      MutexLock running(shared_tasks->mu);
      if (shared_tasks->stopped) return;
      // A failure is reported through on_failure.
      if (std::shared_ptr<PartitionLog> alive = weak.lock()) alive->flush_up_to(new_base).has_value();
    });
  });
  log->on_failure([this, log](const Error& why) {
    if (ended.load()) return;
    if (const std::optional<std::size_t> index = directory_index(log->directory())) log_failed(*index, why);
  });
  log->on_index_damage([this, log] { repair_later(log->weak_from_this()); });
  remove_retired_later(watched);
}

void LogManager::Impl::repair_later(std::weak_ptr<PartitionLog> log) {
  run_later(DurationMs{0}, [this, weak = std::move(log)] {
    const std::shared_ptr<PartitionLog> alive = weak.lock();
    if (!alive) return;
    const Result<void> repaired = alive->repair_indexes();
    if (repaired || repaired.error().code == Errc::closed) return;
    if (repaired.error().code == Errc::not_found) {
      const Result<bool> replaced = alive->check_files();
      if (replaced && *replaced) return repair_later(weak);
    }
    env.logger->warn("{}: an index cannot be made anew: {}", alive->directory(), repaired.error().message());
  });
}

void LogManager::Impl::remove_retired_later(const std::shared_ptr<PartitionLog>& watched) {
  watched->on_retired([this, log = watched.get()](DurationMs delay) {
    run_later(delay, [this, weak = log->weak_from_this()] {
      std::shared_ptr<PartitionLog> alive = weak.lock();
      if (!alive) return;
      Result<void> removed = alive->remove_retired_files();
      if (removed) return;
      if (const std::optional<std::size_t> index = directory_index(alive->directory())) set_offline(*index, removed.error());
    });
  });
}

void LogManager::Impl::run_later(DurationMs delay, std::function<void()> work) {
  MutexLock lock(executor_mu);
  if (executor == nullptr) return;
  executor->schedule(env.clock->monotonic() + to_ns(delay), [shared_tasks = tasks, work = std::move(work)] {
    MutexLock running(shared_tasks->mu);
    if (!shared_tasks->stopped) work();
  });
}

void LogManager::Impl::repeat(DurationMs first, DurationMs every, std::function<void()> work) {
  // An interval of years is "never", and must not overflow as nanoseconds.
  constexpr DurationMs kNever{INT64_MAX / 4'000'000};
  if (every >= kNever || first >= kNever) return;
  run_later(first, [this, every, work = std::move(work)] {
    work();
    repeat(every, every, work);
  });
}

void LogManager::Impl::schedule_removal(const io::Path& deleted_directory, DurationMs delay) {
  {
    MutexLock lock(executor_mu);
    if (executor == nullptr) {
      pending_removals.emplace_back(deleted_directory, delay);
      return;
    }
  }
  run_later(delay, [this, deleted_directory] {
    const Result<void> removed = remove_log_directory(deleted_directory);
    if (removed) return;
    if (is_out_of_descriptors(removed.error())) schedule_removal(deleted_directory, kShortageRetryDelay);
    if (const std::optional<std::size_t> index = directory_index(deleted_directory)) log_failed(*index, removed.error());
  });
}

Result<void> LogManager::Impl::remove_log_directory(const io::Path& path) {
  // Returns why files stay in the target of the link, or an empty text.
  const auto clear = [&](const io::Path& target) -> Result<std::string> {
    std::vector<io::Path> in_use;
    for (std::size_t i = 0; i < managed.size(); ++i) {
      for (const PendingPtr& pending : pending_in(i)) {
        if (!pending->removed.load()) in_use.push_back(io::join(managed[i]->path, pending->name));
      }
    }
    for (const Entry& entry : entries()) in_use.push_back(entry.log->directory());
    for (const io::Path& other : in_use) {
      const Result<io::Path> resolved = env.fs->canonical(other);
      if (resolved && *resolved == target) return fmt::format("{} uses the same directory", other);
    }
    const std::vector<std::string> others = TRY(remove_log_files(*env.fs, target));
    if (others.empty()) return std::string();
    constexpr std::size_t kMaxNames = 10;
    return fmt::format("the log's files are deleted, but {} other entries are not ({})", others.size(),
                       fmt::join(std::span(others).first(std::min(kMaxNames, others.size())), ", "));
  };
  if (const std::optional<io::Path> target = TRY(link_target(*env.fs, path))) {
    const Result<std::string> kept = clear(*target);
    if (!kept && is_out_of_descriptors(kept.error())) return kept.error();
    // The target lies outside the log directory, so an error there says nothing about this disk.
    if (!kept || !kept->empty()) {
      env.logger->warn("{} is a symbolic link, and files stay in its target {}: {}. Delete those that you do not need",
                       path, *target, kept ? *kept : kept.error().message());
    }
  }
  Result<void> removed = env.fs->remove_directory_tree(path);
  // A lookup that was still under way has created an index file.
  if (!removed && removed.error().sys_errno == ENOTEMPTY) removed = env.fs->remove_directory_tree(path);
  return removed;
}

DurationMs LogManager::Impl::flush_if_overdue(const std::shared_ptr<PartitionLog>& log) {
  const DurationMs interval = log->config().flush_ms;
  const DurationMs waited = std::max(env.clock->now() - log->last_flush_time(), DurationMs{0});
  if (waited < interval) return interval - waited;
  if (log->recovery_point() >= log->log_end_offset()) return interval;
  // A failure is reported through on_failure.
  if (group_commit != nullptr) {
    group_commit->when_flushed(log, [](const Result<void>&) {});
  } else {
    log->flush().has_value();
  }
  return interval;
}

void LogManager::Impl::flush_overdue() {
  for (const Entry& entry : entries()) flush_if_overdue(entry.log);
}

void LogManager::Impl::pace_flushes(std::vector<std::weak_ptr<PartitionLog>> timed, MonotonicNs list_again) {
  constexpr DurationMs kListEvery{1000};
  constexpr DurationMs kShortestWait{10};
  if (env.clock->monotonic() >= list_again) {
    list_again = env.clock->monotonic() + to_ns(kListEvery);
    timed.clear();
    for (const Entry& entry : entries()) {
      if (entry.log->config().flush_ms != DurationMs{INT64_MAX}) timed.push_back(entry.log);
    }
  }
  DurationMs wait = kListEvery;
  for (const auto& weak : timed) {
    if (const auto log = weak.lock()) wait = std::min(wait, flush_if_overdue(log));
  }
  run_later(std::max(wait, kShortestWait), [this, timed = std::move(timed), list_again] { pace_flushes(timed, list_again); });
}

void LogManager::Impl::check_retention_of(const Entry& entry) {
  if (managed[entry.directory]->offline.load()) return;
  const TimestampMs now = env.clock->now();
  const auto check = [&]() -> Result<void> {
    if (TRY(entry.log->retention_due(now))) TRY(entry.log->apply_retention(now));
    return {};
  };
  Result<void> checked = check();
  if (checked || checked.error().code == Errc::closed) return;
  if (checked.error().code == Errc::no_space) return env.logger->warn("{}: {}", entry.log->directory(), checked.error().message());
  log_failed(entry.directory, checked.error());
}

void LogManager::check_retention() {
  // Segments of a compacted log go between two runs of the cleaner, never under one: the run would be for nothing.
  const bool compacted_too = !impl_->cleaner->is_enabled();
  const std::vector<Impl::Entry> logs = impl_->entries();
  for (std::size_t i = 0; i < logs.size(); ++i) {
    // Most of the time of a check goes into waiting for memory: of the next logs it is asked for early.
    constexpr std::size_t kAhead = 8;
    if (i + kAhead < logs.size()) __builtin_prefetch(logs[i + kAhead].log.get());
    if (compacted_too || !logs[i].log->config().cleanup_compact) impl_->check_retention_of(logs[i]);
  }
}

void LogManager::start_background(Executor& executor, GroupCommit* group_commit) {
  Impl& impl = *impl_;
  impl.group_commit = group_commit;
  std::vector<std::pair<io::Path, DurationMs>> removals;
  {
    MutexLock lock(impl.executor_mu);
    impl.executor = &executor;
    removals.swap(impl.pending_removals);
  }
  for (const auto& [path, delay] : removals) impl.schedule_removal(path, delay);
  for (const Impl::Entry& entry : impl.entries()) impl.flush_in_background(entry.log, entry.directory);
  // What loading has opened, most logs will not need for long; once to forget the use, and once to close.
  impl.run_later(DurationMs{0}, [&impl] {
    for (int i = 0; i < 2; ++i) impl.env.open_files->close_idle(0);
  });
  const DurationMs first = impl.options.initial_task_delay;
  impl.repeat(first, impl.options.retention_check_interval, [this] { check_retention(); });
  const auto recovery_points = [&impl] { impl.write_offsets(true, false).has_value(); };
  impl.repeat(first, std::min(impl.options.recovery_point_checkpoint_interval, impl.options.log_start_checkpoint_interval),
              recovery_points);
  const DurationMs watermarks = impl.options.high_watermark_checkpoint_interval;
  impl.repeat(watermarks, watermarks, [&impl] { impl.write_offsets(false, true).has_value(); });
  const DurationMs expiry = impl.options.producer_expiration_check_interval;
  impl.repeat(expiry, expiry, [&impl] {
    for (const Impl::Entry& entry : impl.entries()) {
      entry.log->set_producer_expiration(impl.producer_expiration);
      entry.log->expire_producers();
    }
  });
  if (impl.options.flush_scheduler_interval == DurationMs{INT64_MAX}) {
    impl.run_later(DurationMs{0}, [&impl] { impl.pace_flushes({}, impl.env.clock->monotonic()); });
  } else {
    impl.repeat(first, impl.options.flush_scheduler_interval, [&impl] { impl.flush_overdue(); });
  }
  constexpr DurationMs kSpaceInterval{1000};
  impl.repeat(DurationMs{0}, kSpaceInterval, [this] { check_space(); });
  impl.repeat(kShortageRetryDelay, kShortageRetryDelay, [&impl] { impl.retry_postponed(); });
  impl.repeat(kIdleCheckInterval, kIdleCheckInterval, [&impl] { impl.env.open_files->close_idle(kIdleSyncs); });
}

void LogManager::Impl::stop_tasks() {
  {
    MutexLock lock(executor_mu);
    executor = nullptr;
  }
  MutexLock lock(tasks->mu);
  tasks->stopped = true;
}

// --- the end ---

bool LogManager::Impl::has_unsaved_log_starts(std::size_t directory) const {
  const auto saved = read_offset_checkpoint(*env.fs, io::join(managed[directory]->path, kLogStartCheckpoint));
  return std::ranges::any_of(entries(), [&](const Entry& entry) {
    const Offset start = entry.log->log_start_offset();
    if (entry.directory != directory || start <= entry.log->first_segment_base().value_or(start)) return false;
    return !saved || !saved->contains(entry.log->partition()) || saved->at(entry.log->partition()) < start;
  });
}

Result<void> LogManager::shut_down(std::int64_t broker_epoch) {
  Impl& impl = *impl_;
  if (impl.cleaner) impl.cleaner->stop();
  stop_loading();
  impl.stop_tasks();
  if (impl.ended.exchange(true)) return {};
  MutexLock create_lock(impl.create_mu);
  impl.drop_removed();

  const std::vector<Impl::Entry> entries = impl.entries();
  std::vector<std::atomic<bool>> closed_well(impl.managed.size());
  for (auto& well : closed_well) well.store(true);
  Mutex mu;
  std::optional<Error> first_error;
  const auto note = [&](std::size_t directory, const Error& error) {
    const bool is_first = closed_well[directory].exchange(false);
    if (error.code == Errc::no_space) {
      if (!is_first) return;
      return impl.env.logger->warn("log directory {} has no room for the files of a clean stop: its records are synced, and "
                                   "the next start checks them ({})", impl.managed[directory]->path, error.message());
    }
    MutexLock lock(mu);
    if (!first_error) first_error = error;
  };
  // Before snapshots take what room there is.
  for (std::size_t i = 0; i < impl.managed.size(); ++i) {
    if (impl.managed[i]->offline.load() || !impl.has_unsaved_log_starts(i)) continue;
    const Result<void> written = impl.write_directory_offsets(i, true, false);
    if (written || !impl.has_unsaved_log_starts(i)) continue;
    note(i, Error{Errc::io, fmt::format("deleted records may be back at the next start: {}", written.error().message())});
  }
  impl.sync_all(entries.size(), [&](std::size_t i) {
    // A directory whose loading was interrupted gets no clean-shutdown mark.
    if (!impl.managed[entries[i].directory]->is_loaded()) Impl::roll_if_recovered(*entries[i].log).has_value();
    Result<void> closed = entries[i].log->close_cleanly();
    if (closed) return;
    if (const Result<bool> exists = impl.env.fs->exists(entries[i].log->directory()); exists && !*exists) {
      // The stop has not failed. But if the directory is put back, its log must be recovered.
      closed_well[entries[i].directory].store(false);
      return;
    }
    if (closed.error().code != Errc::no_space) {
      impl.env.logger->error("{} was not closed cleanly: {}", entries[i].log->directory(), closed.error().message());
    }
    note(entries[i].directory, closed.error());
  });

  for (std::size_t i = 0; i < impl.managed.size(); ++i) {
    ManagedDirectory& directory = *impl.managed[i];
    if (directory.offline.load()) continue;
    const auto finish = [&]() -> Result<void> {
      TRY(impl.write_directory_offsets(i, true, true));
      if (closed_well[i].load() && directory.is_loaded()) TRY(write_clean_shutdown(*impl.env.fs, directory.path, {broker_epoch}));
      return {};
    };
    if (Result<void> finished = finish(); !finished) note(i, finished.error());
  }
  for (const Impl::Entry& entry : entries) entry.log->close_abruptly();
  {
    std::unique_lock lock(impl.table_mu);
    impl.table.clear();
  }
  for (const auto& directory : impl.managed) {
    if (!directory->lock) continue;
    if (!directory->offline.load()) impl.env.fs->remove_file(io::join(directory->path, kLockFile)).has_value();
    directory->lock.reset();
  }
  if (first_error) return *first_error;
  return {};
}

void LogManager::abandon() {
  Impl& impl = *impl_;
  if (impl.cleaner) impl.cleaner->stop();
  stop_loading();
  impl.stop_tasks();
  impl.ended.store(true);
  for (const Impl::Entry& entry : impl.entries()) entry.log->close_abruptly();
  {
    std::unique_lock lock(impl.table_mu);
    impl.table.clear();
  }
  for (const auto& directory : impl.managed) directory->lock.reset();
}

}  // namespace cordwood::storage
