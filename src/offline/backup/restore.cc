// restore BACKUP DIR [TOPIC…]: copies a backup, or some of its topics, into empty log directories.
//
// A whole restore reproduces every file. A restore of topics copies only their partitions and gives the directories a
// metadata log of their own (topic_takeover.h). If the backup has no metadata log, the first start adopts the
// partitions.
#include <algorithm>
#include <charconv>
#include <map>
#include <mutex>
#include <set>

#include "base/log.h"
#include "broker/metadata/topic_name.h"
#include "command/command.h"
#include "command/help.h"
#include "datadir/data_directory.h"
#include "datadir/named_paths.h"
#include "datadir/rendering.h"
#include "datadir/session_clock.h"
#include "offline/backup/backup_manifest.h"
#include "offline/backup/orphaned_transactions.h"
#include "offline/backup/stale_offsets.h"
#include "offline/backup/topic_takeover.h"
#include "offline/file_copy.h"
#include "offline/file_modes.h"
#include "offline/preflight_gate.h"
#include "offline/progress.h"
#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"

namespace cordwood::offline {
namespace {

constexpr cli::OptionSpec kRestoreOptions[] = {
    {.name = "with-groups", .help = "with TOPIC: also restore all groups, with their offsets and configs"},
    {.name = "keep-all",
     .help = "with TOPIC: discard the topics' own retention settings and cleanup.policy, so that no record is deleted"},
    {.name = "json", .help = "print one JSON object per line"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::Positional kRestorePositionals[] = {
    {.name = "BACKUP", .help = "directory created by 'cordwood backup'"},
    {.name = "DIR",
     .help = "log directory to restore into; it must be empty or not exist. For a backup of several "
             "directories, give the same number, separated by commas"},
    {.name = "TOPIC", .help = "restore only these topics", .required = false, .repeatable = true},
};
constexpr cli::Grammar kRestoreGrammar{
    .habit = cli::Habit::own, .options = kRestoreOptions, .positionals = kRestorePositionals};

// A file of the manifest. "0/orders-3/x.log" has log_dir 0, directory "orders-3" and path "orders-3/x.log".
struct BackedUpFile {
  const BackupFile* entry = nullptr;
  std::size_t log_dir = 0;
  std::string directory;  // empty for a file of the log directory itself
  std::string path;
};

std::vector<BackedUpFile> locate_files(const BackupManifest& manifest) {
  std::vector<BackedUpFile> files;
  for (const BackupFile& entry : manifest.files) {
    BackedUpFile file;
    file.entry = &entry;
    const std::size_t slash = entry.name.find('/');
    if (slash == std::string::npos) continue;
    const auto [end, error] = std::from_chars(entry.name.data(), entry.name.data() + slash, file.log_dir);
    if (error != std::errc() || end != entry.name.data() + slash) continue;
    if (file.log_dir >= static_cast<std::size_t>(manifest.log_dirs)) continue;
    file.path = entry.name.substr(slash + 1);
    if (file.path.contains('/')) file.directory = file.path.substr(0, file.path.find('/'));
    files.push_back(std::move(file));
  }
  return files;
}

std::optional<TopicPartition> topic_partition_of(const BackedUpFile& file) {
  const auto name = storage::parse_partition_directory(file.directory);
  if (!name || file.directory == kMetadataPartition) return std::nullopt;
  return name->partition;
}

class Restore {
 public:
  // `manifest` must outlive the object. `targets` has one directory for each log directory of the backup.
  Restore(cli::Session& session, io::Path backup, const BackupManifest& manifest, std::vector<io::Path> targets)
      : session_(session),
        fs_(session.files),
        backup_(std::move(backup)),
        files_(locate_files(manifest)),
        targets_(std::move(targets)) {}

  std::int64_t copied_files() const { return copied_files_; }
  ByteCount copied_bytes() const { return copied_bytes_; }

  // Returns the partitions that `words` name. Fails with Errc::not_found if a word names nothing in the backup.
  Result<std::set<TopicPartition>> choose_partitions(const std::vector<std::string>& words) const {
    std::set<TopicPartition> partitions = all_partitions();
    const std::vector<TopicPartition> available(partitions.begin(), partitions.end());
    const std::vector<PartitionChoice> choices = TRY(parse_choices(words, available));
    std::erase_if(partitions, [&](const TopicPartition& partition) {
      return std::ranges::none_of(choices, [&](const PartitionChoice& choice) { return choice.matches(partition); });
    });
    return partitions;
  }

  std::set<TopicPartition> all_partitions() const {
    std::set<TopicPartition> partitions;
    for (const BackedUpFile& file : files_) {
      if (const auto partition = topic_partition_of(file)) partitions.insert(*partition);
    }
    return partitions;
  }

  // Rejects partitions of tiered topics, whose remote records are not in the backup.
  Result<void> require_complete(const std::set<TopicPartition>& partitions) const {
    std::vector<io::Path> log_dirs;
    std::vector<io::Path> partition_dirs;
    for (std::size_t i = 0; i < targets_.size(); ++i) {
      log_dirs.push_back(source(i));
      for (const TopicPartition& partition : partitions) {
        io::Path directory = io::join(source(i), partition.to_string());
        if (TRY(fs_.exists(directory))) partition_dirs.push_back(std::move(directory));
      }
    }
    return require_complete_partitions(session_, partition_dirs, log_dirs);
  }

  Result<void> restore_everything() {
    TRY(create_targets());
    return copy_files([](const BackedUpFile&) { return true; });
  }

  Result<void> restore_partitions(const std::set<TopicPartition>& partitions, OwnRetention retention) {
    TRY(create_targets());
    TRY(copy_files([](const BackedUpFile& file) {
      return file.path == storage::kMetaProperties || file.path == storage::kCleanShutdown;
    }));
    const NodeId node_id = TRY(complete_meta_properties());
    std::set<std::string> topics;
    for (const TopicPartition& partition : partitions) topics.insert(partition.topic);

    if (const std::optional<Origin> origin = find_origin()) {
      TRY(restore_with_metadata(partitions, topics, *origin, node_id, retention));
    } else {
      TRY(copy_partitions(partitions, nullptr));
      for (const std::string& topic : topics) warn(describe_unknown_origin(topic));
    }
    for (std::size_t i = 0; i < targets_.size(); ++i) TRY(copy_file_modes(fs_, source(i), targets_[i]));
    if (topics.contains(std::string(broker::metadata::kConsumerOffsets))) warn_of_stale_offsets();
    if (!topics.contains(std::string(broker::metadata::kTransactionState))) warn_of_open_transactions(partitions);
    return {};
  }

  // The targets themselves stay, because they may have existed before, with an owner of their own.
  Error remove_partial_copy(const Error& why) {
    std::vector<io::Path> created;
    for (const io::Path& target : targets_) {
      const auto entries = fs_.list(target);
      if (!entries) continue;
      for (const io::DirectoryEntry& entry : *entries) created.push_back(io::join(target, entry.name));
    }
    return undo(fs_, created, why);
  }

 private:
  struct Origin {
    std::shared_ptr<const broker::metadata::Image> image;
    std::size_t log_dir = 0;
  };

  io::Path source(std::size_t log_dir) const { return io::join(backup_, std::to_string(log_dir)); }
  void warn(const std::string& text) { session_.err.print("cordwood restore: {}\n", text); }

  // The restore is complete by now, so a failure here must not undo it.
  void warn_of_stale_offsets() {
    const auto warnings = describe_stale_offsets(fs_, targets_);
    if (!warnings) return warn(fmt::format("the committed offsets were not checked: {}", warnings.error().message()));
    for (const std::string& warning : *warnings) warn(warning);
  }

  void warn_of_open_transactions(const std::set<TopicPartition>& partitions) {
    for (const io::Path& target : targets_) {
      for (const TopicPartition& partition : partitions) {
        if (const Result<bool> is_here = fs_.exists(io::join(target, partition.to_string())); !is_here || !*is_here)
          continue;
        for (const std::string& warning : describe_orphaned_transactions(session_, target, partition)) warn(warning);
      }
    }
  }

  Result<void> create_targets() {
    for (std::size_t i = 0; i < targets_.size(); ++i) TRY(create_directory_like(fs_, source(i), targets_[i]));
    return {};
  }

  // With an empty `to`, the file is only compared with the manifest.
  Result<void> copy_and_check(const BackupFile& entry, const io::Path& to) {
    const CopiedFile copied = TRY(copy_file(fs_, io::join(backup_, entry.name), to, entry.size, CopyUse::broker));
    if (copied.size == entry.size && copied.crc == entry.crc) return {};
    return Error{Errc::corrupt, fmt::format("{} does not match the size and checksum in the manifest", entry.name)};
  }

  Result<void> copy_files(const std::function<bool(const BackedUpFile&)>& is_wanted) {
    std::vector<const BackedUpFile*> wanted;
    std::map<io::Path, io::Path> directories;  // from copy to source; parents sort first
    ByteCount total{0};
    for (const BackedUpFile& file : files_) {
      if (!is_wanted(file)) continue;
      wanted.push_back(&file);
      total += file.entry->size;
      for (std::string_view parent = io::parent_of(file.path); parent != "."; parent = io::parent_of(parent)) {
        directories.emplace(io::join(targets_[file.log_dir], parent), io::join(source(file.log_dir), parent));
      }
    }
    for (const auto& [copy, original] : directories) TRY(create_directory_like(fs_, original, copy));

    Progress progress(session_, "restore", total);
    std::mutex mu;
    const auto copy_one = [&](std::size_t i) -> Result<void> {
      const BackedUpFile& file = *wanted[i];
      TRY(copy_and_check(*file.entry, io::join(targets_[file.log_dir], file.path)));
      const std::lock_guard lock(mu);
      progress.advance(file.entry->size);
      if (session_.interrupted) return Error{Errc::closed, "interrupted"};
      return {};
    };
    TRY(on_all_cores(wanted.size(), copy_one));
    for (const auto& [copy, original] : directories) TRY(fs_.sync_directory(copy));
    for (const io::Path& target : targets_) TRY(fs_.sync_directory(target));
    copied_files_ += std::ssize(wanted);
    copied_bytes_ += total;
    return {};
  }

  std::optional<storage::MetaProperties> read_identity(const io::Path& log_dir) {
    if (auto meta = storage::read_meta_properties(fs_, log_dir)) return *meta;
    if (auto old = read_zookeeper_meta_properties(fs_, log_dir)) return *old;
    return std::nullopt;
  }

  // A start needs a current meta.properties in every directory. The backup's may be from ZooKeeper mode, corrupt or
  // lost.
  Result<NodeId> complete_meta_properties() {
    std::optional<storage::MetaProperties> identity;
    for (const io::Path& target : targets_) {
      if (!identity) identity = read_identity(target);
    }
    if (!identity) {
      warn("the backup has no readable meta.properties, so the restored topics get a new cluster id.");
      identity = storage::MetaProperties{Uuid::random(session_.random).to_string(), broker::Config().node_id, {}};
    }
    for (const io::Path& target : targets_) {
      const auto current = storage::read_meta_properties(fs_, target);
      if (current && *current && (*current)->directory_id) continue;
      identity->directory_id = Uuid::random(session_.random);
      TRY(storage::write_meta_properties(fs_, target, *identity, session_.clock.now()));
    }
    return identity->node_id;
  }

  // The files are compared with the manifest first, because a truncated metadata log reads well but has outdated
  // settings.
  Result<std::shared_ptr<const broker::metadata::Image>> read_metadata(std::size_t log_dir) {
    for (const BackedUpFile& file : files_) {
      if (file.log_dir == log_dir && file.directory == kMetadataPartition) TRY(copy_and_check(*file.entry, {}));
    }
    return read_origin_metadata(fs_, source(log_dir));
  }

  std::optional<Origin> find_origin() {
    for (std::size_t i = 0; i < targets_.size(); ++i) {
      const auto image = read_metadata(i);
      if (image && *image) return Origin{*image, i};
      if (!image) warn(fmt::format("ignoring the metadata log in {}: {}", source(i), image.error().message()));
    }
    return std::nullopt;
  }

  Result<void> restore_with_metadata(const std::set<TopicPartition>& partitions, const std::set<std::string>& topics,
                                     const Origin& origin, NodeId node_id, OwnRetention retention) {
    SessionClock clock(session_.clock);
    MemoryLogger quiet;
    const storage::LogEnvironment environment{
        .fs = &fs_, .clock = &clock, .random = &session_.random, .logger = &quiet};
    storage::LogManagerOptions options;
    options.log_dirs = targets_;
    const auto logs = TRY(storage::LogManager::open(environment, std::move(options)));
    TopicTakeover takeover = TRY(TopicTakeover::open(environment, *logs, node_id, targets_[origin.log_dir]));

    const io::Path old_metadata = io::join(source(origin.log_dir), kMetadataPartition);
    const io::Path new_metadata = io::join(targets_[origin.log_dir], kMetadataPartition);
    TRY(create_directory_like(fs_, old_metadata, new_metadata));
    TRY(copy_partitions(partitions, origin.image.get()));
    const std::vector<std::string> notes = TRY(takeover.prepare(topics, std::span(&origin.image, 1), retention));
    TRY(takeover.commit());
    for (const std::string& note : notes) warn(note);
    return copy_file_modes(fs_, old_metadata, new_metadata);
  }

  Result<void> copy_partitions(const std::set<TopicPartition>& partitions, const broker::metadata::Image* origin) {
    const auto is_wanted = [&](const BackedUpFile& file) {
      const std::optional<TopicPartition> partition = topic_partition_of(file);
      return partition && partitions.contains(*partition);
    };
    TRY(copy_files(is_wanted));
    std::map<TopicPartition, io::Path> copies;
    std::map<TopicPartition, io::Path> originals;
    for (const BackedUpFile& file : files_) {
      if (!is_wanted(file)) continue;
      copies.emplace(*topic_partition_of(file), io::join(targets_[file.log_dir], file.directory));
      originals.emplace(*topic_partition_of(file), io::join(source(file.log_dir), file.directory));
    }
    TRY(write_missing_topic_ids(fs_, copies, origin, session_.random));
    for (const auto& [partition, copy] : copies) TRY(copy_file_modes(fs_, originals.at(partition), copy));
    return restore_checkpoints();
  }

  // Keeps the entries of the restored partitions. Without its log start offset, a log would serve deleted records
  // again.
  Result<void> restore_checkpoints() {
    for (const BackedUpFile& file : files_) {
      const bool is_checkpoint = file.path == storage::kLogStartCheckpoint ||
                                 file.path == storage::kRecoveryPointCheckpoint ||
                                 file.path == storage::kReplicationCheckpoint;
      if (!is_checkpoint) continue;
      TRY(copy_and_check(*file.entry, {}));
      const auto all = storage::read_offset_checkpoint(fs_, io::join(backup_, file.entry->name));
      if (!all && all.error().code != Errc::corrupt) return all.error();
      if (!all) {
        // A start treats a corrupt checkpoint as an empty one too.
        warn(fmt::format("{}; the file was not restored", all.error().message()));
        continue;
      }
      storage::OffsetsByPartition kept;
      for (const auto& [partition, offset] : *all) {
        const bool is_restored = partition.topic != kClusterMetadata &&
                                 TRY(fs_.exists(io::join(targets_[file.log_dir], partition.to_string())));
        if (is_restored) kept.emplace(partition, offset);
      }
      TRY(storage::write_offset_checkpoint(fs_, io::join(targets_[file.log_dir], file.path), kept));
    }
    return {};
  }

  cli::Session& session_;
  io::FileSystem& fs_;
  const io::Path backup_;
  const std::vector<BackedUpFile> files_;
  const std::vector<io::Path> targets_;
  std::int64_t copied_files_ = 0;
  ByteCount copied_bytes_{0};
};

Result<int> restore_backup(const cli::Options& options, cli::Session& session) {
  const std::vector<std::string>& words = options.words();
  if (words.size() < 2)
    return Error{Errc::invalid, "expected two arguments: the backup directory and the directory to restore into"};
  const std::vector<std::string> topics(words.begin() + 2, words.end());
  if (topics.empty() && options.has("keep-all")) {
    return Error{
        Errc::invalid,
        "--keep-all requires topic names, because a full restore does not change settings. Use '*' for all topics."};
  }
  const BackupManifest manifest = TRY(read_manifest(session.files, words[0]));
  const std::vector<io::Path> targets = named_paths(session.files, words[1]);
  if (targets.size() != static_cast<std::size_t>(manifest.log_dirs)) {
    return Error{Errc::invalid, fmt::format("the number of log directories is {} in the backup but {} on the command "
                                            "line. Give the same number, separated by commas",
                                            manifest.log_dirs, targets.size())};
  }
  Restore restore(session, words[0], manifest, targets);
  std::set<TopicPartition> partitions = TRY(restore.choose_partitions(topics));
  if (options.has("with-groups")) {
    for (const TopicPartition& partition : restore.all_partitions()) {
      // Share groups keep their progress in a topic of its own, and cannot fetch without it.
      if (partition.topic == broker::metadata::kConsumerOffsets ||
          partition.topic == broker::metadata::kShareGroupState) {
        partitions.insert(partition);
      }
    }
  }
  for (const io::Path& target : targets) TRY(expect_nothing_at(session.files, target));
  if (!topics.empty()) TRY(restore.require_complete(partitions));

  const OwnRetention retention = options.has("keep-all") ? OwnRetention::drop : OwnRetention::carry_over;
  const Result<void> restored =
      topics.empty() ? restore.restore_everything() : restore.restore_partitions(partitions, retention);
  if (!restored) return restore.remove_partial_copy(restored.error());

  if (options.has("json")) {
    std::string out;
    JsonLine line(out);
    line.text("restored", words[1])
        .number("files", restore.copied_files())
        .number("bytes", restore.copied_bytes().value);
    line.end();
    session.out.write(out);
    return 0;
  }
  const auto meta = storage::read_meta_properties(session.files, targets.front());
  session.out.print("Restored {} ({}) to {}{}\n", counted(restore.copied_files(), "file"),
                    human_size(restore.copied_bytes()), words[1],
                    meta && *meta ? fmt::format(", for a broker with node.id={}", (*meta)->node_id) : std::string());
  return 0;
}

int run_restore(const cli::Command& self, const cli::Words& words, cli::Session& session) {
  return cli::run_own(self, words, session, restore_backup);
}

}  // namespace

extern const cli::Command restore_command{
    .name = "restore",
    .summary = "restore a whole backup or selected topics",
    .details =
        "Every file is checked against the manifest while it is copied, and keeps its permissions.\n"
        "If you name topics, they keep their ids. If the backup has a metadata log, they also keep their partition "
        "count and their own settings. The broker's defaults never delete their records: a topic without its own "
        "values gets retention.ms=-1, retention.bytes=-1 and cleanup.policy=delete.",
    .grammar = &kRestoreGrammar,
    .run = run_restore,
};

}  // namespace cordwood::offline
