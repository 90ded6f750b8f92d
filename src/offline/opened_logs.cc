#include "offline/opened_logs.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/configs/cleaner_options.h"
#include "offline/preflight_gate.h"

namespace cordwood::offline {

Result<void> expect_formatted_log_dirs(io::FileSystem& fs, const DataDirectory& data) {
  for (const LogDirOnDisk& log_dir : data.log_dirs) {
    if (!log_dir.is_whole) return Error{Errc::invalid, fmt::format(
        "this command needs the whole log directory. Pass {} and give the partition as the next argument", log_dir.path)};
  }
  // Without it, LogManager would write the directory's first files: a mistyped path would look like a new one.
  for (const LogDirOnDisk& log_dir : data.log_dirs) {
    if (log_dir.is_of_zookeeper) {
      return Error{Errc::unsupported, fmt::format("{} was written in ZooKeeper mode, so neither Cordwood nor Apache "
                                                  "Kafka 4 can start on it. To convert it, run `cordwood backup` and "
                                                  "then `cordwood restore` with the topic names",
                                                  log_dir.path)};
    }
    if (log_dir.meta) continue;
    const bool is_there = TRY(fs.exists(io::join(log_dir.path, storage::kMetaProperties)));
    return Error{Errc::invalid, is_there ? fmt::format("{} cannot be opened, because its meta.properties is invalid "
                                                       "or unreadable", log_dir.path)
                                         : fmt::format("{} is not a formatted log directory: it has no meta.properties", log_dir.path)};
  }
  return {};
}

Result<std::unique_ptr<io::FileLock>> lock_log_directory(io::FileSystem& fs, const io::Path& log_dir) {
  Result<std::unique_ptr<io::FileLock>> lock = fs.lock(io::join(log_dir, storage::kLockFile));
  if (lock || lock.error().code != Errc::locked) return lock;
  return Error{Errc::locked, fmt::format("log directory {} is in use by another process", log_dir)};
}

Result<std::unique_ptr<OpenedLogs>> OpenedLogs::open(io::FileSystem& fs, cli::Session& session, const DataDirectory& data,
                                                     Wish wish) {
  TRY(expect_formatted_log_dirs(fs, data));
  if (!wish.only_reads) TRY(require_safe_change(fs, data));
  std::unique_ptr<OpenedLogs> opened(new OpenedLogs(session, data));
  opened->environment_ = {.fs = &fs, .clock = &opened->clock_, .random = &session.random, .logger = &opened->logger_};
  storage::LogManagerOptions options;
  for (const LogDirOnDisk& log_dir : data.log_dirs) {
    if (!log_dir.is_metadata_only) options.log_dirs.push_back(log_dir.path);
  }
  options.producer.expiration_ms = data.config.producer_id_expiration_ms;
  options.recovery_threads_per_dir = data.config.num_recovery_threads_per_data_dir;
  options.cleaner = broker::configs::make_cleaner_options(data.config, *data.image);
  options.min_free = ByteCount{0};
  opened->manager_ = TRY(storage::LogManager::open(opened->environment_, std::move(options)));
  if (wish.before_load) TRY(wish.before_load(*opened->manager_, opened->environment_));
  opened->remember_checkpoints();
  storage::LogManager::LoadCallbacks callbacks;
  callbacks.config_of = [&data](const std::string& topic) {
    storage::LogConfig config = data.config_of(topic);
    // Nobody reads these files any more.
    config.file_delete_delay_ms = DurationMs{0};
    return config;
  };
  callbacks.stop_requested = [&session] { return session.interrupted.load(); };
  TRY(opened->manager_->load(std::move(callbacks)));
  return opened;
}

void OpenedLogs::remember_checkpoints() {
  for (const storage::LogDirectory& directory : manager_->directories()) {
    for (const char* name : {storage::kLogStartCheckpoint, storage::kRecoveryPointCheckpoint, storage::kReplicationCheckpoint}) {
      const io::Path path = io::join(directory.path, name);
      // Loading the logs reports a file that cannot be read.
      if (auto offsets = storage::read_offset_checkpoint(*environment_.fs, path)) checkpoints_[path] = *std::move(offsets);
    }
  }
}

OpenedLogs::~OpenedLogs() {
  if (manager_) manager_->abandon();
}

Result<std::shared_ptr<storage::PartitionLog>> OpenedLogs::find(const TopicPartition& partition) {
  auto log = manager_->find(partition);
  if (log == nullptr) return Error{Errc::not_found, fmt::format("{} could not be opened", partition.to_string())};
  const broker::metadata::PartitionState* state = data_.image->partition(partition);
  if (state != nullptr && state->replicas.size() == 1) log->set_high_watermark(log->log_end_offset());
  return log;
}

std::vector<std::string> OpenedLogs::complaints() const { return warnings_in(logger_); }

std::vector<std::string> warnings_in(const MemoryLogger& logger) {
  std::vector<std::string> complaints;
  for (const std::string& line : logger.lines()) {
    const bool matters = line.starts_with("WARN") || line.starts_with("ERROR");
    if (matters && std::ranges::find(complaints, line) == complaints.end()) complaints.push_back(line);
  }
  return complaints;
}

Result<void> OpenedLogs::close() {
  // With an epoch, a cluster's controller counts on the broker to have every committed record (KIP-966). So the epoch is
  // kept only if all directories had it.
  const auto epoch_of = [](const storage::LogDirectory& directory) -> std::int64_t {
    return directory.clean_shutdown ? directory.clean_shutdown->broker_epoch : -1;
  };
  const std::vector<storage::LogDirectory>& directories = manager_->directories();
  std::int64_t epoch = directories.empty() ? -1 : epoch_of(directories.front());
  for (const storage::LogDirectory& directory : directories) {
    if (epoch_of(directory) != epoch) epoch = -1;
  }
  // These entries are the only evidence that a lost log had records.
  for (auto& [path, offsets] : checkpoints_) {
    std::erase_if(offsets, [&](const auto& entry) {
      const bool is_deleted = data_.has_metadata && data_.image->partition(entry.first) == nullptr;
      return is_deleted || entry.first.topic == kClusterMetadata || manager_->find(entry.first) != nullptr;
    });
  }
  const Result<void> closed = manager_->shut_down(epoch);
  manager_.reset();
  for (auto& [path, missing] : checkpoints_) {
    if (missing.empty()) continue;
    storage::OffsetsByPartition offsets = TRY(storage::read_offset_checkpoint(*environment_.fs, path));
    offsets.merge(missing);
    TRY(storage::write_offset_checkpoint(*environment_.fs, path, offsets));
  }
  return closed;
}

}  // namespace cordwood::offline
