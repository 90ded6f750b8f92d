// explain WHAT DIR [TOPIC[:PARTITION]…]: why segments stay or go, why a log is compacted or not, how an offset or a
// time is looked up, what a start would do.
//
// The broker's own code decides, on the directory as it lies with all changes kept in memory
// (io/overlay_file_system.h); what is printed are its verdicts.
#include <algorithm>
#include <array>

#include "broker/broker.h"
#include "broker/configs/topic_configs.h"
#include "command/command.h"
#include "command/help.h"
#include "command/remote_options.h"
#include "datadir/broker_directories.h"
#include "datadir/data_directory.h"
#include "datadir/rendering.h"
#include "datadir/unserved_partitions.h"
#include "io/overlay_file_system.h"
#include "offline/check/retention_summary.h"
#include "offline/check/start_forecast.h"
#include "offline/check/trial_start.h"
#include "offline/opened_logs.h"
#include "offline/remote/explain_tiers.h"
#include "offline/remote/offline_retention.h"
#include "offline/replica/membership.h"
#include "offline/replica/replica_faults.h"
#include "offline/time_option.h"
#include "storage/cleaner/cleanable.h"
#include "storage/directory_files.h"
#include "storage/index/lookup_trace.h"
#include "storage/log/retention.h"
#include "storage/log/retention_preview.h"
#include "storage/log/tiering/log_tiering.h"
#include "storage/manager/held_logs.h"
#include "storage/recovery/recovery_verdict.h"

namespace cordwood::offline {
namespace {

using cli::Options;
using cli::Session;

constexpr cli::OptionSpec kExplainOptions[] = {
    {.name = "config",
     .argument = "FILE",
     .help = "the broker's server.properties, for its default topic settings and its remote storage",
     .letter = 'c'},
    {.name = "at",
     .argument = "TIME",
     .help = "evaluate at this time instead of now, such as 2026-01-31T23:59:59Z "
             "or milliseconds since 1970"},
    {.name = "offset", .argument = "OFFSET", .help = "with lookup: offset to look up"},
    {.name = "timestamp",
     .argument = "TIME",
     .help = "with lookup: find the first record at or after this time, written as for --at"},
    cli::kRemoteStorageOption,
    {.name = "json", .help = "print one JSON object per line"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::Positional kExplainPositionals[] = {
    {.name = "WHAT", .help = "retention, compaction, lookup or start"},
    {.name = "DIR", .help = "log directory, or a comma-separated list of them"},
    {.name = "TOPIC",
     .help = "topic name, prefix followed by *, or TOPIC:PARTITION (default: all topics)",
     .required = false,
     .repeatable = true},
};
constexpr cli::Grammar kExplainGrammar{
    .habit = cli::Habit::own, .options = kExplainOptions, .positionals = kExplainPositionals};

// Tells the time that was asked for; what waits and measures goes on as it does.
class ExplainClock final : public Clock {
 public:
  ExplainClock(const Clock& real, std::optional<TimestampMs> told) : real_(real), told_(told) {}
  TimestampMs now() const override { return told_.value_or(real_.now()); }
  MonotonicNs monotonic() const override { return real_.monotonic(); }

 private:
  const Clock& real_;
  const std::optional<TimestampMs> told_;
};

struct Explaining {
  Session& session;
  const DataDirectory& data;
  TimestampMs now;
  bool json = false;
  const OfflineTier& tier;

  // Absent unless the log is tiered.
  std::optional<TierExplanation> tiers_of(const storage::PartitionLog& log) const {
    for (const auto& [directory, files] : tier.logs()) {
      if (files.partition.name == log.partition()) return TierExplanation{session, tier, files, log, now, json};
    }
    return std::nullopt;
  }
};

std::string describe_start(const storage::PartitionLog& log) {
  if (!log.tiering().is_tiered()) return fmt::format("log start {}", log.log_start_offset());
  return fmt::format("log start {}, local start {}", log.log_start_offset(), log.tiering().local_start_offset());
}

void print_heading(const Explaining& e, const storage::PartitionLog& log) {
  e.session.out.print("{}: {}, high watermark {}, log end {}, {} in {}\n", log.partition().to_string(),
                      describe_start(log), log.high_watermark(), log.log_end_offset(), human_size(log.size()),
                      counted(static_cast<std::int64_t>(log.segments().size()), "segment"));
}

JsonLine explain_line(std::string& out, const char* what, const TopicPartition& partition) {
  JsonLine line(out);
  line.text("explains", what).text("topic", partition.topic).number("partition", partition.partition.value);
  return line;
}

Result<void> explain_retention_of(const Explaining& e, const storage::PartitionLog& log) {
  const auto verdicts = TRY(log.explain_retention(e.now));
  if (!e.json) print_heading(e, log);
  if (const std::optional<TierExplanation> tiers = e.tiers_of(log)) {
    if (const Result<void> explained = explain_remote_retention(*tiers); !explained) {
      e.session.err.print("cordwood explain: {}: no segment counts as uploaded, because {}\n",
                          log.partition().to_string(), explained.error().message());
    }
  }
  if (!e.json) {
    for (const storage::RetentionVerdict& verdict : verdicts) {
      e.session.out.print("  {}\n", storage::describe_preview(verdict));
    }
    for (const std::string& line : summarize_retention(verdicts, e.now)) e.session.out.print("  {}\n", line);
    return {};
  }
  for (const storage::RetentionVerdict& verdict : verdicts) {
    std::string out;
    JsonLine line = explain_line(out, "retention", log.partition());
    line.number("base_offset", verdict.segment.base_offset.value)
        .number("next_offset", verdict.segment.next_offset.value);
    line.number("size_bytes", verdict.segment.size.value).boolean("active", verdict.segment.active);
    line.boolean("goes", verdict.goes)
        .text("rule", storage::to_string(verdict.rule))
        .text("hold", storage::to_string(verdict.hold));
    line.number("retention_ms", verdict.limits.retention_ms.value);
    line.text("retention_ms_source", storage::to_string(verdict.limits.retention_ms_source));
    line.number("retention_bytes", verdict.limits.retention_bytes.value);
    line.text("retention_bytes_source", storage::to_string(verdict.limits.retention_bytes_source));
    line.text("cleanup_policy_source", storage::to_string(verdict.limits.cleanup_policy_source));
    line.optional("goes_at_ms", verdict.goes_at ? std::optional(verdict.goes_at->value) : std::nullopt);
    line.optional("goes_after_bytes", verdict.goes_after ? std::optional(verdict.goes_after->value) : std::nullopt);
    line.text("says", storage::describe_preview(verdict));
    line.end();
    e.session.out.write(out);
  }
  return {};
}

// Of one segment, by the bounds that the verdict names.
const char* cleaning_standing(const storage::CleaningVerdict& verdict, Offset base, bool active) {
  if (base < verdict.first_dirty) return "clean";
  if (base < verdict.first_uncleanable) return verdict.is_due() ? "dirty, due for compaction" : "dirty";
  return active ? "active, so it is not compacted until it rolls"
                : "not compactable yet, because of min.compaction.lag.ms or an open transaction in or before it";
}

Result<void> explain_compaction_of(const Explaining& e, const storage::PartitionLog& log,
                                   const PartitionOnDisk& on_disk) {
  const storage::CleanableFacts facts = TRY(log.cleanable_facts(on_disk.cleaned_to));
  const storage::CleaningVerdict verdict = storage::judge(facts, log.config(), e.now);
  const std::vector<storage::SegmentInfo> segments = log.segments();
  if (e.json) {
    std::string out;
    JsonLine line = explain_line(out, "compaction", log.partition());
    line.text("decision", storage::to_string(verdict.decision)).boolean("due", verdict.is_due());
    line.number("first_dirty_offset", verdict.first_dirty.value);
    line.number("first_uncleanable_offset", verdict.first_uncleanable.value);
    line.number("clean_bytes", verdict.clean_bytes.value).number("cleanable_bytes", verdict.cleanable_bytes.value);
    line.real("dirty_ratio", verdict.dirty_ratio).real("wanted_ratio", verdict.wanted_ratio);
    line.optional("checkpoint", on_disk.cleaned_to ? std::optional(on_disk.cleaned_to->value) : std::nullopt);
    line.text("says", storage::explain(verdict));
    line.end();
    e.session.out.write(out);
    return {};
  }
  print_heading(e, log);
  e.session.out.print("  {}\n", storage::explain(verdict));
  if (verdict.decision == storage::CleaningDecision::not_compacted) return {};
  e.session.out.print("  cleaner-offset-checkpoint: {}\n",
                      on_disk.cleaned_to ? fmt::format("{}", *on_disk.cleaned_to) : "none");
  for (const storage::SegmentInfo& segment : segments) {
    e.session.out.print("  segment {}: {} bytes, {}\n", segment.base_offset, segment.size,
                        cleaning_standing(verdict, segment.base_offset, segment.active));
  }
  return {};
}

void explain_start_of(const Explaining& e, const storage::PartitionLog& log, const PartitionOnDisk& on_disk) {
  const storage::RecoveryReport& report = log.recovery();
  if (e.json) {
    std::string verdicts = "[";
    for (const storage::RecoveryVerdict& verdict : report.verdicts) {
      if (verdicts.size() > 1) verdicts += ',';
      JsonLine one(verdicts);
      one.text("file", verdict.file).text("finding", storage::to_string(verdict.finding));
      one.text("action", storage::to_string(verdict.action)).number("bytes", verdict.bytes.value);
      one.optional("position", verdict.position ? std::optional(verdict.position->value) : std::nullopt);
      one.optional("first_lost_offset", verdict.offset ? std::optional(verdict.offset->value) : std::nullopt);
      one.text("kept_as", verdict.kept_as).text("says", storage::describe(verdict));
      one.end_inner();
    }
    std::string out;
    JsonLine line = explain_line(out, "start", log.partition());
    line.number("log_start_offset", log.log_start_offset().value).number("log_end_offset", log.log_end_offset().value);
    line.number("local_start_offset", log.tiering().local_start_offset().value);
    line.number("segments_recovered", report.segments_recovered).number("bytes_cut", report.bytes_cut.value);
    line.raw("verdicts", verdicts + "]");
    line.end();
    e.session.out.write(out);
    return;
  }
  const bool clean = e.data.log_dirs[on_disk.log_dir].clean;
  const std::string how = report.segments_recovered > 0
                              ? fmt::format("{} checked, starting at the recovery point",
                                            counted(report.segments_recovered, "segment would be", "segments would be"))
                          : clean ? std::string("no recovery is needed after a clean shutdown")
                                  : std::string("there is no data to check after the recovery point");
  e.session.out.print("{}: {}, log end {}; {}\n", log.partition().to_string(), describe_start(log),
                      log.log_end_offset(), how);
  for (const storage::RecoveryVerdict& verdict : report.verdicts)
    e.session.out.print("  {}\n", storage::describe(verdict));
  for (const std::string& file : report.rebuilt_files) e.session.out.print("  {} would be rebuilt\n", file);
  for (const std::string& file : report.removed_files) e.session.out.print("  {} would be deleted\n", file);
}

// What a reader asks for: one of the two.
struct LookupTarget {
  std::optional<Offset> offset;
  std::optional<TimestampMs> timestamp;
};

void print_trace(const Explaining& e, const storage::PartitionLog& log, const storage::LookupTrace& trace,
                 const std::string& says) {
  print_heading(e, log);
  for (const storage::LookupStep& step : trace.steps()) {
    if (step.kind == storage::LookupStepKind::answer) continue;
    e.session.out.print(
        "  {}{}\n", storage::describe(step),
        step.reads > 0 ? fmt::format(" ({} bytes in {})", step.bytes, counted(step.reads, "read")) : std::string());
  }
  e.session.out.print("  result: {}\n", says);
}

std::string trace_as_json(const storage::LookupTrace& trace) {
  std::string list = "[";
  for (const storage::LookupStep& step : trace.steps()) {
    if (list.size() > 1) list += ',';
    JsonLine one(list);
    one.text("kind", storage::to_string(step.kind)).text("file", step.file);
    one.optional("segment", step.segment ? std::optional(step.segment->value) : std::nullopt);
    one.optional("entry", step.entry);
    one.optional("offset", step.offset ? std::optional(step.offset->value) : std::nullopt);
    one.optional("timestamp_ms", step.timestamp ? std::optional(step.timestamp->value) : std::nullopt);
    one.optional("from", step.from ? std::optional(step.from->value) : std::nullopt);
    one.optional("to", step.to ? std::optional(step.to->value) : std::nullopt);
    one.number("bytes_read", step.bytes.value).number("reads", step.reads).text("says", storage::describe(step));
    one.end_inner();
  }
  return list + "]";
}

// The search is the log's, and it tells what it does.
Result<void> explain_lookup_of(const Explaining& e, const storage::PartitionLog& log, const LookupTarget& target) {
  storage::LookupTrace trace;
  std::string says;
  std::optional<record::BatchHeader> batch;
  bool in_range = true;
  std::optional<storage::FoundRecord> record;
  std::optional<RemoteLookup> remote;
  if (const std::optional<TierExplanation> tiers = e.tiers_of(log)) {
    remote = TRY(target.timestamp ? look_up_remotely(*tiers, *target.timestamp, trace)
                                  : look_up_remotely(*tiers, *target.offset, trace));
  }
  if (remote) {
    says = remote->says;
    batch = remote->batch;
    record = remote->record;
  } else if (target.timestamp) {
    record = TRY(log.find_by_timestamp(*target.timestamp, &trace));
    says = record
               ? fmt::format("offset {}, with timestamp {}", record->offset, storage::describe_time(record->timestamp))
               : fmt::format("no record has a timestamp of {} or later", storage::describe_time(*target.timestamp));
  } else {
    storage::ReadOptions read;
    read.from = *target.offset;
    read.max_bytes = ByteCount{1};
    read.at_least_one_batch = true;
    const auto answer = log.read(read, &trace);
    in_range = answer.has_value();
    if (!answer) {
      says = answer.error().message();
    } else if (answer->range.size > ByteCount{0}) {
      std::array<std::byte, record::kHeaderSize> header{};
      const std::size_t count = TRY(answer->range.source->read_at(answer->range.position, header));
      if (count == header.size() && header[record::kMagic] == std::byte{2}) batch = TRY(record::read_header(header));
      says = fmt::format("a batch of {} bytes at position {}", answer->range.size, answer->range.position);
      if (batch) says += fmt::format(", offsets {} to {}", batch->base_offset, batch->last_offset());
    } else {
      says = fmt::format("no records, because consumers only see offsets below the high watermark {}",
                         answer->high_watermark);
    }
  }
  if (!e.json) {
    print_trace(e, log, trace, says);
    return {};
  }
  std::string out;
  JsonLine line = explain_line(out, "lookup", log.partition());
  line.optional("offset", target.offset ? std::optional(target.offset->value) : std::nullopt);
  line.optional("timestamp_ms", target.timestamp ? std::optional(target.timestamp->value) : std::nullopt);
  line.boolean("in_range", in_range).boolean("remote", remote.has_value()).raw("steps", trace_as_json(trace));
  line.number("bytes_read", trace.bytes().value).number("reads", trace.reads());
  line.optional("base_offset", batch ? std::optional(batch->base_offset.value) : std::nullopt);
  line.optional("last_offset", batch ? std::optional(batch->last_offset().value) : std::nullopt);
  line.optional("found_offset", record ? std::optional(record->offset.value) : std::nullopt);
  line.optional("found_timestamp_ms", record ? std::optional(record->timestamp.value) : std::nullopt);
  line.text("says", says);
  line.end();
  e.session.out.write(out);
  return {};
}

Result<void> explain_log(const Explaining& e, std::string_view what, const storage::PartitionLog& log,
                         const PartitionOnDisk& on_disk, const LookupTarget& target) {
  if (what == "retention") return explain_retention_of(e, log);
  return what == "lookup" ? explain_lookup_of(e, log, target) : explain_compaction_of(e, log, on_disk);
}

void explain_start_of_unserved(const Explaining& e, const PartitionOnDisk& on_disk) {
  using Kind = storage::PartitionDirectoryName::Kind;
  const std::string says = fmt::format("{} is {}, so the broker would {}", on_disk.directory,
                                       describe_unserved(on_disk.kind),
                                       on_disk.kind == Kind::stray     ? "keep it and not serve it"
                                       : on_disk.kind == Kind::deleted ? "delete it"
                                                                       : "serve it only when the move is complete");
  std::string out;
  if (e.json) {
    JsonLine line = explain_line(out, "start", on_disk.partition);
    line.text("says", says);
    line.end();
  }
  e.session.out.write(e.json ? out : says + "\n");
}

// LogManager does not load such a directory. The metadata and the checkpoints describe another log of the same name.
Result<void> explain_unserved(const Explaining& e, std::string_view what, const PartitionOnDisk& on_disk,
                              const LookupTarget& target) {
  if (what == "start") {
    explain_start_of_unserved(e, on_disk);
    return {};
  }
  e.session.err.print("cordwood explain: {} is {}. It is explained as if it were served, with the broker's settings\n",
                      on_disk.directory, describe_unserved(on_disk.kind));
  SessionClock clock(e.session.clock);
  MemoryLogger quiet;
  const storage::LogEnvironment environment{
      .fs = &e.session.files, .clock = &clock, .random = &e.session.random, .logger = &quiet};
  storage::OpenOptions options;
  options.config = broker::configs::make_log_config(e.data.config, {}, on_disk.partition.topic);
  const auto log = TRY(storage::PartitionLog::open(environment, on_disk.directory, on_disk.partition, options));
  for (const std::string& line : warnings_in(quiet)) e.session.err.print("cordwood explain: {}\n", line);
  log->set_high_watermark(log->log_end_offset());
  Result<void> explained = explain_log(e, what, *log, on_disk, target);
  log->close_abruptly();
  return explained;
}

// The first line of `explain start`: whether the start is rejected, and if not, where its metadata comes from.
void explain_outcome(const Explaining& e, const broker::preflight::Findings& findings, TrialStart& trial) {
  const auto rejection = std::ranges::find_if(findings, &broker::preflight::Finding::rejects_start);
  const bool is_rejected = rejection != findings.end();
  const auto is_of_topic = [](const PartitionOnDisk& on_disk) { return on_disk.partition.topic != kClusterMetadata; };
  std::string text;
  if (is_rejected) {
    text = fmt::format("the broker would not start: {}", rejection->text());
  } else if (!e.data.has_metadata && std::ranges::any_of(e.data.partitions, is_of_topic)) {
    text = "no metadata log was found, so the broker would adopt the topics and partitions from their directories";
  } else if (trial.is_cluster_member()) {
    text = fmt::format(
        "the broker would join cluster {} as node {} if its controller accepts it; this explanation uses "
        "the copy of the metadata in {}",
        trial.cluster_id(), trial.node_id(), e.data.metadata_dir);
  } else {
    text = fmt::format("the broker would start as node {} of cluster {}, with its metadata in {}", trial.node_id(),
                       trial.cluster_id(),
                       e.data.metadata_dir.empty() ? e.data.log_dirs.front().path : e.data.metadata_dir);
  }
  if (e.json) {
    std::string out;
    JsonLine line(out);
    line.text("explains", "start").boolean("refused", is_rejected).text("says", text);
    std::string list;
    for (const broker::preflight::Finding& finding : findings) {
      list += (list.empty() ? "" : ",") + finding_as_json(finding);
      list.pop_back();
    }
    line.raw("findings", "[" + list + "]");
    line.end();
    e.session.out.write(out);
    return;
  }
  if (!is_rejected) e.session.out.print("{}\n", text);
  for (const broker::preflight::Finding& finding : findings) e.session.out.write(finding_as_text(finding));
}

std::optional<std::string> why_closed(const storage::HeldLogs& logs, const TopicPartition& partition) {
  if (const auto held = logs.find(partition)) {
    return "would be repaired from the other replicas: " + held->health().cause;
  }
  const auto waits = logs.lone_faults().waits;
  if (waits.contains(partition)) return "would stay offline: " + waits.at(partition).problem;
  return std::nullopt;
}

// A config file that the broker rejects does not hide the partitions: the trial only uses its settings for logs.
Result<void> explain_start(const Explaining& e, const std::optional<std::string>& config_file,
                           const std::vector<const PartitionOnDisk*>& partitions) {
  io::FileSystem& fs = e.session.files;
  if (!std::ranges::all_of(e.data.log_dirs, &LogDirOnDisk::is_whole)) return expect_formatted_log_dirs(fs, e.data);
  broker::preflight::Findings findings;
  if (config_file) findings = TRY(check_config_file(fs, *config_file));
  TrialStart trial(e.session, config_for_directories(fs, e.data.paths(), e.data.config));
  std::ranges::copy(trial.findings(), std::back_inserter(findings));
  explain_outcome(e, findings, trial);
  if (trial.logs() == nullptr) return expect_formatted_log_dirs(fs, e.data);
  for (const PartitionOnDisk* partition : partitions) {
    if (e.session.out.failed() || e.session.interrupted) break;
    const auto log = trial.logs()->find(partition->partition);
    const bool is_stray = log == nullptr || (partition->topic_id && log->topic_id() != partition->topic_id);
    const std::optional<std::string> why = log ? std::nullopt : why_closed(trial.logs()->held_logs(), partition->partition);
    if (why && e.json) {
      std::string out;
      explain_line(out, "start", partition->partition).text("says", *why).end();
      e.session.out.write(out);
    } else if (why) {
      std::string escaped;
      append_escaped(escaped, as_bytes(*why));
      e.session.out.print("{}: {}\n", partition->partition.to_string(), escaped);
    } else if (is_stray) {
      e.session.out.print(
          "{}: not in the cluster's metadata, so the broker would rename it to a stray directory and "
          "not serve it\n",
          partition->partition.to_string());
    } else {
      explain_start_of(e, *log, *partition);
    }
  }
  if (e.json) return {};
  for (const std::string& line : trial.warnings(TrialStart::Phase::whole_start)) {
    std::string escaped;
    append_escaped(escaped, as_bytes(line));
    e.session.out.print("the broker would log: {}\n", escaped);
  }
  return {};
}

// Logs are logs, whatever broker wrote them, and whether all of its directory is there: what is missing of it to be
// opened is made up, in memory.
Result<void> make_openable(io::OverlayFileSystem& overlay, DataDirectory& data, TimestampMs now) {
  storage::MetaProperties made_up{"unknown", data.config.node_id, {}};
  for (const LogDirOnDisk& log_dir : data.log_dirs) {
    if (log_dir.meta) made_up.cluster_id = log_dir.meta->cluster_id;
  }
  for (LogDirOnDisk& log_dir : data.log_dirs) {
    log_dir.is_whole = true;
    if (log_dir.meta && !log_dir.is_of_zookeeper) continue;
    log_dir.is_of_zookeeper = false;
    if (!log_dir.meta) log_dir.meta = made_up;
    TRY(storage::write_meta_properties(overlay, log_dir.path, *log_dir.meta, now));
  }
  return {};
}

// `command` is the one whose dry run gives a running broker's own decision.
std::string settings_advice(std::string_view command) {
  return fmt::format(
      "Pass its server.properties with --config. KAFKA_* variables and --override are not read, so write "
      "those settings into the file. For a running broker's own answer, open the partition in its "
      "inspector, or run `cordwood {} --inspector http://HOST:PORT --dry-run`",
      command);
}

Result<int> explain_directory(const Options& options, Session& outer) {
  const std::string& what = options.words().front();
  if (what != "retention" && what != "compaction" && what != "lookup" && what != "start") {
    return Error{Errc::invalid,
                 fmt::format("cannot explain '{}'. Choose retention, compaction, lookup or start", what)};
  }
  if (options.words().size() < 2) return Error{Errc::invalid, "no directory was given"};
  const auto config = options.value("config");
  const auto offset = options.long_value("offset");
  if (!config) return Error{Errc::invalid, "an option was given twice"};
  if (!offset) return Error{Errc::invalid, offset.error().message};
  LookupTarget target;
  if (*offset) target.offset = Offset{**offset};
  target.timestamp = TRY(read_time_option(options, "timestamp", "explain", outer));
  if (what == "lookup" && target.offset.has_value() == target.timestamp.has_value()) {
    return Error{Errc::invalid, "explain lookup requires either --offset or --timestamp, but not both"};
  }
  const std::optional<TimestampMs> told = TRY(read_time_option(options, "at", "explain", outer));
  const ExplainClock clock(outer.clock, told);
  io::OverlayFileSystem overlay(outer.files, clock);
  Session session{clock,     outer.random,   overlay,           outer.in,      outer.out,
                  outer.err, outer.variable, outer.interrupted, outer.version, outer.commands};

  DataDirectory data = TRY(open_data_directory(overlay, options.words()[1], *config));
  const std::vector<std::string> choices(options.words().begin() + 2, options.words().end());
  const ReadChoice choice = TRY(choose_to_read(data, choices));
  // Without the file, nothing says that the broker lacks a store.
  if (!*config || options.has("remote-storage")) data.config.remote_log.is_enabled = true;
  const OfflineTier tier = what == "lookup" ? TRY(OfflineTier::open(options, outer, "explain", data))
                                           : OfflineTier::read(outer.files, data);
  const Explaining explaining{session, data, clock.now(), options.has("json"), tier};
  for (const PartitionOnDisk* skipped : choice.skipped) {
    session.err.print("cordwood explain: {}\n", describe_skipped(*skipped));
  }
  std::vector<const PartitionOnDisk*> partitions;
  for (const PartitionOnDisk* partition : choice.partitions) {
    if (partition->kind == storage::PartitionDirectoryName::Kind::current) {
      partitions.push_back(partition);
    } else {
      TRY(explain_unserved(explaining, what, *partition, target));
    }
  }
  for (const std::string& warning : data.warnings) session.err.print("cordwood explain: {}\n", warning);
  if (partitions.empty() && !choice.partitions.empty()) return 0;
  if (!data.has_metadata && what != "start") {
    session.err.print(
        "cordwood explain: no metadata log was found, so topic overrides are unknown and the broker's "
        "settings are assumed\n");
  }
  if (what == "retention" && !*config && !options.has("json")) {
    session.err.print("cordwood explain: settings marked (default) may differ on the broker. {}\n",
                      settings_advice("retain"));
  }
  if (what == "compaction" && !*config && !options.has("json")) {
    session.err.print("cordwood explain: default settings may differ on the broker. {}\n", settings_advice("compact"));
  }
  if (data.in_use())
    session.err.print("cordwood explain: a broker is using the directory, so the result may already be out of date\n");
  if (const Membership membership = Membership::of(session.files, data.paths(), data.config); membership.is_member()) {
    session.err.print(
        "cordwood explain: the directory belongs to broker {} of a cluster, so its topic settings may be out of "
        "date. The broker copies corrupt or missing records from the other replicas\n",
        membership.node_id);
    for (const PartitionOnDisk* partition : partitions) {
      const auto warning = describe_marked_replica(session.files, partition->directory);
      if (warning) session.err.print("cordwood explain: {}\n", *warning);
    }
  }
  if (what == "start") {
    TRY(explain_start(explaining, *config, partitions));
    return 0;
  }
  TRY(make_openable(overlay, data, clock.now()));
  const auto logs = TRY(OpenedLogs::open(overlay, session, data, {.before_load = {}, .only_reads = true}));
  for (const PartitionOnDisk* partition : partitions) {
    if (session.out.failed() || session.interrupted) break;
    auto log = logs->find(partition->partition);
    if (const TieredLog* tiered = tier.log_in(partition->directory); log && tiered != nullptr) {
      if (const auto catalog = tier.segments_of(*tiered)) apply_catalog(**log, **catalog);
    }
    const Result<void> explained = log ? explain_log(explaining, what, **log, *partition, target) : Result<void>(log.error());
    if (!explained) session.err.print("cordwood explain: skipped: {}\n", explained.error().message());
  }
  return 0;
}

int run_explain(const cli::Command& self, const cli::Words& words, Session& session) {
  return cli::run_own(self, words, session, explain_directory);
}

}  // namespace

extern const cli::Command explain_command{
    .name = "explain",
    .summary = "explain retention, compaction, an offset lookup or the next broker start",
    .details =
        "This command runs the broker's own code on the directory and changes nothing on disk.\n"
        "'explain retention' shows why each segment is deleted or kept, with the setting that decides it and "
        "where that setting comes from.\n"
        "'explain compaction' shows whether each log is due for compaction, and why.\n"
        "'explain lookup' shows how an offset or a timestamp is found in the indexes and segments.\n"
        "'explain start' shows what the next start would recover, truncate or reject.\n"
        "For a tiered topic, 'explain retention' also covers the remote segments, and shows why a segment is not "
        "uploaded yet. Only 'explain lookup' reads the store.",
    .grammar = &kExplainGrammar,
    .run = run_explain,
};

}  // namespace cordwood::offline
