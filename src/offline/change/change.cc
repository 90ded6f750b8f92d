// reindex, roll, retain, compact: on a stopped directory, what the broker would do now, by its own code; with
// --inspector the running broker itself is asked to do it (change_running.h).
//
// On a directory all take the .lock, open the logs as a start does (an unclean stop is recovered from), change the logs
// that are named, and close them cleanly. With --dry-run the changes stay in memory (io/overlay_file_system.h).
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "broker/configs/cleaner_options.h"
#include "broker/directory_claim.h"
#include "command/command.h"
#include "command/help.h"
#include "command/token_option.h"
#include "datadir/data_directory.h"
#include "io/overlay_file_system.h"
#include "offline/change/change_report.h"
#include "offline/change/change_running.h"
#include "offline/change/compaction_guard.h"
#include "offline/change/inspector_client.h"
#include "offline/opened_logs.h"
#include "offline/remote/offline_retention.h"
#include "offline/remote/offline_tier.h"
#include "offline/replica/member_logs.h"
#include "storage/check/partition_check.h"
#include "storage/cleaner/cleanable.h"
#include "storage/cleaner/cleaner_checkpoints.h"
#include "storage/cleaner/cleaning_pass.h"
#include "storage/cleaner/log_cleaner.h"
#include "storage/cleaner/offset_map.h"
#include "storage/log/retention.h"
#include "storage/log/retention_preview.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {
namespace {

using cli::Options;
using cli::Session;

constexpr cli::OptionSpec kChangeOptions[] = {
    {.name = "config",
     .argument = "FILE",
     .help = "the broker's server.properties, for its default topic settings",
     .letter = 'c'},
    {.name = "inspector",
     .argument = "URL",
     .help = "act on a running Cordwood broker through its inspector; the "
             "broker logs this URL at startup",
     .letter = 'i'},
    {.name = "token", .argument = "TOKEN", .help = "access token, if the inspector requires one"},
    {.name = "token-file", .argument = "FILE", .help = "file with that token, such as the broker's inspector.token"},
    {.name = "ca-file", .argument = "FILE", .help = "PEM file with the CA to trust, if the inspector uses https"},
    {.name = "dry-run", .help = "show what would change without changing anything", .letter = 'n'},
    {.name = "json", .help = "print one JSON object per line"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::OptionSpec kRetainOptions[] = {
    {.name = "allow-replica",
     .help = "delete records in the directory of a cluster member, whose topic settings may be out of date"},
    {.name = "config",
     .argument = "FILE",
     .help = "the broker's server.properties, for its default topic settings",
     .letter = 'c'},
    {.name = "inspector",
     .argument = "URL",
     .help = "act on a running Cordwood broker through its inspector; the "
             "broker logs this URL at startup",
     .letter = 'i'},
    {.name = "token", .argument = "TOKEN", .help = "access token, if the inspector requires one"},
    {.name = "token-file", .argument = "FILE", .help = "file with that token, such as the broker's inspector.token"},
    {.name = "ca-file", .argument = "FILE", .help = "PEM file with the CA to trust, if the inspector uses https"},
    {.name = "dry-run", .help = "show what would change without changing anything", .letter = 'n'},
    {.name = "json", .help = "print one JSON object per line"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::OptionSpec kCompactOptions[] = {
    {.name = "allow-replica",
     .help = "delete records in the directory of a cluster member, whose topic settings may be out of date"},
    {.name = "config",
     .argument = "FILE",
     .help = "the broker's server.properties, for its default topic settings",
     .letter = 'c'},
    {.name = "force", .help = "compact even if the dirty ratio is below min.cleanable.dirty.ratio", .letter = 'f'},
    {.name = "inspector",
     .argument = "URL",
     .help = "act on a running Cordwood broker through its inspector; the "
             "broker logs this URL at startup",
     .letter = 'i'},
    {.name = "token", .argument = "TOKEN", .help = "access token, if the inspector requires one"},
    {.name = "token-file", .argument = "FILE", .help = "file with that token, such as the broker's inspector.token"},
    {.name = "ca-file", .argument = "FILE", .help = "PEM file with the CA to trust, if the inspector uses https"},
    {.name = "dry-run", .help = "show what would change without changing anything", .letter = 'n'},
    {.name = "json", .help = "print one JSON object per line"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::Positional kChangePositionals[] = {
    {.name = "DIR",
     .help = "log directory, or a comma-separated list of one broker's directories; omit it with "
             "--inspector",
     .required = false},
    {.name = "TOPIC",
     .help = "topic name, prefix followed by *, or TOPIC:PARTITION (default: all topics)",
     .required = false,
     .repeatable = true},
};
constexpr cli::Grammar kChangeGrammar{
    .habit = cli::Habit::own, .options = kChangeOptions, .positionals = kChangePositionals};
constexpr cli::Grammar kRetainGrammar{
    .habit = cli::Habit::own, .options = kRetainOptions, .positionals = kChangePositionals};
constexpr cli::Grammar kCompactGrammar{
    .habit = cli::Habit::own, .options = kCompactOptions, .positionals = kChangePositionals};

struct Changing : ChangeReport {
  const DataDirectory& data;
  const storage::LogEnvironment& environment;
  bool force = false;
  bool has_broker_settings = false;
  std::int64_t& untouched;  // partitions of which nothing is told, since nothing is due
  bool is_dry_run = false;
};

Result<void> roll_log(const Changing& c, storage::PartitionLog& log, const PartitionOnDisk&) {
  const std::size_t before = log.segments().size();
  TRY(log.roll());
  const bool rolled = log.segments().size() > before;
  c.tell(log.partition(),
         rolled ? fmt::format("{} a new active segment at offset {}", c.is_dry_run ? "would start" : "started",
                              log.log_end_offset())
                : std::string("not rolled, because the active segment is empty"),
         [&](JsonLine& line) {
           line.boolean("rolled", rolled).number("active_base_offset", log.segments().back().base_offset.value);
         });
  return {};
}

// The directory does not hold server.properties, which may keep records that the defaults would delete. A setting from
// the metadata log takes precedence over that file, so only a default value is in doubt.
Result<void> expect_known_retention(const storage::PartitionLog& log, TimestampMs now) {
  constexpr storage::SettingSource kUnknown = storage::SettingSource::default_value;
  std::set<std::string_view> unknown;
  for (const storage::RetentionVerdict& verdict : TRY(log.explain_retention(now))) {
    const bool by_time = verdict.rule == storage::RetentionRule::time;
    const bool by_size = verdict.rule == storage::RetentionRule::size;
    if (!verdict.goes || (!by_time && !by_size)) continue;
    if (verdict.limits.cleanup_policy_source == kUnknown) unknown.insert("cleanup.policy");
    if (by_time && verdict.limits.retention_ms_source == kUnknown) unknown.insert("retention.ms");
    if (by_size && verdict.limits.retention_bytes_source == kUnknown) unknown.insert("retention.bytes");
  }
  if (unknown.empty()) return {};
  return Error{Errc::invalid,
               fmt::format("segments would be deleted under the default {}, but the broker may be "
                           "configured differently. Pass its server.properties with --config. If it "
                           "takes settings from KAFKA_* variables or --override, write them into the file "
                           "first; an empty file means the defaults.",
                           fmt::join(unknown, " and "))};
}

// A start keeps a partition that the metadata does not name as a stray. Its settings are unknown, so it is not cleaned.
Result<void> expect_known_partition(const DataDirectory& data, const PartitionOnDisk& on_disk) {
  // --config may name the file of another broker of the same cluster.
  const auto& meta = data.log_dirs[on_disk.log_dir].meta;
  const storage::DirectoryClaim claim =
      broker::claim_of(*data.image, meta ? meta->node_id : data.config.node_id, on_disk.partition, on_disk.topic_id);
  if (claim == storage::DirectoryClaim::ours) return {};
  return Error{Errc::invalid, fmt::format("the metadata log does not assign {} to this broker, so its settings are "
                                          "unknown and nothing is deleted. To serve it, move it out of the log "
                                          "directory and run `cordwood import`.",
                                          on_disk.directory)};
}

Result<void> retain_log(const Changing& c, storage::PartitionLog& log, const PartitionOnDisk& on_disk) {
  TRY(expect_known_partition(c.data, on_disk));
  const TimestampMs now = c.session.clock.now();
  if (!c.has_broker_settings) TRY(expect_known_retention(log, now));
  const auto gone = TRY(log.apply_retention(now));
  if (gone.empty()) ++c.untouched;
  TRY(log.remove_retired_files());
  for (const storage::RetentionVerdict& verdict : gone) {
    c.tell(log.partition(), c.is_dry_run ? storage::describe_preview(verdict) : storage::describe(verdict),
           [&](JsonLine& line) {
             line.number("base_offset", verdict.segment.base_offset.value)
                 .number("removed_bytes", verdict.segment.size.value);
             line.text("rule", storage::to_string(verdict.rule));
           });
  }
  return {};
}

Result<void> compact_log(const Changing& c, storage::PartitionLog& log, const PartitionOnDisk& on_disk) {
  TRY(expect_known_partition(c.data, on_disk));
  const storage::LogEnvironment& environment = c.environment;
  std::vector<io::Path> directories;
  for (const LogDirOnDisk& log_dir : c.data.log_dirs) directories.push_back(log_dir.path);
  storage::CleanerCheckpoints checkpoints(*environment.fs, *environment.logger, directories);
  const auto facts = TRY(log.cleanable_facts(checkpoints.find(on_disk.log_dir, log.partition())));
  const storage::CleaningVerdict verdict = storage::judge(facts, log.config(), c.session.clock.now());
  const bool forced = c.force && verdict.decision == storage::CleaningDecision::not_dirty_enough;
  if (!verdict.is_due() && !forced) {
    if (verdict.decision == storage::CleaningDecision::not_compacted) {
      ++c.untouched;
    } else {
      c.tell(log.partition(), storage::explain(verdict), [](JsonLine& line) { line.boolean("cleaned", false); });
    }
    return {};
  }
  if (!c.has_broker_settings && !c.is_dry_run) TRY(expect_known_compaction(c.data, log, verdict.first_uncleanable));
  const storage::CleanerOptions options = broker::configs::make_cleaner_options(c.data.config, *c.data.image);
  storage::OffsetMap map(options.dedupe_buffer_size, options.load_factor, *environment.random);
  const ByteCount before = log.size();
  storage::PassSettings settings;
  settings.between = [&](ByteCount) -> Result<void> {
    if (c.session.interrupted) return Error{Errc::closed, "interrupted"};
    return {};
  };
  const storage::PassResult pass = TRY(storage::clean_log(log, environment, verdict, map, settings));
  const auto is_live = [&](const TopicPartition& partition) { return c.data.image->partition(partition) != nullptr; };
  TRY(checkpoints.set(on_disk.log_dir, log.partition(), pass.end, is_live));
  TRY(log.remove_retired_files());
  const storage::PassStatistics& s = pass.statistics;
  c.tell(
      log.partition(),
      fmt::format("{} up to offset {}, keeping {} of {} records ({} before, {} after)",
                  c.is_dry_run ? "would compact" : "compacted", pass.end, s.records_kept, s.records_read,
                  human_size(before), human_size(log.size())),
      [&](JsonLine& line) {
        line.boolean("cleaned", true).number("clean_to_offset", pass.end.value).number("records_read", s.records_read);
        line.number("records_kept", s.records_kept)
            .number("bytes_before", before.value)
            .number("bytes_after", log.size().value);
      });
  return {};
}

// The files were taken away before the log was opened, which has made them anew.
Result<void> tell_reindexed(const Changing& c, storage::PartitionLog& log, const PartitionOnDisk&) {
  TRY(log.flush());
  c.tell(log.partition(),
         fmt::format("{} the indexes of {}", c.is_dry_run ? "would rebuild" : "rebuilt",
                     counted(static_cast<std::int64_t>(log.segments().size()), "segment")),
         [&](JsonLine& line) { line.number("segments", static_cast<std::int64_t>(log.segments().size())); });
  return {};
}

// A segment without indexes is recovered, and that cuts it at its first damage: records behind it that were served
// would leave the log.
Result<void> expect_no_holes(Session& session, const std::vector<const PartitionOnDisk*>& partitions) {
  for (const PartitionOnDisk* partition : partitions) {
    const storage::PartitionCheck check =
        TRY(storage::check_partition(session.files, partition->directory, {.interrupted = &session.interrupted}));
    for (const storage::CheckFinding& finding : check.findings) {
      const bool is_closed_and_torn = finding.finding == storage::RecoveryFinding::torn_tail &&
                                      finding.file.ends_with(storage::kLogSuffix) &&
                                      storage::parse_segment_file_name(finding.file).offset < check.checked.back().base;
      if (finding.finding != storage::RecoveryFinding::hole && !is_closed_and_torn) continue;
      return Error{Errc::corrupt, fmt::format("{} is corrupt, and reindexing would truncate the log there. Run "
                                              "`cordwood repair`, which keeps the readable batches and rebuilds the "
                                              "indexes",
                                              io::join(partition->directory, finding.file))};
    }
  }
  return {};
}

Result<void> remove_indexes(io::FileSystem& fs, const std::vector<const PartitionOnDisk*>& partitions) {
  for (const PartitionOnDisk* partition : partitions) {
    for (const SegmentOnDisk& segment : partition->segments) {
      for (std::string_view suffix : {storage::kOffsetIndexSuffix, storage::kTimeIndexSuffix}) {
        const std::string name = storage::segment_file_name(segment.base_offset, suffix) + segment.name_suffix;
        const auto removed = fs.remove_file(io::join(partition->directory, name));
        if (!removed && removed.error().code != Errc::not_found) return removed.error();
      }
    }
  }
  return {};
}

using ChangeLog = Result<void> (*)(const Changing&, storage::PartitionLog&, const PartitionOnDisk&);

using Partitions = std::vector<const PartitionOnDisk*>;

bool deletes_records(std::string_view command) {
  return command == "retain" || command == "compact";
}

// Once the broker leads, the other replicas delete what it has deleted.
Result<void> require_leave_to_delete(const Options& options, Session& session, std::string_view command,
                                     NodeId node_id) {
  const std::string risk = fmt::format(
      "the directory belongs to broker {} of a cluster. Its copy of the topic settings may "
      "be out of date, and records that it deletes can be lost on all replicas",
      node_id);
  if (!options.has("allow-replica") && !options.has("dry-run")) {
    return Error{Errc::invalid,
                 fmt::format("{}. Use `cordwood {} --inspector http://HOST:PORT` on the running broker, or "
                             "pass --allow-replica if the settings have not changed",
                             risk, command)};
  }
  session.err.print("cordwood {}: {}\n", command, risk);
  return {};
}

// Returns the exit code.
int change_each(Session& session, std::string_view command, const Partitions& partitions,
                const std::function<Result<void>(const PartitionOnDisk&)>& change) {
  int code = 0;
  for (const PartitionOnDisk* partition : partitions) {
    if (session.interrupted) break;
    if (const Result<void> changed = change(*partition); !changed) {
      session.err.print("cordwood {}: {}: {}\n", command, partition->partition.to_string(), changed.error().message());
      code = 1;
    }
  }
  return code;
}

void print_log_warnings(Session& session, std::string_view command, const std::vector<std::string>& lines) {
  for (const std::string& line : lines) {
    // That is what reindex is for.
    if (command == "reindex" && line.ends_with("missing: rebuilt")) continue;
    session.err.print("cordwood {}: {}\n", command, line);
  }
}

using ChangeOpenLog =
    std::function<Result<void>(const storage::LogEnvironment&, storage::PartitionLog&, const PartitionOnDisk&)>;

Result<int> change_single_node(Session& session, std::string_view command, const DataDirectory& data,
                               const Partitions& partitions, const ChangeOpenLog& change) {
  OpenedLogs::Wish wish;
  if (command == "reindex") {
    if (!data.in_use()) TRY(expect_no_holes(session, partitions));
    wish.before_load = [&](storage::LogManager&, const storage::LogEnvironment&) {
      return remove_indexes(session.files, partitions);
    };
  }
  const auto logs = TRY(OpenedLogs::open(session.files, session, data, std::move(wish)));
  const int code = change_each(session, command, partitions, [&](const PartitionOnDisk& partition) -> Result<void> {
    const auto log = TRY(logs->find(partition.partition));
    return change(logs->environment(), *log, partition);
  });
  print_log_warnings(session, command, logs->complaints());
  TRY(logs->close());
  return code;
}

Result<int> change_member(Session& session, std::string_view command, const DataDirectory& data,
                          const Membership& membership, const Partitions& partitions, const ChangeOpenLog& change) {
  SessionClock clock(session.clock);
  MemoryLogger logger;
  const storage::LogEnvironment environment{
      .fs = &session.files, .clock = &clock, .random = &session.random, .logger = &logger};
  MemberLogs logs = TRY(MemberLogs::open(environment, data, membership));
  const int code = change_each(session, command, partitions, [&](const PartitionOnDisk& partition) {
    MemberLogs::Change steps;
    if (command == "reindex") steps.before_open = [&] { return remove_indexes(session.files, {&partition}); };
    steps.apply = [&](storage::PartitionLog& log) { return change(environment, log, partition); };
    return logs.change(partition, steps);
  });
  print_log_warnings(session, command, warnings_in(logger));
  TRY(logs.close());
  return code;
}

Result<int> change_directory(const Options& options, Session& outer, std::string_view command, ChangeLog change) {
  const auto config = options.value("config");
  if (!config) return Error{Errc::invalid, config.error().message};
  io::OverlayFileSystem overlay(outer.files, outer.clock);
  const bool dry = options.has("dry-run");
  io::FileSystem& files = dry ? static_cast<io::FileSystem&>(overlay) : outer.files;
  Session session{outer.clock,    outer.random,      files,         outer.in,      outer.out, outer.err,
                  outer.variable, outer.interrupted, outer.version, outer.commands};

  const DataDirectory data = TRY(open_data_directory(files, options.words().front(), *config));
  const std::vector<std::string> choices(options.words().begin() + 1, options.words().end());
  const auto partitions = TRY(choose(data, choices));
  for (const std::string& warning : data.warnings) session.err.print("cordwood {}: {}\n", command, warning);
  if (std::ranges::any_of(partitions,
                          [](const PartitionOnDisk* p) { return p->partition.topic == kClusterMetadata; })) {
    return Error{Errc::invalid, "this command cannot change the metadata log, which the controller manages"};
  }
  const Membership membership = Membership::of(files, data.paths(), data.config);
  if (membership.is_member() && deletes_records(command))
    TRY(require_leave_to_delete(options, session, command, membership.node_id));
  // Settings that nobody knows would be taken for the defaults, and records would go that were to stay.
  if (!data.has_metadata && deletes_records(command)) {
    return Error{Errc::invalid,
                 "no metadata log was found, so the topics' settings are unknown. If it is in a "
                 "separate directory, pass both: DIR,METADATA"};
  }
  if (command == "compact" && dry && !options.has("config")) {
    session.err.write(
        "cordwood compact: no --config was given, so settings that a topic does not override have "
        "their defaults, such as min.compaction.lag.ms=0\n");
    session.err.flush();
  }
  std::int64_t untouched = 0;
  const OfflineTier tier = command == "retain" ? OfflineTier::read(files, data) : OfflineTier();
  const ChangeOpenLog change_log = [&](const storage::LogEnvironment& environment, storage::PartitionLog& log,
                                       const PartitionOnDisk& partition) {
    if (const TieredLog* tiered = tier.log_in(partition.directory)) {
      const std::string note = prepare_local_retention(files, data, membership, tier.segments_of(*tiered), log);
      session.err.print("cordwood retain: {}: {}\n", log.partition().to_string(), note);
    }
    const Changing changing{{session, command, options.has("json")},
                            data,
                            environment,
                            options.has("force"),
                            options.has("config"),
                            untouched,
                            dry};
    return change(changing, log, partition);
  };
  const Result<int> code = membership.is_member()
                               ? change_member(session, command, data, membership, partitions, change_log)
                               : change_single_node(session, command, data, partitions, change_log);
  if (!code && code.error().code == Errc::locked) {
    return Error{Errc::locked,
                 fmt::format("{}; to act on a running Cordwood broker, use `cordwood {} --inspector http://HOST:PORT`",
                             code.error().message(), command)};
  }
  if (!code) return code;
  report_untouched(session, command, untouched, "Run `cordwood explain retention`");
  if (dry) session.err.print("cordwood {}: nothing was changed (--dry-run)\n", command);
  return code;
}

Result<int> ask_the_broker(const Options& options, Session& session, std::string_view command, const std::string& url) {
  const std::optional<std::string> token = TRY(cli::read_token_option(options, session.files));
  if (options.has("config"))
    return Error{Errc::invalid,
                 "--config cannot be used with --inspector, because a "
                 "running broker uses its own settings"};
  RunningChange wanted{.command = command,
                       .inspector = TRY(parse_inspector_address(url)),
                       .choices = options.words(),
                       .json = options.has("json"),
                       .force = command == "compact" && options.has("force"),
                       .dry_run = options.has("dry-run")};
  if (token) wanted.inspector.token = *token;
  if (options.has("ca-file")) {
    if (!wanted.inspector.uses_tls)
      return Error{Errc::invalid, "--ca-file requires an --inspector URL that starts with https://"};
    wanted.inspector.ca_file = options.values("ca-file").back();
  }
  // Else a directory would be taken for a topic that is not there.
  if (!wanted.choices.empty() && wanted.choices.front().find('/') != std::string::npos) {
    return Error{Errc::invalid, fmt::format("with --inspector, pass only topics and no directory: '{}' is not a "
                                            "topic name",
                                            wanted.choices.front())};
  }
  return change_running(wanted, session);
}

Result<int> change_anywhere(const Options& options, Session& session, std::string_view command, ChangeLog change) {
  const auto url = options.value("inspector");
  if (!url) return Error{Errc::invalid, url.error().message};
  if (*url) return ask_the_broker(options, session, command, **url);
  if (options.has("token")) return Error{Errc::invalid, "--token requires --inspector"};
  if (options.has("token-file")) return Error{Errc::invalid, "--token-file requires --inspector"};
  if (options.has("ca-file")) return Error{Errc::invalid, "--ca-file requires --inspector"};
  if (options.words().empty()) return Error{Errc::invalid, "pass a log directory, or --inspector for a running broker"};
  return change_directory(options, session, command, change);
}

Result<int> roll_logs(const Options& options, Session& session) {
  return change_anywhere(options, session, "roll", roll_log);
}
Result<int> retain_logs(const Options& options, Session& session) {
  return change_anywhere(options, session, "retain", retain_log);
}
Result<int> compact_logs(const Options& options, Session& session) {
  return change_anywhere(options, session, "compact", compact_log);
}
Result<int> reindex_logs(const Options& options, Session& session) {
  return change_anywhere(options, session, "reindex", tell_reindexed);
}

int run_roll(const cli::Command& self, const cli::Words& words, Session& session) {
  return cli::run_own(self, words, session, roll_logs);
}
int run_retain(const cli::Command& self, const cli::Words& words, Session& session) {
  return cli::run_own(self, words, session, retain_logs);
}
int run_compact(const cli::Command& self, const cli::Words& words, Session& session) {
  return cli::run_own(self, words, session, compact_logs);
}
int run_reindex(const cli::Command& self, const cli::Words& words, Session& session) {
  return cli::run_own(self, words, session, reindex_logs);
}

constexpr std::string_view kChangeDetails =
    "To change a directory, stop its broker first. The command locks the directory and opens the logs as a broker "
    "does, so it runs recovery after an unclean shutdown. On a cluster member it opens only the chosen logs, and skips "
    "those that are corrupt, short or restored.\n"
    "To act on a running Cordwood broker, use --inspector. The broker must have been started with "
    "cordwood.inspector.actions=true or without any settings. This does not work with Apache Kafka.";

}  // namespace

extern const cli::Command roll_command{.name = "roll",
                                       .kafka_name = {},
                                       .summary = "close the active segment and start a new one",
                                       .details = kChangeDetails,
                                       .grammar = &kChangeGrammar,
                                       .run = run_roll};
extern const cli::Command retain_command{
    .name = "retain",
    .kafka_name = {},
    .summary = "delete the segments that retention allows, without waiting for the broker's next check",
    .details = kChangeDetails,
    .grammar = &kRetainGrammar,
    .run = run_retain};
extern const cli::Command compact_command{.name = "compact",
                                          .kafka_name = {},
                                          .summary = "compact logs now, without waiting for the log cleaner",
                                          .details = kChangeDetails,
                                          .grammar = &kCompactGrammar,
                                          .run = run_compact};
extern const cli::Command reindex_command{.name = "reindex",
                                          .kafka_name = {},
                                          .summary = "rebuild offset and time indexes",
                                          .details = kChangeDetails,
                                          .grammar = &kChangeGrammar,
                                          .run = run_reindex};

}  // namespace cordwood::offline
