// cordwood verify: whether log directories, partition directories or single files are what they should be. Reads only.
//
// Exit code 0: nothing is damaged. 1: something is, or a start would be rejected. 2: something could not be looked at.
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <set>
#include <utility>

#include "base/cpus.h"
#include "base/parallel.h"
#include "command/help.h"
#include "command/remote_options.h"
#include "datadir/broker_directories.h"
#include "datadir/data_directory.h"
#include "datadir/named_paths.h"
#include "datadir/rendering.h"
#include "datadir/unserved_partitions.h"
#include "offline/check/missing_records.h"
#include "offline/check/start_forecast.h"
#include "offline/check/trial_start.h"
#include "offline/dump/java_text.h"
#include "offline/file_copy.h"
#include "offline/progress.h"
#include "offline/remote/remote_verification.h"
#include "offline/replica/membership.h"
#include "offline/replica/replica_faults.h"
#include "storage/check/partition_check.h"
#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {
namespace {

using storage::CheckFinding;

constexpr cli::OptionSpec kVerifyOptions[] = {
    {.name = "config",
     .argument = "FILE",
     .help = "the broker's server.properties, which is checked too and may name the remote store",
     .letter = 'c'},
    {.name = "deep", .help = "also decompress and parse every record"},
    {.name = "help", .help = "show this help", .letter = 'h'},
    {.name = "json", .help = "print one JSON object per finding and one per partition"},
    {.name = "no-download", .help = "only check that the remote objects exist and have the right size"},
    cli::kRemoteStorageOption,
    {.name = "threads", .argument = "N", .help = "number of partitions to check in parallel (default: one per core)"},
};
constexpr cli::Positional kVerifyPlaces[] = {
    {.name = "DIR|FILE", .help = "log directory, partition directory, or a single file in either", .repeatable = true}};
constexpr cli::Grammar kVerifyGrammar{.options = kVerifyOptions, .positionals = kVerifyPlaces};

struct VerifyTask {
  io::Path directory;
  std::string only_file;  // empty: all
  storage::CheckContext context;
  std::shared_ptr<const Checkpoints> checkpoints = nullptr;  // of its log directory
  bool has_other_replicas = false;
  storage::ReplicaHealth health = {};
  std::optional<LeaderEpoch> leader_epoch = std::nullopt;

  // As the listing of its log directory has it, such as "./orders-0".
  io::Path listed_path() const { return io::join(io::parent_of(directory), io::file_name(directory)); }
};

struct VerifyOutcome {
  Result<storage::PartitionCheck> check = storage::PartitionCheck();
  bool is_done = false;
};

// What one log directory tells of all its partitions.
struct DirectoryFacts {
  bool is_in_use = false;
  std::shared_ptr<const Checkpoints> checkpoints;
};

// `next_start` is the name of what the next start does.
std::string json_of(const io::Path& directory, const CheckFinding& finding, std::string_view next_start) {
  std::string text = "{\"directory\":";
  append_json_string(text, directory);
  text += ",\"file\":";
  append_json_string(text, finding.file);
  text += fmt::format(",\"weight\":\"{}\",\"finding\":\"{}\"",
                      finding.weight == CheckFinding::Weight::damage ? "damage" : "note",
                      storage::to_string(finding.finding));
  if (finding.position) text += fmt::format(",\"position\":\"{}\",\"bytes\":\"{}\"", *finding.position, finding.bytes);
  if (finding.first_offset) text += fmt::format(",\"first_offset\":\"{}\"", *finding.first_offset);
  if (finding.end_offset) text += fmt::format(",\"end_offset\":\"{}\"", *finding.end_offset);
  text += fmt::format(",\"at_next_start\":\"{}\",\"why\":", next_start);
  append_json_string(text, finding.why);
  text += ",\"kafka\":";
  append_json_string(text, finding.kafka);
  return text + "}\n";
}

constexpr const char* kFilesOfALogDir[] = {storage::kMetaProperties, storage::kRecoveryPointCheckpoint,
                                           storage::kLogStartCheckpoint, storage::kReplicationCheckpoint,
                                           storage::kCleanerCheckpoint};

bool is_file_of_a_log_dir(std::string_view name) {
  return std::ranges::find(kFilesOfALogDir, name) != std::end(kFilesOfALogDir);
}

bool is_file_of_a_log(std::string_view name) {
  return storage::parse_segment_file_name(name).kind != storage::SegmentFileKind::other ||
         name == storage::kPartitionMetadata || name == storage::kLeaderEpochCheckpoint ||
         name == storage::kReplicaHealthFile;
}

class Verify {
 public:
  Verify(const cli::Options& options, cli::Session& session)
      : options_(options), session_(session), is_json_(options.has("json")) {}

  Result<int> run() {
    std::vector<std::vector<io::Path>> lists;
    for (const std::string& word : options_.words()) {
      if (std::vector<io::Path> list = named_paths(session_.files, word); !list.empty())
        lists.push_back(std::move(list));
    }
    if (lists.empty()) return Error{Errc::invalid, "no directory or file was given"};
    auto threads = options_.int_value("threads");
    if (!threads) return Error{Errc::invalid, threads.error().message};
    if (threads->has_value() && **threads < 1) return Error{Errc::invalid, "--threads must be at least 1"};
    const auto config_file = options_.value("config");
    if (!config_file) return Error{Errc::invalid, config_file.error().message};
    for (const std::vector<io::Path>& list : lists) add_list(list);
    TRY(open_tiers());
    TRY(look_at_start(*config_file));
    const auto cores = available_cpus();
    look(threads->value_or(cores));
    const RemoteCheckTotals remote = look_at_remote_tiers(threads->value_or(cores));
    could_not_look_ = could_not_look_ || remote.has_failed;
    const std::int64_t problems = damages_ + remote.problems;
    if (!is_json_) {
      session_.out.write(remote.summary());
      std::string outcome = problems > 0 ? counted(problems, "problem") : "";
      if (is_start_rejected_)
        outcome += outcome.empty() ? "the broker would not start" : "; the broker would not start";
      if (outcome.empty() && !could_not_look_) outcome = "no corruption found";
      if (could_not_look_)
        outcome += outcome.empty() ? "some data could not be checked" : "; some data could not be checked";
      if (remote.unchecked_segments > 0 && !could_not_look_) outcome += "; the remote objects were not checked";
      if (has_zookeeper_directory_) outcome += "; Cordwood cannot start on a directory written in ZooKeeper mode";
      session_.out.print("{}, {}, {}: {}\n", counted(static_cast<std::int64_t>(tasks_.size()), "partition"),
                         counted(batches_, "batch", "batches"), human_size(ByteCount{bytes_}), outcome);
    }
    const std::int64_t missing = missing_without_replicas_;
    if (replica_damages_ > 0 && !is_json_) {
      session_.err.print(
          "cordwood verify: other brokers have replicas. Run `cordwood repair` on the stopped broker: it "
          "changes no record, and the broker copies the missing ones at its next start\n");
    }
    for (const io::Path& directory : is_json_ ? std::set<io::Path>() : corrupt_unserved_) {
      session_.err.print("cordwood verify: run `cordwood repair --dry-run {}` to see what a repair would keep\n", directory);
    }
    if (damages_ > missing + replica_damages_ + unserved_damages_ && !is_json_)
      session_.err.print(
          "cordwood verify: run `cordwood repair --dry-run` to see "
          "what a repair would keep\n");
    if (missing > 0 && !is_json_) {
      session_.err.print(
          "cordwood verify: repair cannot recover a missing partition. Restore it from a backup "
          "before you start the broker\n");
    }
    if (could_not_look_) return 2;
    return problems > 0 || is_start_rejected_ ? 1 : 0;
  }

 private:
  Result<void> open_tiers() {
    std::vector<io::Path> log_dirs;
    for (const std::vector<io::Path>& list : log_dirs_) log_dirs.insert(log_dirs.end(), list.begin(), list.end());
    for (const VerifyTask& task : tasks_) log_dirs.emplace_back(io::parent_of(task.directory));
    tiers_ = TRY(open_cluster_tiers(options_, session_, "verify", log_dirs));
    for (VerifyTask& task : tasks_) task.context.is_tiered = tier_of(tiers_, task.listed_path()) != nullptr;
    return {};
  }

  RemoteCheckTotals look_at_remote_tiers(int threads) {
    RemoteCheckRequest request{.threads = threads, .is_json = is_json_};
    if (options_.has("deep")) request.depth = RemoteDepth::records;
    if (options_.has("no-download")) request.depth = RemoteDepth::sizes;
    for (const std::vector<io::Path>& list : log_dirs_) request.whole_log_dirs.insert(list.begin(), list.end());
    for (const VerifyTask& task : tasks_) {
      if (task.only_file.empty()) request.partition_dirs.insert(task.listed_path());
    }
    RemoteCheckTotals totals;
    for (const ClusterTier& cluster : tiers_) verify_remote_tier(session_, cluster, request, totals);
    return totals;
  }

  Result<void> look_at_start(const std::optional<std::string>& config_file) {
    broker::Config settings;
    if (config_file) {
      for (const auto& finding : TRY(check_config_file(session_.files, *config_file))) found(finding);
      // If even the settings for logs are unusable, that was just reported, and the defaults serve for the rest.
      if (auto read = read_log_settings(session_.files, *config_file)) settings = *std::move(read);
    }
    // Without the file, nothing says that the broker lacks a store.
    if (!config_file || options_.has("remote-storage")) settings.remote_log.is_enabled = true;
    forecast_ = forecast_start(session_, log_dirs_, settings);
    for (const auto& finding : forecast_.findings) found(finding);
    std::vector<io::Path> log_dirs;
    for (const std::vector<io::Path>& list : log_dirs_) log_dirs.insert(log_dirs.end(), list.begin(), list.end());
    const std::set<io::Path> whole_log_dirs(log_dirs.begin(), log_dirs.end());
    for (const VerifyTask& task : tasks_) log_dirs.emplace_back(io::parent_of(task.directory));
    const std::map<io::Path, Membership> memberships = memberships_of(session_.files, log_dirs, settings);
    for (const MissingRecords& missing : forecast_.missing_partitions) {
      const auto name = storage::parse_partition_directory(missing.finding.file);
      const auto owner = memberships.find(missing.log_dir);
      if (name && owner != memberships.end() && owner->second.has_other_replicas(name->partition)) {
        found_in_replica(missing.log_dir, missing.finding);
      } else {
        ++missing_without_replicas_;
        found(missing.log_dir, missing.finding);
      }
    }
    for (const io::Path& log_dir : whole_log_dirs) {
      if (memberships.at(log_dir).is_member()) look_for_restore_mark(log_dir);
    }
    for (VerifyTask& task : tasks_) {
      const auto name = storage::parse_partition_directory(io::file_name(task.directory));
      if (!name) continue;
      const Membership& membership = memberships.at(io::Path(io::parent_of(task.directory)));
      task.has_other_replicas =
          !is_stray_or_deleted(io::file_name(task.directory)) && membership.has_other_replicas(name->partition);
      task.leader_epoch = membership.leader_epoch(name->partition);
      const auto health = storage::read_replica_health(session_.files, task.directory);
      if (!health) fail(task.directory, health.error());
      if (health) task.health = *health;
      if (!forecast_.gapless_logs.contains(task.directory)) continue;
      task.context.gapless_from = std::max(task.checkpoints->cleaned_to(name->partition), task.health.sparse_below);
    }
    return {};
  }

  void look_for_restore_mark(const io::Path& log_dir) {
    const io::Path path = io::join(log_dir, storage::kRestoredFile);
    if (const Result<bool> exists = session_.files.exists(path); !exists || !*exists) return;
    found({broker::preflight::Impact::note, "restored", path, fmt::format("{} was restored from a backup", log_dir),
           "At the next start, its replicas catch up with the others before they lead."});
  }

  // Reports the replica's recorded state, and faults for which no file has a finding.
  void look_at_health(const VerifyTask& task, const storage::PartitionCheck& check, bool has_record_findings) {
    const auto name = storage::parse_partition_directory(io::file_name(task.directory));
    if (!name || (!task.only_file.empty() && task.only_file != storage::kReplicaHealthFile)) return;
    if (task.has_other_replicas && !has_record_findings && !task.context.is_in_use && task.health.is_intact()) {
      const storage::ReplicaHealth faults = find_replica_faults(session_.files, task.directory, name->partition, check,
                                                                *task.checkpoints, task.health, task.leader_epoch);
      if (!faults.is_intact()) {
        found_in_replica(
            io::Path(io::parent_of(task.directory)),
            {.file = name->partition.to_string(), .finding = storage::RecoveryFinding::missing, .why = faults.cause});
      }
    }
    if (task.health.is_intact()) return;
    const bool lacks_records = task.health.has_holes() || task.health.committed_end > check.log_end;
    if (lacks_records) {
      ++damages_;
      ++replica_damages_;
    }
    const io::Path path = io::join(task.directory, storage::kReplicaHealthFile);
    const broker::preflight::Finding finding{
        lacks_records ? broker::preflight::Impact::warning : broker::preflight::Impact::note, "replica_health", path,
        fmt::format("{}: {} ({})", path, describe_health(task.health), task.health.cause),
        "The broker compares this log with the other replicas, and copies what it lacks."};
    session_.out.write(is_json_ ? finding_as_json(finding, lacks_records) : finding_as_text(finding));
  }

  // Reports what the files of a log cannot show by themselves: missing segments and open transactions.
  void look_at_whole_log(const VerifyTask& task, const storage::PartitionCheck& check) {
    const auto name = storage::parse_partition_directory(io::file_name(task.directory));
    const bool is_current = name && name->kind == storage::PartitionDirectoryName::Kind::current;
    if (!is_current || task.context.is_in_use || !task.only_file.empty()) return;
    const MayHaveGaps may_have_gaps{!forecast_.gapless_logs.contains(task.directory)};
    for (const auto& finding : find_missing_segments(name->partition, check, *task.checkpoints, may_have_gaps)) {
      if (finding.end_offset && *finding.end_offset <= task.health.sparse_below && *finding.end_offset <= check.log_end)
        continue;
      if (task.has_other_replicas) {
        found_in_replica(io::Path(io::parent_of(task.directory)), finding);
        continue;
      }
      found(io::Path(io::parent_of(task.directory)), finding);
    }
    const auto known = forecast_.open_transactions.find(task.directory);
    const auto transactions = known != forecast_.open_transactions.end()
                                  ? known->second
                                  : find_open_transactions(session_, task.directory, task.context);
    for (const auto& finding : transactions) found(finding);
  }

  void found(const broker::preflight::Finding& finding) {
    // An I/O error or an interruption leaves open whether the start would succeed.
    const bool is_inconclusive = finding.code == Errc::io || finding.code == Errc::closed;
    if (finding.rejects_start()) (is_inconclusive ? could_not_look_ : is_start_rejected_) = true;
    session_.out.write(is_json_ ? finding_as_json(finding) : finding_as_text(finding));
  }

  void fail(const io::Path& place, const Error& error) {
    session_.err.print("cordwood verify: {}: {}\n", place, error.message());
    could_not_look_ = true;
  }

  // `places` were joined with commas, like the log.dirs of one broker.
  void add_list(const std::vector<io::Path>& places) {
    log_dirs_.emplace_back();
    for (const io::Path& place : places) add_place(place);
    // The directories of a broker in ZooKeeper mode are only a source for a backup, so they get a note and no trial
    // start.
    const auto is_of_zookeeper = [&](const io::Path& directory) {
      return read_zookeeper_meta_properties(session_.files, directory).has_value();
    };
    if (std::ranges::all_of(log_dirs_.back(), is_of_zookeeper)) log_dirs_.pop_back();
  }

  void add_place(const std::string& named) {
    const io::Path place = java_path(named);
    const auto status = session_.files.status(place);
    if (!status) return fail(place, status.error());
    if (!status->is_directory) {
      const io::Path directory(io::parent_of(place));
      if (is_file_of_a_log_dir(io::file_name(place))) return look_at_file_of_log_dir(directory, io::file_name(place));
      if (!is_file_of_a_log(io::file_name(place)))
        return fail(place,
                    Error{Errc::invalid,
                          "the file name is not that of a segment, index, snapshot, checkpoint or metadata file"});
      add_partition(directory, facts_of(io::Path(io::parent_of(directory)), Say::no),
                    std::string(io::file_name(place)));
      return;
    }
    const auto entries = session_.files.list(place);
    if (!entries) return fail(place, entries.error());
    if (const Result<void> complete = expect_complete_copy(session_.files, place); !complete) {
      return fail(place, complete.error());
    }
    for (const io::DirectoryEntry& entry : *entries) {
      if (const Result<void> reachable = expect_reachable(place, entry); !reachable) fail(place, reachable.error());
    }
    const bool is_partition = std::ranges::any_of(*entries, [](const io::DirectoryEntry& entry) {
      return entry.kind == io::DirectoryEntry::Kind::file &&
             storage::parse_segment_file_name(entry.name).offset.has_value();
    });
    if (is_partition) {
      add_partition(place, facts_of(io::Path(io::parent_of(place)), Say::no), "");
      return;
    }
    const bool is_log_dir = std::ranges::any_of(
        *entries, [](const io::DirectoryEntry& entry) { return entry.name == storage::kMetaProperties; });
    if (!is_log_dir && std::ranges::none_of(*entries, [&](const io::DirectoryEntry& entry) {
          return is_partition_with_files(place, entry);
        })) {
      return fail(place,
                  Error{Errc::not_found,
                        "not a log directory: it contains neither meta.properties nor a partition with log files" +
                            local_cluster_advice(session_.files, place)});
    }
    const DirectoryFacts facts = facts_of(place, Say::yes);
    log_dirs_.back().push_back(place);
    for (const io::DirectoryEntry& entry : *entries) {
      if (entry.kind == io::DirectoryEntry::Kind::file || entry.kind == io::DirectoryEntry::Kind::other) continue;
      const auto name = storage::parse_partition_directory(entry.name);
      if (!name) continue;
      const io::Path directory = io::join(place, entry.name);
      // No start reads a deleted log, which is not closed in order, or half a copy of a log that moves (log_move.h).
      if (entry.name.ends_with("-delete") ||
          (entry.name.ends_with("-future") && !session_.files.status(io::join(directory, storage::kPartitionMetadata)))) {
        session_.err.print("cordwood verify: skipped {}, which is {}. To check it, pass its path\n", directory,
                           describe_unserved(name->kind));
        continue;
      }
      add_partition(directory, facts, "");
    }
  }

  bool is_partition_with_files(const io::Path& log_dir, const io::DirectoryEntry& entry) const {
    if (entry.kind == io::DirectoryEntry::Kind::file || !storage::parse_partition_directory(entry.name)) return false;
    const auto files = session_.files.list(io::join(log_dir, entry.name));
    return files &&
           std::ranges::any_of(*files, [](const io::DirectoryEntry& file) { return is_file_of_a_log(file.name); });
  }

  void add_partition(const io::Path& directory, const DirectoryFacts& facts, std::string only_file) {
    VerifyTask task{directory, std::move(only_file), {}};
    task.context.is_in_use = facts.is_in_use;
    task.checkpoints = facts.checkpoints;
    if (is_stray_or_deleted(io::file_name(directory))) {
      // The mark of a clean shutdown does not apply either, because such a log is renamed without being recovered.
      task.checkpoints = std::make_shared<const Checkpoints>();
    }
    const Checkpoints& checkpoints = *task.checkpoints;
    task.context.last_stop = checkpoints.has_clean_shutdown ? storage::StopKind::clean : storage::StopKind::unclean;
    task.context.depth = options_.has("deep") ? storage::CheckDepth::records : storage::CheckDepth::batches;
    task.context.bytes_done = &bytes_done_;
    task.context.interrupted = &session_.interrupted;
    if (const auto name = storage::parse_partition_directory(io::file_name(directory))) {
      if (const auto point = checkpoints.recovery_points.find(name->partition);
          point != checkpoints.recovery_points.end()) {
        task.context.recovery_point = point->second;
      }
      if (const auto start = checkpoints.log_starts.find(name->partition); start != checkpoints.log_starts.end())
        task.context.log_start = start->second;
    }
    tasks_.push_back(std::move(task));
  }

  enum class Say { no, yes };

  DirectoryFacts facts_of(const io::Path& directory, Say say) {
    DirectoryFacts facts;
    const Result<bool> locked = session_.files.is_locked(io::join(directory, storage::kLockFile));
    facts.is_in_use = locked && *locked;
    if (facts.is_in_use && say == Say::yes) {
      session_.err.print("cordwood verify: {} is in use, so data that is still being written may look incomplete\n",
                         directory);
    }
    facts.checkpoints = std::make_shared<const Checkpoints>(Checkpoints::read(session_.files, directory));
    if (say == Say::no) return facts;
    for (const char* name : kFilesOfALogDir) look_at_file_of_log_dir(directory, name);
    return facts;
  }

  void look_at_file_of_log_dir(const io::Path& directory, std::string_view name) {
    if (name == storage::kMetaProperties && read_zookeeper_meta_properties(session_.files, directory)) {
      has_zookeeper_directory_ = true;
      return found(directory, {.weight = CheckFinding::Weight::note,
                               .file = std::string(name),
                               .finding = storage::RecoveryFinding::unreadable,
                               .why = "written by a broker in ZooKeeper mode; to serve its topics, run `cordwood "
                                      "backup` and then `cordwood restore` with their names",
                               .at_next_start = storage::RecoveryAction::refused});
    }
    const auto finding = storage::check_file_of_log_dir(session_.files, directory, name);
    if (!finding) return fail(io::join(directory, name), finding.error());
    if (*finding) found(directory, **finding);
  }

  // Checks the partitions in parallel, and prints the results in order as soon as they are available.
  void look(std::int32_t threads) {
    outcomes_.resize(tasks_.size());
    for (const VerifyTask& task : tasks_) bytes_to_do_ += size_of(task);
    Progress progress(session_, "verify", ByteCount{bytes_to_do_});
    OrderedJobs jobs;
    jobs.run = [&](std::size_t i) {
      if (session_.interrupted) return;
      outcomes_[i] = {storage::check_partition(session_.files, tasks_[i].directory, tasks_[i].context), true};
    };
    jobs.consume = [&](std::size_t i) {
      progress.clear();
      tell(tasks_[i], outcomes_[i]);
      session_.out.flush();
    };
    jobs.while_waiting = [&] { progress.advance(ByteCount{bytes_done_.exchange(0)}); };
    parallel_for_in_order(tasks_.size(), threads, jobs);
  }

  std::int64_t size_of(const VerifyTask& task) const {
    std::int64_t size = 0;
    const auto entries = session_.files.list(task.directory);
    if (!entries) return 0;
    for (const io::DirectoryEntry& entry : *entries) {
      if (!entry.name.ends_with(storage::kLogSuffix)) continue;
      if (const auto status = session_.files.status(io::join(task.directory, entry.name))) size += status->size.value;
    }
    return size;
  }

  void tell(const VerifyTask& task, const VerifyOutcome& outcome) {
    if (!outcome.is_done) {
      could_not_look_ = true;
      return;
    }
    if (!outcome.check) return fail(task.directory, outcome.check.error());
    const storage::PartitionCheck& check = *outcome.check;
    batches_ += check.batches;
    bytes_ += check.bytes.value;
    const std::int64_t replica_damages_before = replica_damages_;
    const std::string_view stem = before_first_dot(task.only_file);
    for (const CheckFinding& finding : check.findings) {
      if (task.only_file.empty() ||
          (task.only_file.ends_with(storage::kLogSuffix) ? before_first_dot(finding.file) == stem
                                                         : finding.file == task.only_file)) {
        if (task.has_other_replicas && concerns_records(finding)) {
          found_in_replica(task.directory, finding);
        } else {
          found(task.directory, finding);
        }
      }
    }
    look_at_whole_log(task, check);
    look_at_health(task, check, replica_damages_ > replica_damages_before);
    if (!is_json_) return;
    std::string line = "{\"directory\":";
    append_json_string(line, task.directory);
    session_.out.print(
        "{},\"segments\":{},\"batches\":\"{}\",\"records\":\"{}\",\"bytes\":\"{}\",\"log_start\":\"{}\",\"log_end\":\"{"
        "}\",\"damaged\":{}}}\n",
        line, check.segments, check.batches, check.records, check.bytes, check.log_start, check.log_end,
        check.is_damaged());
  }

  void found(const io::Path& directory, const CheckFinding& finding) {
    if (is_stray_or_deleted(io::file_name(directory))) return found_in_unserved(directory, finding);
    if (finding.weight == CheckFinding::Weight::damage) ++damages_;
    if (is_json_) {
      session_.out.write(json_of(directory, finding, storage::next_start_action(finding)));
    } else {
      session_.out.print("{}/{}\n", directory, storage::describe(finding));
    }
  }

  // Neither Cordwood nor Kafka opens such a directory, and `repair` takes it only by its path.
  void found_in_unserved(const io::Path& directory, CheckFinding finding) {
    if (finding.weight == CheckFinding::Weight::damage) {
      ++damages_;
      ++unserved_damages_;
      corrupt_unserved_.insert(directory);
    }
    finding.kafka.clear();
    if (is_json_) {
      session_.out.write(json_of(directory, finding, "not opened"));
    } else {
      session_.out.print("{}/{}; no broker opens this directory\n", directory,
                         storage::describe(finding, storage::Describe::finding));
    }
  }

  // What a single node does about lost records, and what its operator should do, does not apply to a replica.
  void found_in_replica(const io::Path& directory, CheckFinding finding) {
    if (finding.weight == CheckFinding::Weight::damage) {
      ++damages_;
      ++replica_damages_;
    }
    finding.why.resize(std::min(finding.why.size(), finding.why.find("; restore ")));
    if (is_json_) {
      session_.out.write(json_of(directory, finding, "replicated"));
    } else {
      session_.out.print("{}/{}; the partition has other replicas\n", directory,
                         storage::describe(finding, storage::Describe::finding));
    }
  }

  const cli::Options& options_;
  cli::Session& session_;
  const bool is_json_;
  std::vector<VerifyTask> tasks_;
  std::vector<VerifyOutcome> outcomes_;
  std::atomic<std::int64_t> bytes_done_ = 0;
  std::int64_t bytes_to_do_ = 0;
  std::int64_t batches_ = 0;
  std::int64_t bytes_ = 0;
  std::int64_t damages_ = 0;
  std::int64_t replica_damages_ = 0;  // those of damages_ that other replicas can repair
  std::int64_t unserved_damages_ = 0;  // those of damages_ in stray and deleted directories
  std::set<io::Path> corrupt_unserved_;
  std::int64_t missing_without_replicas_ = 0;
  bool could_not_look_ = false;
  std::vector<std::vector<io::Path>> log_dirs_;  // the log directories of each argument
  bool has_zookeeper_directory_ = false;
  std::vector<ClusterTier> tiers_;
  StartForecast forecast_;
  bool is_start_rejected_ = false;
};

Result<int> verify(const cli::Options& options, cli::Session& session) {
  return Verify(options, session).run();
}

int run_verify(const cli::Command& self, const cli::Words& words, cli::Session& session) {
  return cli::run_own(self, words, session, verify, 2);
}

}  // namespace

extern const cli::Command verify_command;
const cli::Command verify_command{
    .name = "verify",
    .summary = "check log directories, partitions or files for corruption",
    .details =
        "This command changes nothing. It checks the checksum and offsets of every batch, the indexes, "
        "producer snapshots, leader epochs and checkpoints. Each finding says what the next broker start "
        "would do about it.\n"
        "For whole log directories, it also compares the partitions with the checkpoints and the metadata "
        "log, and simulates a start in memory. If the metadata log has its own directory, pass that too. "
        "Directories that are joined with commas must belong to one broker.\n"
        "For tiered topics, it compares the catalog with the logs. If --remote-storage or --config names the store, "
        "it also downloads and checks every remote segment, and lists missing and orphaned objects.\n"
        "The exit code is 0 if nothing is corrupt, 1 if something is corrupt or the broker would not start, "
        "and 2 if something could not be checked.",
    .grammar = &kVerifyGrammar,
    .run = run_verify,
};

}  // namespace cordwood::offline
