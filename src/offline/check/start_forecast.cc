#include "offline/check/start_forecast.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/broker.h"
#include "broker/directory_claim.h"
#include "broker/preflight/directory_survey.h"
#include "datadir/broker_directories.h"
#include "datadir/rendering.h"
#include "offline/check/trial_start.h"
#include "offline/replica/membership.h"

namespace cordwood::offline {
namespace {

broker::preflight::Findings open_transactions_of(const storage::PartitionLog& log) {
  std::vector<storage::ProducerEntry> producers = log.active_producers();
  std::erase_if(producers, [](const storage::ProducerEntry& producer) { return !producer.current_txn_first_offset; });
  std::ranges::sort(producers, {}, &storage::ProducerEntry::current_txn_first_offset);
  broker::preflight::Findings findings;
  for (const storage::ProducerEntry& producer : producers) {
    findings.push_back(
        {broker::preflight::Impact::note, "open_transaction", log.directory(),
         fmt::format("{} has an open transaction of producer {} that starts at offset {}; read_committed consumers "
                     "cannot read past it",
                     log.partition().to_string(), producer.producer_id, *producer.current_txn_first_offset),
         "A running broker ends the transaction if it is recorded in __transaction_state. Otherwise abort it with "
         "`kafka-transactions abort`."});
  }
  return findings;
}

bool is_any_locked(io::FileSystem& fs, std::span<const io::Path> directories) {
  return std::ranges::any_of(directories, [&](const io::Path& directory) {
    const Result<bool> locked = fs.is_locked(io::join(directory, storage::kLockFile));
    return locked && *locked;
  });
}

// The start's other warnings, such as those about groups of unserved types. Those that name a partition which has a
// finding already would repeat it.
void add_start_warnings(const TrialStart& trial, const io::Path& directory, StartForecast& forecast) {
  constexpr std::size_t kMaxWarnings = 20;
  std::vector<std::string> reported;
  for (const MissingRecords& missing : forecast.missing_partitions) reported.push_back(missing.finding.file);
  for (const auto& [path, transactions] : forecast.open_transactions) {
    if (!transactions.empty()) reported.emplace_back(io::file_name(path));
  }
  std::vector<std::string> lines = trial.warnings(TrialStart::Phase::after_loading);
  std::erase_if(lines, [&](const std::string& line) {
    return std::ranges::any_of(reported, [&](const std::string& partition) { return line.contains(partition); });
  });
  if (lines.size() > kMaxWarnings) {
    const std::size_t omitted = lines.size() - kMaxWarnings;
    lines.resize(kMaxWarnings);
    lines.push_back(fmt::format("WARN run `cordwood explain start` to see {} more", omitted));
  }
  for (const std::string& line : lines) {
    forecast.findings.push_back(
        {broker::preflight::Impact::warning, "start_warning", directory, line.substr(line.find(' ') + 1)});
  }
}

void add_future_strays(io::FileSystem& fs, const broker::Config& config, const broker::metadata::Image& image,
                       StartForecast& forecast) {
  for (const io::Path& log_dir : config.log_dirs) {
    const auto entries = fs.list(log_dir);
    if (!entries) continue;  // The trial start has reported this.
    for (const io::DirectoryEntry& entry : *entries) {
      const auto name = storage::parse_partition_directory(entry.name);
      if (entry.kind == io::DirectoryEntry::Kind::file || entry.name == kMetadataPartition) continue;
      if (!name || name->kind != storage::PartitionDirectoryName::Kind::current) continue;
      const io::Path path = io::join(log_dir, entry.name);
      const auto topic_id = storage::read_partition_metadata(fs, path);
      const auto claim = broker::claim_of(image, config.node_id, name->partition, topic_id ? *topic_id : std::nullopt);
      if (claim != storage::DirectoryClaim::stray) continue;
      forecast.findings.push_back(
          {broker::preflight::Impact::warning, "unknown_partition", path,
           fmt::format(
               "{} is not in the metadata log, so the broker will rename it to a stray directory and not serve it",
               path),
           "To serve it, move it out of the log directory and use `cordwood import`."});
    }
  }
}

void add_stopped_broker(cli::Session& session, const broker::Config& config, StartForecast& forecast) {
  TrialStart trial(session, config);
  std::ranges::copy(trial.findings(), std::back_inserter(forecast.findings));
  std::ranges::move(find_missing_partitions(session.files, config.log_dirs, config.node_id, trial.image()),
                    std::back_inserter(forecast.missing_partitions));
  if (trial.logs() == nullptr) return;
  if (trial.image() != nullptr) add_future_strays(session.files, config, *trial.image(), forecast);
  for (const std::shared_ptr<storage::PartitionLog>& log : trial.logs()->all()) {
    forecast.open_transactions[log->directory()] = open_transactions_of(*log);
    if (trial.image() != nullptr && !log->config().cleanup_compact) forecast.gapless_logs.insert(log->directory());
  }
  add_start_warnings(trial, config.log_dirs.front(), forecast);
}

// A running broker appends to its metadata log and deletes old parts of it, so read errors mean nothing.
void add_running_broker(cli::Session& session, broker::Config config, StartForecast& forecast) {
  if (Membership::of(session.files, broker::preflight::directories_of(config), config).is_member()) {
    config.is_cluster_member = true;
  }
  std::ranges::copy_if(broker::preflight::examine(session.files, config).findings,
                       std::back_inserter(forecast.findings),
                       [](const broker::preflight::Finding& finding) { return finding.kind != "metadata_log"; });
}

// Like group_by_broker(), but never separates the directories of one list.
std::vector<std::vector<io::Path>> group_lists_by_broker(io::FileSystem& fs,
                                                         std::span<const std::vector<io::Path>> lists) {
  std::vector<io::Path> directories;
  for (const std::vector<io::Path>& list : lists) directories.insert(directories.end(), list.begin(), list.end());
  std::vector<std::vector<io::Path>> groups = group_by_broker(fs, directories);
  for (const std::vector<io::Path>& list : lists) {
    std::vector<io::Path>* joined = nullptr;
    for (std::vector<io::Path>& group : groups) {
      if (std::ranges::find_first_of(group, list) == group.end()) continue;
      if (joined == nullptr) {
        joined = &group;
        continue;
      }
      for (io::Path& directory : std::exchange(group, {})) {
        if (std::ranges::count(*joined, directory) == 0) joined->push_back(std::move(directory));
      }
    }
  }
  std::erase_if(groups, [](const std::vector<io::Path>& group) { return group.empty(); });
  return groups;
}

}  // namespace

StartForecast forecast_start(cli::Session& session, std::span<const std::vector<io::Path>> lists,
                             const broker::Config& settings) {
  StartForecast forecast;
  for (const std::vector<io::Path>& group : group_lists_by_broker(session.files, lists)) {
    const broker::Config config = config_for_directories(session.files, group, settings);
    if (is_any_locked(session.files, broker::preflight::directories_of(config))) {
      add_running_broker(session, config, forecast);
    } else {
      add_stopped_broker(session, config, forecast);
    }
  }
  return forecast;
}

void with_trial_log(cli::Session& session, const io::Path& partition_dir, const storage::CheckContext& context,
                    const std::function<void(const storage::PartitionLog&)>& visit) {
  const auto name = storage::parse_partition_directory(io::file_name(partition_dir));
  if (!name || name->partition.topic == kClusterMetadata) return;
  SessionClock clock(session.clock);
  io::OverlayFileSystem overlay(session.files, clock);
  MemoryLogger quiet;
  storage::OpenOptions options;
  options.config.remote_storage_enable = context.is_tiered;
  options.log_start_checkpoint = context.log_start;
  options.recovery_point_checkpoint = context.recovery_point;
  options.last_stop = context.last_stop;
  const auto log =
      storage::PartitionLog::open({&overlay, &clock, &session.random, &quiet}, partition_dir, name->partition, options);
  if (log) visit(**log);
}

broker::preflight::Findings find_open_transactions(cli::Session& session, const io::Path& partition_dir,
                                                   const storage::CheckContext& context) {
  broker::preflight::Findings findings;
  with_trial_log(session, partition_dir, context, [&](const auto& log) { findings = open_transactions_of(log); });
  return findings;
}

std::string finding_as_text(const broker::preflight::Finding& finding) {
  const char* label = finding.rejects_start()                             ? "the broker would not start"
                      : finding.impact == broker::preflight::Impact::note ? "note"
                                                                          : "warning";
  // The text quotes names and values from the files, which must not reach a terminal raw.
  std::string line = fmt::format("{}: ", label);
  append_escaped(line, as_bytes(finding.text()));
  return line + "\n";
}

std::string finding_as_json(const broker::preflight::Finding& finding, bool is_damage) {
  // A transaction belongs to a partition directory as a whole, like the findings about its files.
  const bool is_directory = finding.kind == "open_transaction";
  std::string text;
  JsonLine line(text);
  line.text("directory", is_directory ? std::string_view(finding.path) : io::parent_of(finding.path));
  line.text("file", is_directory ? std::string_view() : io::file_name(finding.path));
  line.text("weight", is_damage || finding.rejects_start() ? "damage" : "note").text("finding", finding.kind);
  line.text("at_next_start", storage::to_string(finding.rejects_start() ? storage::RecoveryAction::refused
                                                                        : storage::RecoveryAction::passed_over));
  line.text("why", finding.cause).text("kafka", "").text("way_out", finding.way_out);
  line.end();
  return text;
}

}  // namespace cordwood::offline
