#include "storage/manager/loading/startup_scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/parallel.h"
#include "storage/checkpoint_file.h"
#include "storage/manager/checkpoint_writer.h"
#include "storage/manifest/log_manifest.h"
#include "storage/segment/open_files.h"

namespace cordwood::storage {
namespace {

class StartupScanner {
 public:
  StartupScanner(const LogEnvironment& env, LogDirectories& directories, const ClaimCallback& claim)
      : env_(env), directories_(directories), claim_(claim), states_(directories.size()) {}

  Result<StartupScan> run() {
    for (std::size_t i = 0; i < directories_.size(); ++i) {
      if (directories_.is_offline(i)) continue;
      const Result<std::vector<PendingLogPtr>> logs = scan_directory(i);
      if (!logs) {
        // This error takes no directory offline. It would be served without its logs, and empty ones would replace
        // them.
        if (is_out_of_descriptors(logs.error())) return logs.error();
        directories_.mark_offline(i, logs.error());
        continue;
      }
      for (const PendingLogPtr& log : *logs) TRY(add(log));
    }
    TRY(resolve_moves());
    check_log_starts();
    find_stale_checkpoints();
    return std::move(scan_);
  }

 private:
  struct DirectoryState {
    StopKind last_stop = StopKind::unclean;
    CheckpointContents checkpoints;
  };

  Result<std::vector<PendingLogPtr>> scan_directory(std::size_t directory) {
    TRY(read_state(directory));
    std::vector<PendingLogPtr> logs;
    const io::Path& log_dir = directories_.path(directory);
    for (const io::DirectoryEntry& entry : TRY(env_.fs->list(log_dir))) {
      if (!leads_to_directory(entry)) continue;
      const std::optional<PartitionDirectoryName> name = parse_partition_directory(entry.name);
      if (!name) continue;
      if (name->partition.topic == kClusterMetadata && name->partition.partition == PartitionId{0}) continue;
      switch (name->kind) {
        case PartitionDirectoryName::Kind::current:
          logs.push_back(make_pending(directory, entry.name, name->partition));
          break;
        case PartitionDirectoryName::Kind::deleted:
          scan_.deleted_directories.push_back(io::join(log_dir, entry.name));
          break;
        case PartitionDirectoryName::Kind::stray:
          env_.logger->warn("{} is a stray log; it is kept but not served", io::join(log_dir, entry.name));
          break;
        case PartitionDirectoryName::Kind::future:
          copies_.push_back({name->partition, directory, io::join(log_dir, entry.name)});
          break;
      }
    }
    return logs;
  }

  Result<void> read_state(std::size_t directory) {
    const io::Path& log_dir = directories_.path(directory);
    DirectoryState& state = states_[directory];
    state.last_stop = TRY(read_clean_shutdown(*env_.fs, log_dir)) ? StopKind::clean : StopKind::unclean;
    TRY(remove_clean_shutdown(*env_.fs, log_dir));
    for (const char* name :
         {kRecoveryPointCheckpoint, kLogStartCheckpoint, kReplicationCheckpoint, kCleanerCheckpoint}) {
      TRY(env_.fs->open(io::join(log_dir, name), io::OpenMode::create));
    }
    state.checkpoints.recovery_points = TRY(read_checkpoint(io::join(log_dir, kRecoveryPointCheckpoint)));
    state.checkpoints.log_starts = TRY(read_checkpoint(io::join(log_dir, kLogStartCheckpoint)));
    state.checkpoints.high_watermarks = TRY(read_checkpoint(io::join(log_dir, kReplicationCheckpoint)));
    return {};
  }

  // A malformed file counts as empty, so recovery checks each log from its start.
  Result<OffsetsByPartition> read_checkpoint(const io::Path& path) const {
    Result<OffsetsByPartition> offsets = read_offset_checkpoint(*env_.fs, path);
    if (offsets || (offsets.error().code != Errc::corrupt && offsets.error().code != Errc::limit)) return offsets;
    env_.logger->warn("{}; using 0 for every offset in this file", offsets.error().message());
    return OffsetsByPartition();
  }

  PendingLogPtr make_pending(std::size_t directory, std::string name, const TopicPartition& partition) const {
    const auto entry_in = [&](const OffsetsByPartition& offsets) -> std::optional<Offset> {
      const auto it = offsets.find(partition);
      if (it == offsets.end()) return std::nullopt;
      return it->second;
    };
    const DirectoryState& state = states_[directory];
    auto log = std::make_shared<PendingLog>();
    log->partition = partition;
    log->directory = directory;
    log->directory_id = directories_.id(directory);
    log->log_dir = directories_.path(directory);
    log->name = std::move(name);
    log->last_stop = state.last_stop;
    log->recovery_point = entry_in(state.checkpoints.recovery_points);
    log->log_start = entry_in(state.checkpoints.log_starts);
    log->high_watermark = entry_in(state.checkpoints.high_watermarks);
    return log;
  }

  // A partition appears twice if its topic was deleted and created again while one directory was missing, or if its log
  // was created in a second directory after the first one failed.
  Result<void> add(const PendingLogPtr& log) {
    const auto [it, is_new] = by_partition_.emplace(log->partition, log);
    if (is_new) {
      scan_.logs.push_back(log);
      return {};
    }
    if (TRY(is_expendable(*log))) return set_aside_as_stray(env_, *log);
    const PendingLogPtr earlier = it->second;
    if (!TRY(is_expendable(*earlier))) {
      // The operator has to decide which one counts.
      return Error{Errc::invalid, fmt::format("{} exists in both {} and {}. Move one copy out of the log directories",
                                              log->partition.to_string(), earlier->log_dir, log->log_dir)};
    }
    it->second = log;
    std::erase(scan_.logs, earlier);
    scan_.logs.push_back(log);
    return set_aside_as_stray(env_, *earlier);
  }

  Result<bool> is_expendable(const PendingLog& log) const {
    if (TRY(is_stray_log(*env_.fs, log, claim_))) return true;
    return is_half_created_log(*env_.fs, log);
  }

  Result<void> resolve_moves() {
    bool all_online = true;
    for (std::size_t i = 0; i < directories_.size(); ++i) all_online = all_online && !directories_.is_offline(i);
    for (LogManager::UnfinishedMove& copy : copies_) {
      if (by_partition_.contains(copy.partition)) {
        env_.logger->info("{}: restarting the interrupted move of {}", copy.future, copy.partition.to_string());
        scan_.unfinished_moves.push_back(std::move(copy));
      } else if (!all_online || !TRY(env_.fs->exists(io::join(copy.future, kPartitionMetadata)))) {
        // The log may be in an offline directory and be longer than this copy. If the copy is incomplete, the log may
        // also be in a directory that was dropped from log.dirs.
        env_.logger->warn(
            "{} is a copy from an unfinished move, and the original log was not found; the copy is kept but not served",
            copy.future);
      } else {
        // The old log has already been renamed for deletion, so the copy is complete.
        const PendingLogPtr log = make_pending(copy.to, copy.partition.to_string(), copy.partition);
        env_.logger->info("completing an interrupted move: renaming {} to {}", copy.future, log->path());
        TRY(env_.fs->rename(copy.future, log->path()));
        TRY(env_.fs->sync_directory(log->log_dir));
        TRY(add(log));
      }
    }
    return {};
  }

  // A log that is held or still loading passes its start on to the checkpoint and to other replicas.
  void check_log_starts() {
    constexpr std::size_t kLogsPerThread = 500;
    constexpr std::size_t kMaxThreads = 16;
    const auto threads = static_cast<int>(std::min(scan_.logs.size() / kLogsPerThread, kMaxThreads));
    parallel_for(scan_.logs.size(), threads, [this](std::size_t index) {
      PendingLog& log = *scan_.logs[index];
      const CheckedLogStart checked = check_log_start(read_log_manifest(*env_.fs, log.path()), log.log_start);
      if (!checked.warning.empty()) env_.logger->warn("{}: {}", log.path(), checked.warning);
      if (std::exchange(log.log_start, checked.entry) == checked.entry) return;
      // A kill may have come before the manifest's name was durable. The load reports a disk that fails.
      env_.fs->sync_directory(log.path()).has_value();
    });
  }

  void find_stale_checkpoints() {
    for (std::size_t i = 0; i < states_.size(); ++i) {
      const CheckpointContents& files = states_[i].checkpoints;
      for (const OffsetsByPartition* file : {&files.recovery_points, &files.log_starts, &files.high_watermarks}) {
        for (const auto& [partition, offset] : *file) {
          if (by_partition_.contains(partition)) continue;
          scan_.stale_checkpoints.insert(partition);
          if (offset <= Offset{0}) continue;
          LogManager::LostLog& lost = scan_.lost_logs[partition];
          if (offset > lost.end_offset) lost = {directories_.path(i), offset, lost.high_watermark, lost.recovery_point};
          if (file == &files.recovery_points) lost.recovery_point = offset;
          if (file == &files.high_watermarks) lost.high_watermark = offset;
        }
      }
    }
  }

  const LogEnvironment& env_;
  LogDirectories& directories_;
  const ClaimCallback& claim_;
  std::vector<DirectoryState> states_;
  std::map<TopicPartition, PendingLogPtr> by_partition_;
  std::vector<LogManager::UnfinishedMove> copies_;  // all "-future" directories
  StartupScan scan_;
};

}  // namespace

Result<StartupScan> scan_log_directories(const LogEnvironment& env, LogDirectories& directories,
                                         const ClaimCallback& claim) {
  return StartupScanner(env, directories, claim).run();
}

}  // namespace cordwood::storage
