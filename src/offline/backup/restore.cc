// restore BACKUP DIR [TOPIC…]: copies a backup, or some of its topics, into empty log directories.
//
// A whole restore reproduces every file, and then marks a member's replicas or skips a controller's counters ahead
// (skip_ahead.h). A restore of topics copies only their partitions and gives the directories a metadata log of their
// own (topic_takeover.h). If the backup has no metadata log, the first start adopts the partitions. A restore of topics
// into a cluster member adds replicas to it (restored_replicas.h).
#include "offline/backup/restore.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <map>
#include <mutex>
#include <set>

#include "base/log.h"
#include "base/text/strings.h"
#include "broker/metadata/topic_name.h"
#include "command/command.h"
#include "command/help.h"
#include "datadir/broker_directories.h"
#include "datadir/data_directory.h"
#include "datadir/named_paths.h"
#include "datadir/rendering.h"
#include "datadir/session_clock.h"
#include "datadir/unserved_partitions.h"
#include "datadir/volume_entries.h"
#include "offline/backup/backup_manifest.h"
#include "offline/backup/cluster_backup.h"
#include "offline/backup/orphaned_transactions.h"
#include "offline/backup/restored_replicas.h"
#include "offline/backup/skip_ahead.h"
#include "offline/backup/stale_offsets.h"
#include "offline/backup/topic_takeover.h"
#include "offline/file_copy.h"
#include "offline/file_modes.h"
#include "offline/preflight_gate.h"
#include "offline/progress.h"
#include "offline/remote/tiered_copies.h"
#include "offline/replica/membership.h"
#include "offline/replica/replica_faults.h"
#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/health/replica_health.h"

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
             "directories, give the same number, separated by commas. With TOPIC, it may also be the "
             "directories of a stopped cluster member"},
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
  // A stray directory is not the partition whose name it has.
  if (name->kind != storage::PartitionDirectoryName::Kind::current) return std::nullopt;
  return name->partition;
}

// Backups of earlier releases may hold a readable lost+found or .snapshot, which the target may have too.
bool is_of_volume(const BackedUpFile& file) {
  return std::ranges::any_of(split_at(file.path, '/'), is_volume_entry);
}

// The broker keeps the files of an unfinished repair in such a directory.
bool is_repair_state(const BackedUpFile& file) {
  return file.path.starts_with(file.directory + "/repair.") ||
         file.path == io::join(file.directory, storage::kReplicaHealthFile);
}

class Restore {
 public:
  // `manifest` must outlive the object. `targets` has one directory for each log directory of the backup.
  Restore(cli::Session& session, io::Path backup, const BackupManifest& manifest, std::vector<io::Path> targets,
          RestoreFile restore_file = nullptr)
      : session_(session),
        fs_(session.files),
        backup_(std::move(backup)),
        manifest_(manifest),
        files_(locate_files(manifest)),
        targets_(std::move(targets)),
        restore_file_(std::move(restore_file)) {}

  std::int64_t copied_files() const { return copied_files_; }
  ByteCount copied_bytes() const { return copied_bytes_; }

  // Returns the partitions that `words` name. Fails with Errc::not_found if a word names nothing in the backup.
  Result<std::set<TopicPartition>> choose_partitions(const std::vector<std::string>& words) const {
    std::set<TopicPartition> partitions = all_partitions();
    const std::vector<TopicPartition> available(partitions.begin(), partitions.end());
    for (const std::string& word : words) name_strays(word);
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

  std::vector<io::Path> sources() const {
    std::vector<io::Path> log_dirs;
    for (std::size_t i = 0; i < targets_.size(); ++i) log_dirs.push_back(source(i));
    return log_dirs;
  }

  Membership membership_of_backup() const { return Membership::of(fs_, sources()); }

  // Without metadata, the backup may be that of a member. A single node ignores the marks.
  Result<void> restore_everything(NodeRole role) {
    TRY(create_targets());
    const bool may_be_member = role == NodeRole::member || role == NodeRole::unknown;
    if (may_be_member) TRY(mark_targets());
    TRY(copy_files([&](const BackedUpFile& file) {
      if (file.path == storage::kMetaProperties) return false;
      return !may_be_member || (file.path != storage::kCleanShutdown && file.path != storage::kRestoredFile);
    }));
    // Kafka ignores the mark of an incomplete copy, but it does not start without this file.
    TRY(copy_files([](const BackedUpFile& file) { return file.path == storage::kMetaProperties; }));
    if (const auto file = std::ranges::find_if(files_, is_of_volume); file != files_.end()) {
      warn(fmt::format("skipped the files that belong to the old volume, such as {}",
                       io::join(backup_, file->entry->name)));
    }
    TRY(lower_checkpoints());
    TRY(mark_copy_as_sharing(session_, "restore", targets_));
    return may_be_member ? copy_clean_shutdowns_without_epoch() : Result<void>();
  }

  // Call it last. The restored node must be the only voter, and no broker may be newer than it.
  Result<void> skip_ahead() {
    for (std::size_t i = 0; i < targets_.size(); ++i) {
      const io::Path metadata = io::join(targets_[i], kMetadataPartition);
      if (!TRY(fs_.exists(metadata))) continue;
      const NodeId node_id = config_for_directories(fs_, targets_, {}).node_id;
      TRY(skip_counters_ahead(session_, targets_[i], node_id, manifest_.created));
      return copy_file_modes(fs_, io::join(source(i), kMetadataPartition), metadata);
    }
    return {};
  }

  // `log_dirs` belong to `member`.
  Result<ReplicaCopies> restore_replicas(const std::set<TopicPartition>& partitions, const Membership& member,
                                         const std::vector<io::Path>& log_dirs) {
    std::map<TopicPartition, io::Path> sources;
    for (const BackedUpFile& file : files_) {
      const std::optional<TopicPartition> partition = topic_partition_of(file);
      if (file.path == storage::kLogStartCheckpoint) TRY(copy_and_check(*file.entry, {}));
      if (!partition || !partitions.contains(*partition)) continue;
      sources.emplace(*partition, io::join(source(file.log_dir), file.directory));
    }
    const auto copy = [&](const TopicPartition& partition, const io::Path& to) -> Result<void> {
      const std::string directory = partition.to_string();
      for (const BackedUpFile& file : files_) {
        if (io::parent_of(file.path) != directory || is_repair_state(file)) continue;
        if (session_.interrupted) return Error{Errc::closed, "interrupted"};
        TRY(copy_and_check(*file.entry, io::join(to, io::file_name(file.path))));
        ++copied_files_;
        copied_bytes_ += file.entry->size;
      }
      return fs_.sync_directory(to);
    };
    return restore_into_member(fs_, member, log_dirs, sources, copy);
  }

  void warn_of_replicas(const Membership& membership, const std::set<TopicPartition>& partitions) {
    const std::vector<TopicPartition> list(partitions.begin(), partitions.end());
    for (const std::string& warning : describe_copy_of_replicas(membership, list)) warn(warning);
    for (const BackedUpFile& file : files_) {
      const std::optional<TopicPartition> partition = topic_partition_of(file);
      if (io::file_name(file.path) != storage::kReplicaHealthFile || !partition || !partitions.contains(*partition)) {
        continue;
      }
      if (const auto warning = describe_marked_replica(fs_, io::join(source(file.log_dir), file.directory))) {
        warn(*warning);
      }
    }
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
      TRY(skip_ahead());
    } else {
      TRY(mark_targets());
      TRY(copy_clean_shutdowns_without_epoch());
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
    for (const io::Path& target : targets_) std::ranges::move(own_paths_in(fs_, target), std::back_inserter(created));
    return undo(fs_, created, why);
  }

 private:
  struct Origin {
    std::shared_ptr<const broker::metadata::Image> image;
    std::size_t log_dir = 0;
  };

  io::Path source(std::size_t log_dir) const { return io::join(backup_, std::to_string(log_dir)); }
  void warn(const std::string& text) { session_.err.print("cordwood restore: {}\n", text); }

  // A stray directory may hold the records that the user is looking for.
  void name_strays(const std::string& word) const {
    std::set<io::Path> strays;
    for (const BackedUpFile& file : files_) {
      if (!is_stray_or_deleted(file.directory)) continue;
      const TopicPartition partition = storage::parse_partition_directory(file.directory)->partition;
      if (parse_choices({word}, {&partition, 1})) strays.insert(io::join(source(file.log_dir), file.directory));
    }
    for (const io::Path& path : strays) {
      session_.err.print(
          "cordwood restore: skipped {0}, which no broker served. To make it a topic, run "
          "`cordwood import DIR {0}`\n",
          path);
    }
  }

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
    for (std::size_t i = 0; i < targets_.size(); ++i) {
      TRY(create_directory_like(fs_, source(i), targets_[i]));
      TRY(mark_incomplete_copy(fs_, targets_[i]));
    }
    return {};
  }

  Result<void> mark_targets() {
    for (std::size_t i = 0; i < targets_.size(); ++i) {
      if (targets_.size() > 1 && is_separate_metadata_dir(fs_, source(i))) continue;
      TRY(storage::mark_as_restored(fs_, targets_[i]));
    }
    return {};
  }

  // With its epoch, the controller would count on the broker to have every committed record (KIP-966).
  Result<void> copy_clean_shutdowns_without_epoch() {
    for (const BackedUpFile& file : files_) {
      if (file.path == storage::kCleanShutdown) TRY(storage::write_clean_shutdown(fs_, targets_[file.log_dir], {}));
    }
    for (std::size_t i = 0; i < targets_.size(); ++i) TRY(copy_file_modes(fs_, source(i), targets_[i]));
    return {};
  }

  // A running broker's checkpoints may have been copied later than its logs, and would show a loss that never happened.
  // Those of a stopped broker are evidence, so they stay.
  Result<void> lower_checkpoints() {
    if (!manifest_.running.value_or(!manifest_.clean)) return {};
    std::map<TopicPartition, Offset> log_ends;
    for (const BackedUpFile& file : files_) {
      const std::optional<TopicPartition> partition = topic_partition_of(file);
      if (!partition || io::parent_of(file.path) != file.directory || !file.entry->offsets) continue;
      Offset& end = log_ends.try_emplace(*partition, Offset{0}).first->second;
      end = std::max(end, file.entry->offsets->next_offset);
    }
    for (const io::Path& target : targets_) {
      for (const char* name :
           {storage::kRecoveryPointCheckpoint, storage::kReplicationCheckpoint, storage::kCleanerCheckpoint}) {
        const io::Path path = io::join(target, name);
        // A start treats a corrupt checkpoint as an empty one.
        const Result<storage::OffsetsByPartition> saved = storage::read_offset_checkpoint(fs_, path);
        if (!saved) continue;
        storage::OffsetsByPartition lowered = *saved;
        for (auto& [partition, offset] : lowered) {
          if (log_ends.contains(partition)) offset = std::min(offset, log_ends.at(partition));
        }
        if (lowered == *saved) continue;
        TRY(storage::write_offset_checkpoint(fs_, path, lowered));
        TRY(set_mode(path, mode_for_copy(fs_, io::join(target, storage::kMetaProperties), CopyUse::broker)));
      }
    }
    return {};
  }

  // With an empty `to`, the file is only compared with the manifest.
  Result<void> copy_and_check(const BackupFile& entry, const io::Path& to) {
    const io::Path from = io::join(backup_, entry.name);
    const CopiedFile copied = TRY(restore_file_ && !to.empty() ? restore_file_(from, to, entry.size)
                                                               : copy_file(fs_, from, to, entry.size, CopyUse::broker));
    if (copied.size == entry.size && copied.crc == entry.crc) return {};
    return Error{Errc::corrupt, fmt::format("{} does not match the size and checksum in the manifest", entry.name)};
  }

  Result<void> copy_files(const std::function<bool(const BackedUpFile&)>& is_wanted) {
    std::vector<const BackedUpFile*> wanted;
    std::map<io::Path, io::Path> directories;  // from copy to source; parents sort first
    ByteCount total{0};
    for (const BackedUpFile& file : files_) {
      if (!is_wanted(file) || is_of_volume(file)) continue;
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
      return partition && partitions.contains(*partition) && !is_repair_state(file);
    };
    TRY(copy_files(is_wanted));
    std::map<TopicPartition, io::Path> copies;
    std::map<TopicPartition, io::Path> originals;
    for (const BackedUpFile& file : files_) {
      if (!is_wanted(file)) continue;
      copies.emplace(*topic_partition_of(file), io::join(targets_[file.log_dir], file.directory));
      originals.emplace(*topic_partition_of(file), io::join(source(file.log_dir), file.directory));
    }
    for (const std::string& note : TRY(write_missing_topic_ids(fs_, copies, origin, session_.random))) warn(note);
    for (const auto& [partition, copy] : copies) TRY(copy_file_modes(fs_, originals.at(partition), copy));
    TRY(restore_checkpoints());
    return lower_checkpoints();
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
  const BackupManifest& manifest_;
  const std::vector<BackedUpFile> files_;
  const std::vector<io::Path> targets_;
  const RestoreFile restore_file_;
  std::int64_t copied_files_ = 0;
  ByteCount copied_bytes_{0};
};

void print_restore_note(cli::Session& session, std::string_view text) {
  session.err.print("cordwood restore: {}\n", text);
}

// `owner` ends the line.
void print_restored(const cli::Options& options, cli::Session& session, std::int64_t files, ByteCount bytes,
                    std::string_view owner) {
  const std::string& target = options.words()[1];
  if (!options.has("json")) {
    session.out.print("Restored {} ({}) to {}{}\n", counted(files, "file"), human_size(bytes), target, owner);
    return;
  }
  std::string out;
  JsonLine line(out);
  line.text("restored", target).number("files", files).number("bytes", bytes.value);
  line.end();
  session.out.write(out);
}

Result<void> mark_complete_copies(io::FileSystem& fs, const std::vector<io::Path>& targets) {
  for (const io::Path& target : targets) TRY(mark_complete_copy(fs, target));
  return {};
}

Result<void> require_directory_count(std::size_t in_backup, std::size_t given) {
  if (in_backup == given) return {};
  return Error{Errc::invalid, fmt::format("the number of log directories is {} in the backup but {} on the command "
                                          "line. Give the same number, separated by commas",
                                          in_backup, given)};
}

Result<std::set<TopicPartition>> partitions_to_restore(const cli::Options& options, const Restore& restore) {
  std::set<TopicPartition> partitions =
      TRY(restore.choose_partitions({options.words().begin() + 2, options.words().end()}));
  if (!options.has("with-groups")) return partitions;
  for (const TopicPartition& partition : restore.all_partitions()) {
    // Share groups keep their progress in a topic of its own, and cannot fetch without it.
    if (partition.topic == broker::metadata::kConsumerOffsets ||
        partition.topic == broker::metadata::kShareGroupState) {
      partitions.insert(partition);
    }
  }
  return partitions;
}

Result<void> restore_node(cli::Session& session, Restore& restore, const std::vector<io::Path>& targets) {
  const Membership membership = restore.membership_of_backup();
  TRY(restore.restore_everything(membership.role));
  switch (membership.role) {
    case NodeRole::single_node:
      // Cordwood does not change a directory with features that it lacks.
      if (!require_safe_change(session, "restore", targets, std::nullopt)) break;
      return restore.skip_ahead();
    case NodeRole::member:
      print_restore_note(session,
                         fmt::format("broker {} belongs to a cluster, so its replicas are marked as restored. At its "
                                     "next start it catches up with the other replicas, and it leads only if none of "
                                     "them has a better log. If you restore every node, restart all clients",
                                     membership.node_id));
      return {};
    case NodeRole::controller:
      print_restore_note(session,
                         fmt::format("node {} is a controller of other brokers, which do not start under a controller "
                                     "that is older than they are. Restore them too, from the same time, and restart "
                                     "all clients",
                                     membership.node_id));
      return {};
    case NodeRole::unknown:
      break;
  }
  print_restore_note(session,
                     "the backup has no metadata log that Cordwood can change, so leader epochs and producer "
                     "ids will be used again. Restart all clients");
  return {};
}

// Each node's folder may be the mount point of an empty volume. Returns those that exist.
Result<std::set<io::Path>> expect_no_cluster_at(io::FileSystem& fs, const ClusterManifest& cluster,
                                                const std::vector<io::Path>& roots) {
  std::set<io::Path> folders;
  for (const ClusterNode& node : cluster.nodes) {
    for (const io::Path& folder : node.directories_in(roots)) {
      TRY(expect_nothing_at(fs, folder));
      if (TRY(fs.exists(folder))) folders.insert(folder);
    }
  }
  for (const io::Path& root : roots) {
    const std::vector<io::Path> paths = own_paths_in(fs, root);
    const auto is_folder = [&](const io::Path& path) { return folders.contains(path); };
    if (paths.empty() || !std::ranges::all_of(paths, is_folder)) TRY(expect_nothing_at(fs, root));
  }
  return folders;
}

struct RestoredTotals {
  std::int64_t files = 0;
  ByteCount bytes{0};
};

Result<RestoredTotals> restore_nodes(cli::Session& session, const io::Path& backup, const ClusterManifest& cluster,
                                     const std::vector<io::Path>& roots, const RestoreFile& restore_file) {
  io::FileSystem& fs = session.files;
  TRY(require_directory_count(cluster.roots, roots.size()));
  const std::set<io::Path> mount_points = TRY(expect_no_cluster_at(fs, cluster, roots));
  std::vector<io::Path> made;
  std::vector<std::vector<io::Path>> were_running;
  RestoredTotals totals;
  // The controller comes last, so an interrupted restore leaves a directory that no cluster starts on.
  const auto restore_all = [&]() -> Result<void> {
    for (const io::Path& root : roots) {
      if (!TRY(fs.exists(root))) TRY(create_directory_like(fs, backup, root));
    }
    for (const ClusterNode& node : cluster.nodes) {
      const bool is_controller = node.name == kControllerNode;
      const std::vector<io::Path> targets = node.directories_in(roots);
      const BackupManifest manifest = TRY(read_manifest(fs, io::join(backup, node.name)));
      TRY(require_directory_count(static_cast<std::size_t>(manifest.log_dirs), targets.size()));
      made.insert(made.end(), targets.begin(), targets.end());
      Restore restore(session, io::join(backup, node.name), manifest, targets, restore_file);
      TRY(restore.restore_everything(is_controller ? NodeRole::controller : NodeRole::member));
      if (is_controller) TRY(restore.skip_ahead());
      if (!is_controller && manifest.running.value_or(false)) were_running.push_back(targets);
      totals.files += restore.copied_files();
      totals.bytes += restore.copied_bytes();
    }
    const auto image = TRY(read_origin_metadata(fs, made.back()));
    std::map<TopicPartition, std::size_t> created;
    for (const std::vector<io::Path>& log_dirs : were_running) {
      if (!image) break;
      for (const TopicPartition& partition : TRY(create_late_replicas(fs, *image, log_dirs))) ++created[partition];
    }
    for (const auto& [partition, count] : created) {
      if (count < image->partition(partition)->replicas.size()) continue;
      print_restore_note(session, fmt::format("no broker had {} when it was copied, so the partition starts empty",
                                              partition.to_string()));
    }
    for (const io::Path& root : roots) TRY(fs.sync_directory(root));
    return mark_complete_copies(fs, made);
  };
  if (const Result<void> restored = restore_all(); !restored) {
    std::erase_if(made, [&](const io::Path& folder) { return mount_points.contains(folder); });
    for (const io::Path& folder : mount_points) std::ranges::move(own_paths_in(fs, folder), std::back_inserter(made));
    return undo(fs, made, restored.error());
  }
  return totals;
}

Result<int> restore_cluster(const cli::Options& options, cli::Session& session, const ClusterManifest& cluster,
                            const std::vector<io::Path>& roots) {
  const io::Path& backup = options.words()[0];
  if (options.words().size() > 2) {
    return Error{Errc::invalid, fmt::format("{} is the backup of a cluster. To restore topics, pass the folder of a "
                                            "broker, such as {}",
                                            backup, io::join(backup, cluster.nodes.front().name))};
  }
  const RestoredTotals totals = TRY(restore_nodes(session, backup, cluster, roots, nullptr));
  print_restored(options, session, totals.files, totals.bytes,
                 fmt::format(", for a cluster of {}", counted(std::ssize(cluster.nodes) - 1, "broker")));
  print_restore_note(session,
                     "at the next start the replicas of each partition compare their logs and keep the best "
                     "one. Leader epochs and producer ids have skipped ahead");
  return 0;
}

Result<int> restore_topics_into_member(const cli::Options& options, cli::Session& session,
                                       const BackupManifest& manifest, const Membership& member,
                                       const std::vector<io::Path>& log_dirs) {
  if (options.has("keep-all")) {
    return Error{Errc::invalid, "--keep-all cannot be used on a cluster member, whose controller has the settings"};
  }
  // The files go to the directories that the member's metadata names.
  Restore restore(session, options.words()[0], manifest,
                  std::vector<io::Path>(static_cast<std::size_t>(manifest.log_dirs)));
  const std::set<TopicPartition> partitions = TRY(partitions_to_restore(options, restore));
  const ReplicaCopies copies = TRY(restore.restore_replicas(partitions, member, log_dirs));
  for (const std::string& skipped : copies.skipped) print_restore_note(session, skipped);
  if (copies.restored.empty()) return Error{Errc::invalid, "no partition was restored"};
  print_restored(options, session, restore.copied_files(), restore.copied_bytes(),
                 fmt::format(", for a broker with node.id={}", member.node_id));
  print_restore_note(session, fmt::format("marked {} as short. At its next start the broker catches up with the other "
                                          "replicas, and it leads only if none of them has a better log",
                                          counted(std::ssize(copies.restored), "replica")));
  return 0;
}

Result<int> restore_backup(const cli::Options& options, cli::Session& session) {
  const std::vector<std::string>& words = options.words();
  if (words.size() < 2)
    return Error{Errc::invalid, "expected two arguments: the backup directory and the directory to restore into"};
  const bool is_whole = words.size() == 2;
  if (is_whole && options.has("keep-all")) {
    return Error{
        Errc::invalid,
        "--keep-all requires topic names, because a full restore does not change settings. Use '*' for all topics."};
  }
  const std::vector<io::Path> targets = named_paths(session.files, words[1]);
  if (const std::optional<ClusterManifest> cluster = TRY(read_cluster_manifest(session.files, words[0]))) {
    return restore_cluster(options, session, *cluster, targets);
  }
  const BackupManifest manifest = TRY(read_manifest(session.files, words[0]));
  if (const Membership owner = Membership::of(session.files, targets); !is_whole && owner.is_member()) {
    return restore_topics_into_member(options, session, manifest, owner, targets);
  }
  TRY(require_directory_count(static_cast<std::size_t>(manifest.log_dirs), targets.size()));
  Restore restore(session, words[0], manifest, targets);
  std::set<TopicPartition> partitions = TRY(partitions_to_restore(options, restore));
  for (const io::Path& target : targets) TRY(expect_nothing_at(session.files, target));
  if (!is_whole) {
    TRY(choose_local_partitions(session.files, restore.sources(), partitions));
    restore.warn_of_replicas(restore.membership_of_backup(), partitions);
  }

  const OwnRetention retention = options.has("keep-all") ? OwnRetention::drop : OwnRetention::carry_over;
  Result<void> restored =
      is_whole ? restore_node(session, restore, targets) : restore.restore_partitions(partitions, retention);
  if (restored) restored = mark_complete_copies(session.files, targets);
  if (!restored) return restore.remove_partial_copy(restored.error());

  const auto meta = storage::read_meta_properties(session.files, targets.front());
  print_restored(options, session, restore.copied_files(), restore.copied_bytes(),
                 meta && *meta ? fmt::format(", for a broker with node.id={}", (*meta)->node_id) : std::string());
  return 0;
}

int run_restore(const cli::Command& self, const cli::Words& words, cli::Session& session) {
  return cli::run_own(self, words, session, restore_backup);
}

}  // namespace

Result<void> restore_whole_backup(cli::Session& session, const io::Path& backup, const std::vector<io::Path>& targets,
                                  const RestoreFile& restore_file) {
  if (const std::optional<ClusterManifest> cluster = TRY(read_cluster_manifest(session.files, backup))) {
    TRY(restore_nodes(session, backup, *cluster, targets, restore_file));
    return {};
  }
  const BackupManifest manifest = TRY(read_manifest(session.files, backup));
  TRY(require_directory_count(static_cast<std::size_t>(manifest.log_dirs), targets.size()));
  Restore restore(session, backup, manifest, targets, restore_file);
  TRY(restore_node(session, restore, targets));
  return mark_complete_copies(session.files, targets);
}

extern const cli::Command restore_command{
    .name = "restore",
    .summary = "restore a whole backup or selected topics",
    .details =
        "Every file is checked against the manifest while it is copied, and keeps its permissions. Leader epochs and "
        "producer ids skip ahead, so that running clients notice the restore. The replicas of a cluster member are "
        "marked instead, so that they catch up before they lead. The backup of a whole 'cordwood --brokers N' "
        "directory brings back every node. A restored broker deletes no remote object of the original.\n"
        "If you name topics, they keep their ids. If the backup has a metadata log, they also keep their partition "
        "count and their own settings. The broker's defaults never delete their records: a topic without its own "
        "values gets retention.ms=-1, retention.bytes=-1 and cleanup.policy=delete.",
    .grammar = &kRestoreGrammar,
    .run = run_restore,
};

}  // namespace cordwood::offline
