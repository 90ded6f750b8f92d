// LogManager is a facade. This file builds its parts, connects them, and forwards each call to the responsible part.

#include "storage/manager/log_manager.h"

#include <algorithm>
#include <utility>

#include "storage/log/tiering/log_tiering.h"
#include "storage/manager/checkpoint_writer.h"
#include "storage/manager/checkpointing_truncator.h"
#include "storage/manager/held_logs.h"
#include "storage/manager/loading/log_load_scheduler.h"
#include "storage/manager/loading/pending_logs.h"
#include "storage/manager/log_directories.h"
#include "storage/manager/log_provisioner.h"
#include "storage/manager/log_registry.h"
#include "storage/manager/log_shutdown.h"
#include "storage/manager/maintenance/background_tasks.h"
#include "storage/manager/maintenance/disk_space_monitor.h"
#include "storage/manager/maintenance/log_maintenance.h"
#include "storage/manager/maintenance/log_scrubber.h"
#include "storage/manager/maintenance/log_watcher.h"
#include "storage/manager/maintenance/partition_directory_deleter.h"
#include "storage/manager/producer_settings.h"
#include "storage/segment/open_files.h"

namespace cordwood::storage {
namespace {

// Many logs get more threads, unless descriptors are scarce: each thread opens files beside the open segments.
int shutdown_threads(const LogManagerOptions& options, std::size_t logs) {
  constexpr std::size_t kMaxThreads = 64;
  if (!options.uses_threads) return 1;
  const std::size_t wanted = std::min(logs, options.max_open_segments) / 8;
  return static_cast<int>(std::clamp<std::size_t>(wanted, kShutdownSyncThreads, kMaxThreads));
}

}  // namespace

// Each part holds references only to parts that are declared before it.
//
// Three kinds of lock are held during I/O, and are taken in this order: that of the running background task, that of
// LogProvisioner (or of a write_checkpoints() request), and that of one directory's checkpoint files.
struct LogManager::Impl {
  Impl(LogEnvironment environment, LogManagerOptions manager_options, std::unique_ptr<LogDirectories> opened)
      : env(std::move(environment)),
        options(std::move(manager_options)),
        directories(std::move(opened)),
        producers(options.producer),
        registry(directories->size()),
        pending(directories->size()),
        tasks(*env.clock),
        checkpoints(*env.fs, *directories, registry, pending),
        space(env, options.min_free, *directories, registry),
        watcher(*env.logger, *directories, registry, space, tasks),
        deleter(env, *directories, registry, pending, tasks),
        maintenance(env, options, {*directories, registry, checkpoints, space, watcher, producers, tasks}),
        cleaner(env, options.log_dirs, options.cleaner, cleaner_owner()),
        provisioner(env, {*directories, registry, pending, checkpoints, cleaner, watcher, deleter}),
        held(env, {*directories, registry, pending, checkpoints, cleaner, watcher, deleter}, provisioner, producers),
        scrubber(env, options.scrub_bytes_per_second, *directories, registry, tasks),
        truncator(registry, cleaner, checkpoints, env.open_files.get()),
        loader(env, options.uses_threads ? std::optional(options.recovery_threads_per_dir) : std::nullopt,
               {*directories, registry, pending, checkpoints, producers, &held}, loader_hooks()) {
    directories->set_evictor([this](std::size_t directory) {
      registry.evict(directory);
      cleaner.forget_directory(directory);
    });
  }

  LogCleaner::Owner cleaner_owner() {
    LogCleaner::Owner owner;
    owner.logs = [this] {
      std::vector<LogCleaner::ManagedLog> logs;
      for (RegisteredLog& entry : registry.entries()) logs.push_back({std::move(entry.log), entry.directory});
      return logs;
    };
    owner.is_pending = [this](const TopicPartition& partition) { return pending.find(partition) != nullptr; };
    owner.directory_failed = [this](std::size_t directory, const Error& why) {
      if (!registry.is_shutting_down()) directories->mark_offline(directory, why);
    };
    owner.apply_retention = [this](const LogCleaner::ManagedLog& log) {
      if (!options.retention_on_demand) maintenance.apply_retention(*log.log, log.directory);
    };
    return owner;
  }

  LogLoadScheduler::Hooks loader_hooks() {
    return {
        .before_registering = [this](const RegisteredLog& entry) { watcher.watch(entry); },
        .after_registering = [this](const RegisteredLog& entry) { maintenance.flush_after_recovery(entry); },
        .finish_removal = [this](const PendingLogPtr& log) { provisioner.finish_removal(log); },
        .delete_leftover = [this](const io::Path& path) { deleter.delete_after_default_delay(path); },
        .delete_file = [this](const io::Path& path) { deleter.delete_file_soon(path); },
    };
  }

  void retry_after_shortages() {
    if (!loader.accepts_retries()) return;
    for (const TopicPartition& partition : provisioner.take_creations_to_retry()) loader.notify_late(partition);
    loader.retry_postponed([this](std::size_t directory) { return space.is_short_of_space(directory); });
  }

  // Returns when no other thread loads, cleans, maintains or checkpoints the logs.
  void stop_threads() {
    cleaner.stop();
    loader.stop();
    tasks.stop();
    checkpoints.stop_requests();
  }

  const LogEnvironment env;
  const LogManagerOptions options;
  const std::unique_ptr<LogDirectories> directories;
  ProducerSettings producers;
  LogRegistry registry;
  PendingLogs pending;
  BackgroundTasks tasks;
  CheckpointWriter checkpoints;
  DiskSpaceMonitor space;
  LogWatcher watcher;
  PartitionDirectoryDeleter deleter;
  LogMaintenance maintenance;
  LogCleaner cleaner;
  LogProvisioner provisioner;
  HeldLogs held;
  LogScrubber scrubber;
  CheckpointingTruncator truncator;
  LogLoadScheduler loader;
};

LogManager::LogManager(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

LogManager::~LogManager() {
  abandon();
}

Result<std::unique_ptr<LogManager>> LogManager::open(LogEnvironment environment, LogManagerOptions options) {
  environment.open_files = std::make_shared<OpenFiles>(options.max_open_segments);
  const DirectoryAccess access = options.defers_directories ? DirectoryAccess::read_only : DirectoryAccess::exclusive;
  std::unique_ptr<LogDirectories> directories = TRY(LogDirectories::open(environment, options.log_dirs, access));
  return std::unique_ptr<LogManager>(
      new LogManager(std::make_unique<Impl>(std::move(environment), std::move(options), std::move(directories))));
}

// --- directories ---

const std::vector<LogDirectory>& LogManager::directories() const {
  return impl_->directories->describe();
}

Result<void> LogManager::format(const std::string& cluster_id, NodeId node_id) {
  return impl_->directories->format(cluster_id, node_id);
}

Result<void> LogManager::take_directories(const std::string& cluster_id, NodeId node_id) {
  return impl_->directories->take(cluster_id, node_id);
}

void LogManager::release_directories() {
  impl_->directories->unlock_and_delete_lock_files();
}

std::vector<std::string> LogManager::foreign_entries() const {
  return impl_->directories->foreign_entries();
}

void LogManager::mark_offline(const io::Path& directory, const Error& why) {
  if (const auto index = impl_->directories->index_of(directory)) impl_->directories->mark_offline(*index, why);
}

void LogManager::on_directory_failure(std::function<void(std::size_t directory)> callback) {
  impl_->directories->set_failure_listener(std::move(callback));
}

// --- loading ---

Result<void> LogManager::load(LoadCallbacks callbacks) {
  impl_->deleter.set_default_delay(callbacks.default_delete_delay);
  return impl_->loader.load(std::move(callbacks));
}

bool LogManager::is_loading(const TopicPartition& partition) const {
  const PendingLogPtr pending = impl_->pending.find(partition);
  return pending && !pending->has_failed.load() && !pending->held;
}

std::size_t LogManager::logs_loading() const {
  return impl_->pending.size();
}

void LogManager::finish_loading() {
  impl_->loader.wait_until_finished();
}

void LogManager::stop_loading() {
  impl_->loader.stop();
}

std::optional<LogManager::LostLog> LogManager::take_lost_log(const TopicPartition& partition) {
  return impl_->loader.take_lost_log(partition);
}

std::vector<LogManager::UnfinishedMove> LogManager::unfinished_moves() const {
  return impl_->loader.unfinished_moves();
}

// --- lookups ---

std::shared_ptr<PartitionLog> LogManager::find(const TopicPartition& partition) const {
  return impl_->registry.find(partition);
}

std::vector<std::shared_ptr<PartitionLog>> LogManager::all() const {
  std::vector<std::shared_ptr<PartitionLog>> logs;
  for (RegisteredLog& entry : impl_->registry.entries()) logs.push_back(std::move(entry.log));
  std::ranges::sort(logs, {}, [](const auto& log) -> const TopicPartition& { return log->partition(); });
  return logs;
}

std::optional<Uuid> LogManager::directory_of(const TopicPartition& partition) const {
  const std::optional<std::size_t> directory = impl_->registry.directory_of(partition);
  if (!directory) return std::nullopt;
  return impl_->directories->id(*directory);
}

std::size_t LogManager::open_segments() const {
  return impl_->env.open_files->count();
}

const std::shared_ptr<OpenFiles>& LogManager::open_files() const {
  return impl_->env.open_files;
}

// --- changes to logs ---

Result<std::shared_ptr<PartitionLog>> LogManager::get_or_create(const TopicPartition& partition, Uuid topic_id,
                                                                const LogConfig& config,
                                                                std::optional<Uuid> directory_id) {
  return impl_->provisioner.get_or_create({partition, topic_id, config, impl_->producers.current(), directory_id});
}

Result<void> LogManager::remove(const TopicPartition& partition) {
  return impl_->provisioner.remove(partition);
}

Result<void> LogManager::relocate(const TopicPartition& partition, std::size_t to, LogCopy& copy) {
  return impl_->provisioner.relocate(partition, to, copy);
}

Result<void> LogManager::truncate_to(const TopicPartition& partition, Offset offset) {
  return impl_->truncator.truncate_to(partition, offset);
}

Result<void> LogManager::truncate_fully_and_start_at(const TopicPartition& partition, Offset offset) {
  return impl_->truncator.truncate_fully_and_start_at(partition, offset);
}

Result<void> LogManager::truncate_as_follower(const TopicPartition& partition, Offset offset) {
  return impl_->truncator.truncate_as_follower(partition, offset);
}

Result<void> LogManager::restart_as_follower(const TopicPartition& partition, Offset offset) {
  return impl_->truncator.restart_as_follower(partition, offset);
}

Result<void> LogManager::restart_after_remote(const TopicPartition& partition, const RemotePrefix& prefix) {
  return impl_->truncator.restart_after_remote(partition, prefix);
}

Result<void> LogManager::save_log_start(const PartitionLog& log) {
  // A log whose tiering has ended has no entry in the checkpoint. Only its epochs keep the old start from returning.
  TRY(log.tiering().save_epochs());
  return impl_->checkpoints.save_log_start(log);
}

void LogManager::set_cordoned_directories(const std::vector<io::Path>& paths) {
  const std::vector<io::Path>& all = impl_->options.log_dirs;
  for (std::size_t i = 0; i < all.size(); ++i)
    impl_->directories->set_cordoned(i, std::ranges::count(paths, all[i]) > 0);
}

std::vector<Uuid> LogManager::cordoned_directories() const {
  const LogDirectories& all = *impl_->directories;
  std::vector<Uuid> ids;
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (all.is_cordoned(i) && !all.id(i).is_zero()) ids.push_back(all.id(i));
  }
  return ids;
}

void LogManager::request_directory(const TopicPartition& partition, std::size_t directory) {
  impl_->provisioner.request_directory(partition, directory);
}

void LogManager::set_producer_expiration(DurationMs expiration) {
  impl_->producers.set_expiration(expiration);
}

// --- background work ---

void LogManager::start_background(Executor& executor, GroupCommit* group_commit) {
  Impl& impl = *impl_;
  impl.tasks.start(executor);
  impl.deleter.start();
  impl.maintenance.start(group_commit, [this] { check_retention(); });
  impl.scrubber.start(impl.options.initial_task_delay);
  impl.tasks.repeat(kShortageRetryDelay, kShortageRetryDelay, [&impl] { impl.retry_after_shortages(); });
}

void LogManager::check_space() {
  impl_->maintenance.check_space();
}

void LogManager::check_retention() {
  // The cleaner applies retention to compacted logs between its runs. Deleting segments during a run would waste it.
  impl_->maintenance.check_retention(impl_->cleaner.is_enabled() ? CompactedLogs::skip : CompactedLogs::include);
}

void LogManager::start_cleaner(LogCleaner::ExecutorFactory factory) {
  impl_->cleaner.start(std::move(factory));
}

LogCleaner& LogManager::cleaner() {
  return impl_->cleaner;
}

HeldLogs& LogManager::held_logs() {
  return impl_->held;
}

const LogScrubber& LogManager::scrubber() const {
  return impl_->scrubber;
}

Result<void> LogManager::write_checkpoints() {
  return impl_->checkpoints.checkpoint_on_request();
}

// --- shutdown ---

Result<void> LogManager::shut_down(std::int64_t broker_epoch) {
  Impl& impl = *impl_;
  impl.stop_threads();
  if (!impl.registry.begin_shutdown()) return {};
  impl.deleter.delete_pending_files();
  return impl.provisioner.shut_down([&] {
    const int threads = shutdown_threads(impl.options, impl.registry.entries().size());
    Result<void> closed = close_logs_cleanly(impl.env, *impl.directories, impl.registry, impl.pending, impl.checkpoints,
                                             broker_epoch, threads);
    impl.registry.close_all();
    impl.directories->unlock_and_delete_lock_files();
    return closed;
  });
}

void LogManager::abandon() {
  impl_->stop_threads();
  impl_->registry.begin_shutdown();
  impl_->registry.close_all();
  impl_->directories->unlock();
}

}  // namespace cordwood::storage
