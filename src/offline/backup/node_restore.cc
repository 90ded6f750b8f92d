#include "offline/backup/node_restore.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <map>
#include <mutex>
#include <span>
#include <string_view>
#include <utility>

#include "base/log.h"
#include "base/text/strings.h"
#include "broker/metadata/topic_name.h"
#include "datadir/broker_directories.h"
#include "datadir/data_directory.h"
#include "datadir/session_clock.h"
#include "datadir/unserved_partitions.h"
#include "datadir/volume_entries.h"
#include "offline/backup/orphaned_transactions.h"
#include "offline/backup/skip_ahead.h"
#include "offline/backup/stale_offsets.h"
#include "offline/backup/topic_takeover.h"
#include "offline/file_modes.h"
#include "offline/progress.h"
#include "offline/remote/tiered_copies.h"
#include "offline/replica/replica_faults.h"
#include "storage/checkpoint_file.h"
#include "storage/health/replica_health.h"

namespace cordwood::offline {
namespace {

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

}  // namespace

Restore::Restore(cli::Session& session, io::Path backup, const BackupManifest& manifest, std::vector<io::Path> targets,
                 RestoreFile restore_file)
    : session_(session),
      fs_(session.files),
      backup_(std::move(backup)),
      manifest_(manifest),
      files_(locate_files(manifest)),
      targets_(std::move(targets)),
      restore_file_(std::move(restore_file)) {}

Result<std::set<TopicPartition>> Restore::choose_partitions(const std::vector<std::string>& words) const {
  std::set<TopicPartition> partitions = all_partitions();
  const std::vector<TopicPartition> available(partitions.begin(), partitions.end());
  for (const std::string& word : words) name_strays(word);
  const std::vector<PartitionChoice> choices = TRY(parse_choices(words, available));
  std::erase_if(partitions, [&](const TopicPartition& partition) {
    return std::ranges::none_of(choices, [&](const PartitionChoice& choice) { return choice.matches(partition); });
  });
  return partitions;
}

std::set<TopicPartition> Restore::all_partitions() const {
  std::set<TopicPartition> partitions;
  for (const BackedUpFile& file : files_) {
    if (const auto partition = topic_partition_of(file)) partitions.insert(*partition);
  }
  return partitions;
}

std::vector<io::Path> Restore::sources() const {
  std::vector<io::Path> log_dirs;
  for (std::size_t i = 0; i < targets_.size(); ++i) log_dirs.push_back(source(i));
  return log_dirs;
}

Membership Restore::membership_of_backup() const {
  return Membership::of(fs_, sources());
}

Result<void> Restore::restore_everything(NodeRole role) {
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

Result<void> Restore::skip_ahead() {
  for (std::size_t i = 0; i < targets_.size(); ++i) {
    const io::Path metadata = io::join(targets_[i], kMetadataPartition);
    if (!TRY(fs_.exists(metadata))) continue;
    const NodeId node_id = config_for_directories(fs_, targets_, {}).node_id;
    TRY(skip_counters_ahead(session_, targets_[i], node_id, manifest_.created));
    return copy_file_modes(fs_, io::join(source(i), kMetadataPartition), metadata);
  }
  return {};
}

Result<ReplicaCopies> Restore::restore_replicas(const std::set<TopicPartition>& partitions, const Membership& member,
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

void Restore::warn_of_replicas(const Membership& membership, const std::set<TopicPartition>& partitions) {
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

Result<void> Restore::restore_partitions(const std::set<TopicPartition>& partitions, OwnRetention retention) {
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

Error Restore::remove_partial_copy(const Error& why) {
  std::vector<io::Path> created;
  for (const io::Path& target : targets_) std::ranges::move(own_paths_in(fs_, target), std::back_inserter(created));
  return undo(fs_, created, why);
}

io::Path Restore::source(std::size_t log_dir) const {
  return io::join(backup_, std::to_string(log_dir));
}

void Restore::warn(const std::string& text) {
  session_.err.print("cordwood restore: {}\n", text);
}

// A stray directory may hold the records that the user is looking for.
void Restore::name_strays(const std::string& word) const {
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
void Restore::warn_of_stale_offsets() {
  const auto warnings = describe_stale_offsets(fs_, targets_);
  if (!warnings) return warn(fmt::format("the committed offsets were not checked: {}", warnings.error().message()));
  for (const std::string& warning : *warnings) warn(warning);
}

void Restore::warn_of_open_transactions(const std::set<TopicPartition>& partitions) {
  for (const io::Path& target : targets_) {
    for (const TopicPartition& partition : partitions) {
      if (const Result<bool> is_here = fs_.exists(io::join(target, partition.to_string())); !is_here || !*is_here)
        continue;
      for (const std::string& warning : describe_orphaned_transactions(session_, target, partition)) warn(warning);
    }
  }
}

Result<void> Restore::create_targets() {
  for (std::size_t i = 0; i < targets_.size(); ++i) {
    TRY(create_directory_like(fs_, source(i), targets_[i]));
    TRY(mark_incomplete_copy(fs_, targets_[i]));
  }
  return {};
}

Result<void> Restore::mark_targets() {
  for (std::size_t i = 0; i < targets_.size(); ++i) {
    if (targets_.size() > 1 && is_separate_metadata_dir(fs_, source(i))) continue;
    TRY(storage::mark_as_restored(fs_, targets_[i]));
  }
  return {};
}

// With its epoch, the controller would count on the broker to have every committed record (KIP-966).
Result<void> Restore::copy_clean_shutdowns_without_epoch() {
  for (const BackedUpFile& file : files_) {
    if (file.path == storage::kCleanShutdown) TRY(storage::write_clean_shutdown(fs_, targets_[file.log_dir], {}));
  }
  for (std::size_t i = 0; i < targets_.size(); ++i) TRY(copy_file_modes(fs_, source(i), targets_[i]));
  return {};
}

// A running broker's checkpoints may have been copied later than its logs, and would show a loss that never happened.
// Those of a stopped broker are evidence, so they stay.
Result<void> Restore::lower_checkpoints() {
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
Result<void> Restore::copy_and_check(const BackupFile& entry, const io::Path& to) {
  const io::Path from = io::join(backup_, entry.name);
  const CopiedFile copied = TRY(restore_file_ && !to.empty() ? restore_file_(from, to, entry.size)
                                                             : copy_file(fs_, from, to, entry.size, CopyUse::broker));
  if (copied.size == entry.size && copied.crc == entry.crc) return {};
  return Error{Errc::corrupt, fmt::format("{} does not match the size and checksum in the manifest", entry.name)};
}

Result<void> Restore::copy_files(const std::function<bool(const BackedUpFile&)>& is_wanted) {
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

std::optional<storage::MetaProperties> Restore::read_identity(const io::Path& log_dir) {
  if (auto meta = storage::read_meta_properties(fs_, log_dir)) return *meta;
  if (auto old = read_zookeeper_meta_properties(fs_, log_dir)) return *old;
  return std::nullopt;
}

// A start needs a current meta.properties in every directory. The backup's may be from ZooKeeper mode, corrupt or
// lost.
Result<NodeId> Restore::complete_meta_properties() {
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
Result<std::shared_ptr<const broker::metadata::Image>> Restore::read_metadata(std::size_t log_dir) {
  for (const BackedUpFile& file : files_) {
    if (file.log_dir == log_dir && file.directory == kMetadataPartition) TRY(copy_and_check(*file.entry, {}));
  }
  return read_origin_metadata(fs_, source(log_dir));
}

std::optional<Restore::Origin> Restore::find_origin() {
  for (std::size_t i = 0; i < targets_.size(); ++i) {
    const auto image = read_metadata(i);
    if (image && *image) return Origin{*image, i};
    if (!image) warn(fmt::format("ignoring the metadata log in {}: {}", source(i), image.error().message()));
  }
  return std::nullopt;
}

Result<void> Restore::restore_with_metadata(const std::set<TopicPartition>& partitions,
                                            const std::set<std::string>& topics, const Origin& origin, NodeId node_id,
                                            OwnRetention retention) {
  SessionClock clock(session_.clock);
  MemoryLogger quiet;
  const storage::LogEnvironment environment{.fs = &fs_, .clock = &clock, .random = &session_.random, .logger = &quiet};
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

Result<void> Restore::copy_partitions(const std::set<TopicPartition>& partitions,
                                      const broker::metadata::Image* origin) {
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
Result<void> Restore::restore_checkpoints() {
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

}  // namespace cordwood::offline
