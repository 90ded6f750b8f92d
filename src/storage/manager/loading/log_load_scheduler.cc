#include "storage/manager/loading/log_load_scheduler.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "base/cpus.h"
#include "storage/check/lone_recovery.h"
#include "storage/health/log_integrity.h"
#include "storage/manager/held_logs.h"
#include "storage/manager/loading/pending_log_files.h"
#include "storage/manager/loading/startup_scan.h"
#include "storage/manager/log_shutdown.h"
#include "storage/segment/open_files.h"

namespace cordwood::storage {
namespace {

// Stops a recovery when the crew stops or when this one log is removed.
class PendingLogWatch final : public LoadWatch {
 public:
  PendingLogWatch(LoadWatch& crew_watch, PendingLog& pending) : crew_watch_(crew_watch), pending_(pending) {}
  bool stop_requested() const override { return crew_watch_.stop_requested() || pending_.is_removed.load(); }
  void checked(ByteCount bytes) override { crew_watch_.checked(bytes); }
  void stopped_at(Offset recovery_point) override { pending_.recovered_to.store(recovery_point); }

 private:
  LoadWatch& crew_watch_;
  PendingLog& pending_;
};

// Stands in for the crew's watch during a repeated attempt, which does not count as progress.
class RetryWatch final : public LoadWatch {
 public:
  explicit RetryWatch(const LoadCrew& crew) : crew_(crew) {}
  bool stop_requested() const override { return crew_.is_stopping(); }
  void checked(ByteCount /*bytes*/) override {}

 private:
  const LoadCrew& crew_;
};

}  // namespace

LogLoadScheduler::LogLoadScheduler(LogEnvironment environment, std::optional<int> threads_per_directory,
                                   Dependencies dependencies, Hooks hooks)
    : env_(std::move(environment)),
      threads_per_directory_(threads_per_directory),
      deps_(dependencies),
      hooks_(std::move(hooks)) {}

// --- all logs ---

Result<void> LogLoadScheduler::load(LogManager::LoadCallbacks callbacks) {
  callbacks_ = std::move(callbacks);
  TRY(scan());
  LoadCrew::Work work;
  work.survey = [this](std::size_t job) { return survey(*jobs_[job]); };
  work.load = [this](std::size_t job, LoadWatch& watch) { attempt(jobs_[job], watch); };
  if (threads_per_directory_) {
    // Kafka gives each directory threads of its own. Here all directories share them, and there are never fewer threads
    // than CPUs, so that one large directory leaves no CPU idle.
    const auto per_directory = static_cast<std::size_t>(std::max(*threads_per_directory_, 1));
    const std::size_t threads =
        std::max(per_directory * deps_.directories.size(), static_cast<std::size_t>(available_cpus()));
    crew_ = std::make_unique<LoadCrew>(threads, jobs_.size(), std::move(work), *env_.clock);
  } else {
    crew_ = std::make_unique<LoadCrew>(jobs_.size(), std::move(work), *env_.clock);
  }
  TRY(wait_for_logs());
  return deps_.directories.check_any_online();
}

Result<void> LogLoadScheduler::scan() {
  StartupScan found = TRY(scan_log_directories(env_, deps_.directories, callbacks_.claim));
  jobs_ = std::move(found.logs);
  deps_.pending.assign(jobs_);
  for (std::size_t i = 0; callbacks_.replicated_epoch && i < deps_.directories.size(); ++i) {
    if (deps_.directories.is_offline(i)) continue;
    // A full disk must not stop the start. The next one tries again.
    (void)env_.fs->open(io::join(deps_.directories.path(i), kMemberFile), io::OpenMode::create);
    if (const Result<void> marked = mark_restored_replicas(i); !marked)
      deps_.directories.mark_offline(i, marked.error());
  }
  for (const TopicPartition& partition : found.stale_checkpoints) deps_.checkpoints.mark_stale(partition);
  deps_.checkpoints.enable();
  for (const io::Path& path : found.deleted_directories) hooks_.delete_leftover(path);
  const MutexLock lock(mu_);
  lost_logs_ = std::move(found.lost_logs);
  unfinished_moves_ = std::move(found.unfinished_moves);
  return {};
}

Result<void> LogLoadScheduler::mark_restored_replicas(std::size_t directory) {
  const io::Path mark = io::join(deps_.directories.path(directory), kRestoredFile);
  if (!TRY(env_.fs->exists(mark))) return {};
  for (const PendingLogPtr& log : jobs_) {
    if (log->directory != directory || !callbacks_.replicated_epoch(log->partition)) continue;
    TRY(add_replica_faults(*env_.fs, log->path(),
                           {.is_short = true, .cause = "it was restored from a backup", .may_diverge = true}));
  }
  TRY(env_.fs->remove_file(mark));
  return env_.fs->sync_directory(deps_.directories.path(directory));
}

Result<void> LogLoadScheduler::wait_for_logs() {
  const MonotonicNs began = env_.clock->monotonic();
  MonotonicNs last_report = began;
  while (true) {
    const bool is_finished = crew_->wait_a_moment();
    if (std::optional<Error> error = failure()) {
      crew_->stop();
      return std::move(*error);
    }
    if (callbacks_.progress) callbacks_.progress(crew_->progress());
    if (is_finished) break;
    log_progress(last_report);
    if (callbacks_.stop_requested && callbacks_.stop_requested()) return interrupt();
    const bool grace_is_over = callbacks_.grace && env_.clock->monotonic() - began >= to_ns(*callbacks_.grace);
    if (grace_is_over && crew_->quick_ones_are_done()) {
      set_load_has_returned();
      continue_in_background(last_report);
      return {};
    }
  }
  log_completion();
  jobs_ = std::vector<PendingLogPtr>();
  set_load_has_returned();
  return {};
}

void LogLoadScheduler::continue_in_background(MonotonicNs last_report) {
  const MutexLock lock(reporter_mu_);
  reporter_ = std::thread([this, last_report]() mutable {
    while (!crew_->wait_a_moment()) log_progress(last_report);
    if (!crew_->is_stopping()) log_completion();
    jobs_ = std::vector<PendingLogPtr>();
  });
}

Error LogLoadScheduler::interrupt() {
  crew_->stop();
  const bool is_flushed = flush_recovered_logs(deps_.registry);
  const bool is_checkpointed = deps_.checkpoints.checkpoint_all(CheckpointFiles::all).has_value();
  const std::string reached = crew_->progress().to_string();
  env_.logger->info("loading stopped at {}; {}", reached,
                    is_flushed && is_checkpointed
                        ? "the recovered data will not be checked again"
                        : "the progress could not be saved, so some logs will be checked again");
  return Error{Errc::closed, fmt::format("stopped while the logs were loading ({})", reached)};
}

void LogLoadScheduler::log_progress(MonotonicNs& last_report) const {
  constexpr DurationNs kReportInterval = to_ns({5'000});
  const MonotonicNs now = env_.clock->monotonic();
  if (now - last_report < kReportInterval) return;
  last_report = now;
  env_.logger->info("loading logs: {}", crew_->progress().to_string());
}

void LogLoadScheduler::log_completion() const {
  // A load below both limits has kept nobody waiting.
  constexpr ByteCount kMinReportedBytes{64 * MiB};
  constexpr DurationNs kMinReportedDuration = to_ns({1'000});
  const LoadProgress progress = crew_->progress();
  if (progress.bytes_total < kMinReportedBytes && progress.elapsed < kMinReportedDuration) return;
  env_.logger->info("logs loaded in {:.1f} s: {}", static_cast<double>(progress.elapsed.value) / 1e9,
                    progress.to_string());
}

void LogLoadScheduler::wait_until_finished() {
  const MutexLock lock(reporter_mu_);
  if (reporter_.joinable()) reporter_.join();
}

void LogLoadScheduler::stop() {
  if (crew_) crew_->stop();
  wait_until_finished();
}

// --- one log ---

LoadCrew::Survey LogLoadScheduler::survey(const PendingLog& pending) const {
  LoadCrew::Survey survey;
  survey.urgent = callbacks_.is_urgent && callbacks_.is_urgent(pending.partition);
  if (!deps_.directories.is_offline(pending.directory)) survey.bytes = estimate_recovery_bytes(*env_.fs, pending);
  return survey;
}

void LogLoadScheduler::attempt(const PendingLogPtr& pending, LoadWatch& crew_watch) {
  if (!deps_.pending.begin_attempt(pending)) return;
  bool must_finish_removal = pending->is_removed.load();
  if (!must_finish_removal) {
    const MonotonicNs began = env_.clock->monotonic();
    const Result<std::optional<RegisteredLog>> opened = open_unless_stray(*pending, crew_watch);
    const bool was_stopped = !opened && opened.error().code == Errc::closed && crew_watch.stop_requested();
    const bool is_held = !opened && deps_.held != nullptr && deps_.held->find(pending->partition) != nullptr;
    if (!opened && !was_stopped && !is_held && !pending->is_removed.load()) {
      if (is_shortage(opened.error()) && callbacks_.loaded_late) {
        postpone(pending, opened.error(), env_.clock->monotonic() - began);
      } else {
        give_up(*pending, opened.error());
      }
    }
    const bool was_removed = opened ? commit(pending, *opened) : deps_.pending.end_attempt(pending, nullptr);
    if (was_stopped) return;
    // Once loading is being stopped, the shutdown finishes the removals.
    must_finish_removal = was_removed && !crew_watch.stop_requested();
  }
  if (must_finish_removal) hooks_.finish_removal(pending);
  if (load_has_returned()) notify_late(pending->partition);
}

Result<std::optional<RegisteredLog>> LogLoadScheduler::open_unless_stray(PendingLog& pending, LoadWatch& crew_watch) {
  if (deps_.directories.is_offline(pending.directory)) return Error{Errc::closed, "its log directory is offline"};
  if (TRY(is_stray_log(*env_.fs, pending, callbacks_.claim))) {
    TRY(set_aside_as_stray(env_, pending));
    deps_.checkpoints.mark_stale(pending.partition);
    return std::optional<RegisteredLog>();
  }
  PendingLogWatch watch(crew_watch, pending);
  OpenOptions options;
  if (callbacks_.config_of) options.config = callbacks_.config_of(pending.partition.topic);
  options.producer = deps_.producers.current();
  options.watch = &watch;
  if (!callbacks_.cuts_like_kafka) options.recover_alone = recover_alone;
  if (hooks_.delete_file) options.delete_later = &hooks_.delete_file;
  if (callbacks_.replicated_epoch) return std::optional<RegisteredLog>(TRY(open_replica(pending, options)));
  RegisteredLog entry = TRY(open_pending_log(env_, pending, options));
  if (deps_.held != nullptr) deps_.held->note_lone_recovery(entry.log->recovery());
  return std::optional(std::move(entry));
}

Result<RegisteredLog> LogLoadScheduler::open_replica(PendingLog& pending, OpenOptions options) {
  ReplicaHealth health = TRY(read_replica_health(*env_.fs, pending.path()));
  if (!health.is_intact()) {
    // The log may have been held, and a repair may have been under way.
    TRY(finish_splice(*env_.fs, pending.path()));
    pending.needs_recovery = true;
  }
  const std::optional<LeaderEpoch> epoch = callbacks_.replicated_epoch(pending.partition);
  if (!epoch) {
    RegisteredLog entry = TRY(open_pending_log(env_, pending, options));
    deps_.held->note_lone_recovery(entry.log->recovery());
    health.add({.compacted_below = deps_.held->cleaned_below(pending)});
    health.clear_faults();
    entry.log->integrity().set_health(health);
    return entry;
  }
  LoadGuard guard(*env_.fs, pending.path(),
                  {*epoch, deps_.held->cleaned_below(pending), false, pending.recovery_point.value_or(Offset{0})},
                  options.config.cleanup_compact, health);
  options.guard = &guard;
  options.recover_alone = nullptr;
  guard.note_config(options.config);
  Result<RegisteredLog> entry = guard.health().needs_repair()
                                    ? guard.check_unopened(pending.log_start.value_or(Offset{0})).error()
                                    : open_pending_log(env_, pending, options);
  if (entry) {
    entry->log->integrity().set_health(guard.health());
    deps_.held->on_opened(*entry);
  } else if (guard.health().needs_repair()) {
    deps_.held->hold_unopened(pending, guard);
  }
  return entry;
}

bool LogLoadScheduler::commit(const PendingLogPtr& pending, const std::optional<RegisteredLog>& entry) {
  if (!entry) return deps_.pending.end_attempt(pending, [] {});
  hooks_.before_registering(*entry);
  bool is_registered = false;
  const bool was_removed = deps_.pending.end_attempt(pending, [&] { is_registered = deps_.registry.add(*entry); });
  if (is_registered) {
    if (pending->was_postponed.load()) env_.logger->info("loaded {}", entry->log->directory());
    hooks_.after_registering(*entry);
  } else {
    // The log was removed, or its directory went offline, while it was being opened.
    entry->log->close_abruptly();
  }
  return was_removed;
}

void LogLoadScheduler::give_up(PendingLog& pending, const Error& why) {
  if (why.code == Errc::io || why.code == Errc::no_space) {
    deps_.directories.mark_offline(pending.directory, why);
  } else if (why.code == Errc::locked) {
    // It waits for the operator, and the other logs can be used.
    if (deps_.held != nullptr) deps_.held->note_lone_wait(pending.partition, why.what);
    env_.logger->error("{} is offline, and no record is deleted: {}", pending.partition.to_string(), why.what);
  } else if (!deps_.directories.is_offline(pending.directory)) {
    {
      const MutexLock lock(mu_);
      if (!failure_) failure_ = Error{why.code, fmt::format("{}: {}", pending.path(), why.what), why.sys_errno};
    }
    // Until then, load() returns the error and its caller reports it.
    if (load_has_returned()) {
      env_.logger->error("{} cannot be opened and is not served: {}", pending.path(), why.message());
    }
  }
  pending.has_failed.store(true);
}

void LogLoadScheduler::postpone(const PendingLogPtr& pending, const Error& why, DurationNs attempt_duration) {
  const bool needs_space = why.code == Errc::no_space;
  if (!pending->was_postponed.exchange(true)) {
    env_.logger->error("{} cannot be opened yet and is not served: {}. The broker keeps retrying; {}", pending->path(),
                       why.message(), needs_space ? "free some disk space" : "raise ulimit -n or vm.max_map_count");
  }
  // Attempts take at most a tenth of the background thread's time.
  constexpr std::int64_t kPausePerAttempt = 10;
  deps_.pending.postpone(pending, env_.clock->monotonic() + DurationNs{attempt_duration.value * kPausePerAttempt},
                         needs_space ? PendingLogs::Shortage::disk_space : PendingLogs::Shortage::descriptors);
}

bool LogLoadScheduler::accepts_retries() const {
  return callbacks_.loaded_late && crew_ && !crew_->is_stopping();
}

void LogLoadScheduler::retry_postponed(const std::function<bool(std::size_t)>& is_short_of_space) {
  RetryWatch watch(*crew_);
  for (const PendingLogPtr& pending : deps_.pending.take_due(env_.clock->monotonic(), is_short_of_space)) {
    if (!watch.stop_requested()) attempt(pending, watch);
  }
}

void LogLoadScheduler::notify_late(const TopicPartition& partition) const {
  if (callbacks_.loaded_late) callbacks_.loaded_late(partition);
}

// --- state ---

std::optional<LogManager::LostLog> LogLoadScheduler::take_lost_log(const TopicPartition& partition) {
  const MutexLock lock(mu_);
  auto lost = lost_logs_.extract(partition);
  if (lost.empty()) return std::nullopt;
  return std::move(lost.mapped());
}

std::vector<LogManager::UnfinishedMove> LogLoadScheduler::unfinished_moves() const {
  const MutexLock lock(mu_);
  return unfinished_moves_;
}

std::optional<Error> LogLoadScheduler::failure() const {
  const MutexLock lock(mu_);
  return failure_;
}

bool LogLoadScheduler::load_has_returned() const {
  const MutexLock lock(mu_);
  return load_has_returned_;
}

void LogLoadScheduler::set_load_has_returned() {
  const MutexLock lock(mu_);
  load_has_returned_ = true;
}

}  // namespace cordwood::storage
