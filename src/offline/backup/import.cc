// import DIR PARTITION…: partition directories from elsewhere become topics of a stopped directory.
//
// Copied first, then named in the metadata log by the controller itself: a crash between the two leaves directories
// that nobody knows, which the next start keeps as strays. The logs are recovered from their first batch on before the
// command ends.
#include <algorithm>
#include <map>
#include <set>

#include "broker/metadata/topic_name.h"
#include "command/command.h"
#include "command/help.h"
#include "command/remote_options.h"
#include "datadir/data_directory.h"
#include "datadir/named_paths.h"
#include "datadir/rendering.h"
#include "datadir/unserved_partitions.h"
#include "offline/backup/orphaned_transactions.h"
#include "offline/backup/topic_takeover.h"
#include "offline/file_copy.h"
#include "offline/file_modes.h"
#include "offline/opened_logs.h"
#include "offline/preflight_gate.h"
#include "offline/remote/store_import.h"
#include "offline/replica/membership.h"
#include "offline/replica/replica_faults.h"
#include "storage/check/partition_check.h"
#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/log/retention.h"
#include "storage/manifest/log_manifest.h"
#include "storage/recovery/damaged_files.h"
#include "storage/recovery/orphaned_aborts.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {
namespace {

namespace metadata = broker::metadata;
using cli::Options;
using cli::Session;

constexpr cli::OptionSpec kImportOptions[] = {
    {.name = "keep-all",
     .help = "discard the topics' own retention settings and cleanup.policy, so that no record is deleted"},
    cli::kRemoteStorageOption,
    cli::kRemoteConfigOption,
    {.name = "topic-id",
     .argument = "ID",
     .help = "which topic to import, if the store has several with the same name",
     .repeatable = true},
    {.name = "partitions",
     .argument = "N",
     .help = "partition count of a topic from the store (default: its highest partition there, plus one)"},
    {.name = "max-leader-epoch",
     .argument = "N",
     .help = "ignore the uploads of later leader epochs, to recover records whose offsets were used again"},
    {.name = "accept-loss", .help = "import a tiered topic although some of its remote records are missing"},
    {.name = "dry-run", .help = "show what would be imported without changing anything", .letter = 'n'},
    {.name = "json", .help = "print one JSON object per line"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::Positional kImportPositionals[] = {
    {.name = "DIR",
     .help = "log directory to import into; it must contain the metadata log, and its broker must be stopped"},
    {.name = "PARTITION",
     .help = "partition directory to import, such as /mnt/old/orders-0; it may end in -stray or -delete. With a "
             "store, it may also be the name of a topic there",
     .repeatable = true},
};
constexpr cli::Grammar kImportGrammar{
    .habit = cli::Habit::own, .options = kImportOptions, .positionals = kImportPositionals};

struct Imported {
  io::Path from;  // empty if all its records come from the store
  TopicPartition partition;
  std::optional<Uuid> topic_id;  // as its directory has it
  io::Path log_dir;              // where its checkpoints and metadata log are, if it still has any
  std::optional<Error> topic_id_error;  // why its partition.metadata is malformed

  // The checkpoints and the metadata beside any other directory describe the partition that came after it.
  bool is_served() const { return io::file_name(from) == partition.to_string(); }
};

// A partition directory may be a link in its log directory, or be named through a link from elsewhere.
Result<io::Path> log_dir_of_source(io::FileSystem& fs, const io::Path& path) {
  const io::Path parent(io::parent_of(path));
  if (TRY(fs.exists(io::join(parent, storage::kMetaProperties)))) return parent;
  const io::Path target = TRY(fs.canonical(path));
  return io::file_name(target) == io::file_name(path) ? io::Path(io::parent_of(target)) : parent;
}

// Takes the id from another partition of the topic, or from the metadata log beside the source. A new id would hide
// the topic's settings and committed offsets, so the user has to ask for one.
Result<void> recover_topic_ids(Session& session, std::vector<Imported>& sources) {
  for (Imported& source : sources) {
    if (!source.topic_id_error) continue;
    const auto sibling = std::ranges::find_if(sources, [&](const Imported& other) {
      return other.partition.topic == source.partition.topic && other.topic_id && !other.topic_id_error;
    });
    std::string found_in;
    if (sibling != sources.end()) {
      source.topic_id = sibling->topic_id;
      found_in = sibling->from;
    } else if (source.is_served()) {
      const auto origin = read_origin_metadata(session.files, source.log_dir);
      const auto topic = origin && *origin ? (*origin)->topic(source.partition.topic) : nullptr;
      if (topic != nullptr) source.topic_id = topic->id;
      found_in = "the metadata log in " + source.log_dir;
    }
    if (!source.topic_id) {
      return Error{Errc::corrupt, fmt::format("{}. Correct the file, or remove it to give the topic a new id",
                                              source.topic_id_error->message())};
    }
    session.err.print("cordwood import: {}; using the topic id {} from {}\n", source.topic_id_error->message(),
                      source.topic_id->to_string(), found_in);
  }
  return {};
}

// The producer snapshots are not copied, and they may be the only evidence that a marker is lost.
Result<void> require_all_markers(io::FileSystem& fs, const io::Path& path, const TopicPartition& partition) {
  storage::CheckContext context = storage::context_at_next_start(fs, io::Path(io::parent_of(path)), partition);
  if (is_stray_or_deleted(io::file_name(path))) context.recovery_point = context.log_start = Offset{0};
  const storage::PartitionCheck check = TRY(storage::check_partition(fs, path, context));
  if (!check.first_lost_marker) return {};
  return Error{Errc::corrupt,
               fmt::format("{}: the segment at offset {} is missing and contained a transaction marker, so the copy "
                           "could expose aborted records. Run `cordwood repair` on the partition first",
                           path, *check.first_lost_marker)};
}

// Returns the id, the time of the last write and the directories of one topic, so that the user can recognize it.
std::string describe_source_topic(io::FileSystem& fs, const std::vector<Imported>& sources, const Uuid& topic_id) {
  std::string directories;
  TimestampMs last_write{0};
  for (const Imported& source : sources) {
    if (source.topic_id != topic_id) continue;
    directories += " " + source.from;
    for (const io::Path& path : own_paths_in(fs, source.from)) {
      if (!path.ends_with(storage::kLogSuffix)) continue;
      if (const auto status = fs.status(path)) last_write = std::max(last_write, status->modified);
    }
  }
  return fmt::format("id {}, last written {}:{}", topic_id.to_string(), storage::describe_time(last_write), directories);
}

// A topic that was deleted twice leaves two sets of directories, which only their topic ids tell apart.
Result<void> require_one_topic_per_name(io::FileSystem& fs, const std::vector<Imported>& sources) {
  std::map<std::string, std::set<Uuid>> ids_by_name;
  for (const Imported& source : sources) {
    if (source.topic_id) ids_by_name[source.partition.topic].insert(*source.topic_id);
  }
  for (const auto& [name, ids] : ids_by_name) {
    if (ids.size() == 1) continue;
    std::string topics;
    for (const Uuid& id : ids) topics += fmt::format(" ({})", describe_source_topic(fs, sources, id));
    return Error{Errc::invalid, fmt::format("the directories belong to {} different topics named {}, as when a topic is "
                                            "deleted and created again. Pass the directories of only one of them:{}",
                                            ids.size(), name, topics)};
  }
  std::map<TopicPartition, io::Path> seen;
  for (const Imported& source : sources) {
    const auto [first, is_new] = seen.emplace(source.partition, source.from);
    if (is_new) continue;
    return Error{Errc::invalid,
                 fmt::format("{} and {} are the same partition. Pass only one of them", first->second, source.from)};
  }
  return {};
}

Result<void> require_new_topic(io::FileSystem& fs, const DataDirectory& data, const Imported& source) {
  if (data.image->topic(source.partition.topic) != nullptr) {
    const char* advice = source.from.ends_with("-delete")
                             ? ". Move the -delete directories out of the log directory, because a running broker "
                               "removes them. Then delete the topic, and import them again"
                             : "";
    return Error{Errc::exists, fmt::format("topic {} already exists{}", source.partition.topic, advice)};
  }
  // The producer ids in its records are not renumbered, so they would name this broker's own producers.
  if (source.partition.topic == metadata::kTransactionState && data.image->next_producer_id > 0) {
    return Error{Errc::invalid, fmt::format("{} cannot be imported, because this broker has already handed out "
                                            "producer ids. Import the other partitions without it",
                                            source.from)};
  }
  if (source.partition.topic == remote_log::kMetadataTopic) {
    return Error{Errc::invalid, fmt::format("{} cannot be imported, because this broker would then delete the remote "
                                            "segments of another one. Import the other partitions without it",
                                            source.from)};
  }
  const io::Path target = io::join(data.first_partition_dir(), source.partition.to_string());
  if (TRY(fs.exists(target))) return Error{Errc::exists, fmt::format("{} already exists", target)};
  return {};
}

Result<std::vector<Imported>> import_sources(Session& session, const DataDirectory& data, StoreImport& store,
                                             const std::vector<std::string>& words) {
  io::FileSystem& fs = session.files;
  std::vector<Imported> sources;
  std::vector<std::string> stored_topics;
  for (std::string path : words) {
    if (store.is_topic(path)) {
      TRY(require_new_topic(fs, data, {.partition = {path, PartitionId{0}}}));
      stored_topics.push_back(path);
      continue;
    }
    while (path.size() > 1 && path.back() == '/') path.pop_back();
    const auto name = storage::parse_partition_directory(io::file_name(path));
    if (!name)
      return Error{Errc::invalid, fmt::format("{} is not a partition directory: its name must have the "
                                              "form TOPIC-PARTITION. To import a topic from a store, add "
                                              "--remote-storage URL",
                                              path)};
    if (!TRY(fs.status(path)).is_directory) return Error{Errc::invalid, fmt::format("{} is not a directory", path)};
    if (storage::partition_of_cut(TRY(fs.canonical(path)))) {
      return Error{Errc::invalid, fmt::format("{} holds data that recovery cut off a log. Convert it to a partition "
                                              "directory first, with `cordwood find --format segment`",
                                              path)};
    }
    if (const std::vector<std::string> orphans = TRY(storage::find_orphaned_aborts(fs, path)); !orphans.empty()) {
      return Error{Errc::corrupt, fmt::format("{}: the segment for {} is missing, so the copy would expose aborted "
                                              "records. Run `cordwood repair` on the partition first",
                                              path, orphans.front())};
    }
    TRY(require_all_markers(fs, path, name->partition));
    Imported source{path, name->partition};
    if (const auto id = storage::read_partition_metadata(fs, path)) {
      source.topic_id = *id;
    } else {
      if (id.error().code != Errc::corrupt) return id.error();
      source.topic_id_error = id.error();
    }
    source.log_dir = TRY(log_dir_of_source(fs, path));
    TRY(expect_complete_copy(fs, source.log_dir));
    TRY(require_new_topic(fs, data, source));
    sources.push_back(std::move(source));
  }
  std::vector<io::Path> source_dirs;
  std::set<TopicPartition> from_directories;
  for (const Imported& source : sources) {
    source_dirs.push_back(source.from);
    from_directories.insert(source.partition);
  }
  TRY(store.add_heads(source_dirs));
  for (const remote_log::TopicIdPartition& stored : TRY(store.add_topics(stored_topics, from_directories))) {
    sources.push_back({.partition = stored.name, .topic_id = stored.topic_id});
    TRY(require_new_topic(fs, data, sources.back()));
  }
  TRY(require_one_topic_per_name(fs, sources));
  TRY(recover_topic_ids(session, sources));
  for (const Imported& source : sources) {
    if (!source.topic_id || data.image->topic(*source.topic_id) == nullptr) continue;
    return Error{Errc::exists,
                 fmt::format("the topic id {} of {} already belongs to topic {}", source.topic_id->to_string(),
                             source.from, data.image->topic(*source.topic_id)->name)};
  }
  return sources;
}

// Batches and leader epochs. Recovery rebuilds the indexes and producer snapshots, which may name renumbered producers.
bool is_imported(std::string_view name) {
  const storage::SegmentFileName parsed = storage::parse_segment_file_name(name);
  if (parsed.state != storage::SegmentFileState::current) return false;
  if (parsed.kind == storage::SegmentFileKind::log) return parsed.offset.has_value();
  return name == storage::kLeaderEpochCheckpoint;
}

Result<void> copy_files_of(io::FileSystem& fs, const Imported& source, const io::Path& target) {
  TRY(create_directory_like(fs, source.from, target));
  const CurrentFiles files = TRY(current_files(fs, source.from));
  for (const io::DirectoryEntry& entry : files.entries) {
    TRY(expect_reachable(source.from, entry));
    if (entry.kind != io::DirectoryEntry::Kind::file || !is_imported(entry.name)) continue;
    const io::Path from = files.path_of(source.from, entry.name);
    const ByteCount size = TRY(fs.status(from)).size;
    TRY(copy_file(fs, from, io::join(target, entry.name), size, CopyUse::broker));
  }
  return {};
}

Result<void> copy_partitions(Session& session, StoreImport& store, const io::Path& log_dir,
                             const std::vector<Imported>& sources) {
  io::FileSystem& fs = session.files;
  TRY(store.download_into(log_dir));
  std::map<TopicPartition, io::Path> copies;
  for (const Imported& source : sources) {
    const io::Path target = io::join(log_dir, source.partition.to_string());
    if (!source.from.empty()) TRY(copy_files_of(fs, source, target));
    if (source.topic_id) TRY(storage::write_partition_metadata(fs, target, *source.topic_id));
    TRY(fs.sync_directory(target));
    copies.emplace(source.partition, target);
  }
  for (const std::string& warning : TRY(write_missing_topic_ids(fs, copies, nullptr, session.random))) {
    session.err.print("cordwood import: {}\n", warning);
  }
  return fs.sync_directory(log_dir);
}

// A deleted topic of the same name may have left entries. Its log start would hide imported records, and its recovery
// point would leave them unchecked.
Result<void> remove_checkpoint_entries(io::FileSystem& fs, const io::Path& log_dir,
                                       const std::vector<Imported>& sources) {
  for (const char* name : {storage::kLogStartCheckpoint, storage::kRecoveryPointCheckpoint,
                           storage::kReplicationCheckpoint, storage::kCleanerCheckpoint}) {
    const io::Path path = io::join(log_dir, name);
    Result<storage::OffsetsByPartition> offsets = storage::read_offset_checkpoint(fs, path);
    if (!offsets) continue;  // Loading the logs reports this, and uses none of the entries.
    std::size_t removed = 0;
    for (const Imported& source : sources) removed += offsets->erase(source.partition);
    if (removed > 0) TRY(storage::write_offset_checkpoint(fs, path, *offsets));
  }
  return {};
}

// Returns the metadata of the log directories that the partitions are in, if they are still in one.
std::vector<std::shared_ptr<const metadata::Image>> origins_of(Session& session, const std::vector<Imported>& sources) {
  std::set<io::Path> log_dirs;
  for (const Imported& source : sources) {
    if (!source.from.empty()) log_dirs.insert(source.log_dir);
  }
  std::vector<std::shared_ptr<const metadata::Image>> origins;
  for (const io::Path& log_dir : log_dirs) {
    const auto image = read_origin_metadata(session.files, log_dir);
    if (image && *image) origins.push_back(*image);
    if (image) continue;
    session.err.print("cordwood import: ignoring the metadata log in {}: {}\n", log_dir, image.error().message());
  }
  return origins;
}

Result<void> take_over_sources(Session& session, TopicTakeover& takeover, StoreImport& store, const io::Path& log_dir,
                               const std::vector<Imported>& sources, OwnRetention retention) {
  io::FileSystem& fs = session.files;
  const auto prepare = [&]() -> Result<std::vector<std::string>> {
    TRY(copy_partitions(session, store, log_dir, sources));
    TRY(remove_checkpoint_entries(fs, log_dir, sources));
    // Without the mark every log is checked from its recovery point on, and the imported ones from their first batch.
    TRY(storage::remove_clean_shutdown(fs, log_dir));
    std::set<std::string> topics;
    for (const Imported& source : sources) topics.insert(source.partition.topic);
    return takeover.prepare(topics, origins_of(session, sources), retention);
  };
  const Result<std::vector<std::string>> notes = prepare();
  if (!notes) {
    // A copy that the metadata does not name would block the next attempt.
    for (const Imported& source : sources) {
      TRY(fs.remove_directory_tree(io::join(log_dir, source.partition.to_string())));
    }
    return notes.error();
  }
  TRY(takeover.commit());
  for (const std::string& note : *notes) session.err.print("cordwood import: {}\n", note);
  return {};
}

// Records that were deleted stay deleted. Only the log directory that the partition lies in knows of them, if it still
// lies in one.
Result<void> keep_log_start(io::FileSystem& fs, const Imported& source, const StoreImport& store,
                            storage::PartitionLog& log) {
  if (const ListedLog* stored = store.planned(source.partition)) {
    log.set_high_watermark(log.log_end_offset());
    return log.advance_log_start(stored->start);
  }
  if (!source.is_served()) return {};
  auto starts = TRY(storage::read_offset_checkpoint(fs, io::join(source.log_dir, storage::kLogStartCheckpoint)));
  storage::correct_log_start(fs, source.log_dir, source.partition, starts);
  const auto start = starts.find(source.partition);
  if (start == starts.end()) return {};
  log.set_high_watermark(log.log_end_offset());
  return log.advance_log_start(start->second);
}

void warn_of_replicas(Session& session, const std::vector<Imported>& sources) {
  std::map<io::Path, std::vector<TopicPartition>> by_log_dir;
  std::vector<std::string> warnings;
  for (const Imported& source : sources) {
    if (source.from.empty()) continue;
    by_log_dir[source.log_dir].push_back(source.partition);
    if (source.from.ends_with("-future")) {
      warnings.push_back(fmt::format("{} is {}, so it may lack records", source.from,
                                     describe_unserved(storage::PartitionDirectoryName::Kind::future)));
    }
    if (auto warning = describe_marked_replica(session.files, source.from)) warnings.push_back(*std::move(warning));
  }
  for (const auto& [log_dir, partitions] : by_log_dir) {
    const Membership membership = Membership::of(session.files, {&log_dir, 1});
    for (std::string& warning : describe_copy_of_replicas(membership, partitions))
      warnings.push_back(std::move(warning));
  }
  for (const std::string& warning : warnings) session.err.print("cordwood import: {}\n", warning);
}

struct ImportedLog {
  Uuid topic_id;
  Offset start;
  Offset end;
  ByteCount size;
};

void print_imported(const Options& options, Session& session, const TopicPartition& partition, const StoreImport& store,
                    const ImportedLog& log) {
  if (!options.has("json")) {
    session.out.print("{}: {} with log start {}, log end {}, {}, topic id {}\n", partition.to_string(),
                      options.has("dry-run") ? "would be imported" : "imported", log.start, log.end,
                      human_size(log.size), log.topic_id.to_string());
    return;
  }
  std::string out;
  JsonLine line(out);
  line.text("topic", partition.topic).number("partition", partition.partition.value);
  line.text("topic_id", log.topic_id.to_string()).number("log_start_offset", log.start.value);
  line.number("log_end_offset", log.end.value).number("size_bytes", log.size.value);
  store.add_fields(partition, line);
  line.end();
  session.out.write(out);
}

Result<int> preview_import(const Options& options, Session& session, StoreImport& store,
                           const std::vector<Imported>& sources) {
  TRY(store.download_into(std::nullopt));
  for (const Imported& source : sources) {
    ImportedLog log{.topic_id = source.topic_id.value_or(kZeroUuid)};
    if (!source.from.empty()) {
      const auto context = storage::context_at_next_start(session.files, source.log_dir, source.partition);
      const storage::PartitionCheck check = TRY(storage::check_partition(session.files, source.from, context));
      log.start = source.is_served() ? std::max(check.log_start, context.log_start) : check.log_start;
      log.end = check.log_end;
      log.size = check.bytes;
    }
    if (const DownloadedLog* downloaded = store.downloaded(source.partition)) {
      log.start = store.planned(source.partition)->start;
      log.end = std::max(log.end, downloaded->end);
      log.size += downloaded->size;
    }
    print_imported(options, session, source.partition, store, log);
  }
  session.err.print("cordwood import: nothing was changed (--dry-run)\n");
  return store.has_lost_records() ? 1 : 0;
}

Result<int> import_directories(const Options& options, Session& session) {
  if (options.words().size() < 2) return Error{Errc::invalid, "no partition directory was given"};
  io::FileSystem& fs = session.files;
  const DataDirectory data = TRY(open_data_directory(fs, options.words().front()));
  if (data.metadata_dir.empty()) {
    return Error{Errc::invalid,
                 "no metadata log was found. If it is in a separate directory, pass both: "
                 "DIR,METADATA. If the directory is new, run `cordwood storage format` first"};
  }
  if (data.in_use())
    return Error{Errc::locked,
                 fmt::format("{} is in use by another process. Stop the broker first", data.log_dirs.front().path)};
  if (const Membership membership = Membership::of(fs, data.paths()); membership.is_member()) {
    return Error{Errc::invalid,
                 fmt::format("{} belongs to broker {} of a cluster, and only its controller can add topics. To "
                             "bring back a lost replica, run `cordwood restore BACKUP DIR TOPIC`. To add a topic, "
                             "import it into a single node and copy its records with a client",
                             data.log_dirs.front().path, membership.node_id)};
  }
  TRY(require_safe_metadata_change(session, data));
  StoreImport store = TRY(StoreImport::open(options, session));
  const auto sources = TRY(import_sources(session, data, store, {options.words().begin() + 1, options.words().end()}));
  warn_of_replicas(session, sources);
  const io::Path& log_dir = data.first_partition_dir();
  TRY(store.require_space(log_dir));
  if (options.has("dry-run")) return preview_import(options, session, store, sources);
  const OwnRetention retention = options.has("keep-all") ? OwnRetention::drop : OwnRetention::carry_over;
  OpenedLogs::Wish wish;
  wish.before_load = [&](storage::LogManager& manager, const storage::LogEnvironment& environment) -> Result<void> {
    TopicTakeover takeover = TRY(TopicTakeover::open(environment, manager, data.config.node_id, data.metadata_dir));
    return take_over_sources(session, takeover, store, log_dir, sources, retention);
  };
  const auto logs = TRY(OpenedLogs::open(fs, session, data, std::move(wish)));
  for (const std::string& line : logs->complaints()) {
    if (!line.ends_with("missing: rebuilt")) session.err.print("cordwood import: {}\n", line);
  }
  const bool has_coordinator_state = std::ranges::any_of(
      sources, [](const Imported& source) { return source.partition.topic == metadata::kTransactionState; });
  int code = store.has_lost_records() ? 1 : 0;
  for (const Imported& source : sources) {
    const auto log = TRY(logs->find(source.partition));
    const auto is_hole = [](const storage::RecoveryVerdict& verdict) {
      return verdict.finding == storage::RecoveryFinding::hole;
    };
    if (std::ranges::any_of(log->recovery().verdicts, is_hole)) {
      session.err.print(
          "cordwood import: {} is corrupt, so its copy was truncated at the corruption. To keep the "
          "later records, import a copy made by `cordwood repair --output`\n",
          source.from);
      code = 1;
    }
    if (const Result<void> kept = keep_log_start(fs, source, store, *log); !kept) {
      session.err.print("cordwood import: {}: deleted records may be visible again: {}\n", source.partition.to_string(),
                        kept.error().message());
    }
    if (!has_coordinator_state) {
      for (const std::string& warning : describe_orphaned_transactions(*log)) {
        session.err.print("cordwood import: {}\n", warning);
      }
    }
    print_imported(options, session, source.partition, store,
                   {log->topic_id().value_or(kZeroUuid), log->log_start_offset(), log->log_end_offset(), log->size()});
  }
  TRY(logs->close());
  for (const Imported& source : sources) {
    if (source.from.empty()) continue;
    TRY(copy_file_modes(fs, source.from, io::join(log_dir, source.partition.to_string())));
  }
  return code;
}

int run_import(const cli::Command& self, const cli::Words& words, Session& session) {
  return cli::run_own(self, words, session, import_directories);
}

}  // namespace

extern const cli::Command import_command{
    .name = "import",
    .summary = "import topics from another broker's partition directories or from a remote store",
    .details =
        "The partitions are copied into the first log directory and keep their file permissions. The topics keep "
        "their ids, and the broker must not have a topic with the same name or id. If the source directory has a "
        "metadata log, the topics also keep their partition count and their own settings.\n"
        "The broker's defaults never delete imported records: a topic without its own values gets retention.ms=-1, "
        "retention.bytes=-1 and cleanup.policy=delete. Producer ids that this broker has already assigned are "
        "replaced in the copy.\n"
        "If --remote-storage or --config names a store, a topic's uploaded records can be imported from the store "
        "alone, and the directory of a tiered partition gets its remote records too. They are downloaded with their "
        "offsets, and the store is only read. A transaction without a marker there is aborted. The exit code is 1 if "
        "records are known to be lost.",
    .grammar = &kImportGrammar,
    .run = run_import,
};

}  // namespace cordwood::offline
