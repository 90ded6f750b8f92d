// cordwood repair: damaged log directories or partition directories mended, in place with the originals in a
// quarantine, or as a copy.
//
// Exit code 0: nothing is damaged, or all is mended and nothing lost. 1: mended, and something could not be read. 2:
// something could not be mended or looked at. With --dry-run the code that it would have.
#include <fmt/ranges.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <set>
#include <utility>

#include "base/parallel.h"
#include "command/command.h"
#include "command/help.h"
#include "command/remote_options.h"
#include "datadir/broker_directories.h"
#include "datadir/data_directory.h"
#include "datadir/named_paths.h"
#include "datadir/rendering.h"
#include "datadir/session_clock.h"
#include "datadir/token_file_name.h"
#include "datadir/unserved_partitions.h"
#include "datadir/volume_entries.h"
#include "offline/check/checkpoint_salvage.h"
#include "offline/check/repair_report.h"
#include "offline/file_copy.h"
#include "offline/file_modes.h"
#include "offline/preflight_gate.h"
#include "offline/progress.h"
#include "offline/remote/cluster_tiers.h"
#include "offline/remote/remote_repair.h"
#include "offline/remote/tiered_copies.h"
#include "offline/replica/membership.h"
#include "offline/replica/replica_faults.h"
#include "storage/check/partition_repair.h"
#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"
#include "storage/manifest/log_manifest.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {
namespace {

using cli::Options;
using cli::Session;

constexpr cli::OptionSpec kRepairOptions[] = {
    {.name = "accept-loss",
     .help = "on a cluster member, give up corrupt and missing records because no other replica has them"},
    {.name = "config",
     .argument = "FILE",
     .help = "the broker's server.properties, for its default topic settings and its remote storage",
     .letter = 'c'},
    {.name = "deep",
     .help = "also parse every record, and drop batches that have a valid checksum but invalid records"},
    {.name = "dry-run", .help = "show what would change without changing anything", .letter = 'n'},
    {.name = "help", .help = "show this help", .letter = 'h'},
    {.name = "json", .help = "print one JSON object per line"},
    {.name = "output",
     .argument = "DIR",
     .help = "repair a copy in this directory, which must be empty or not exist",
     .letter = 'o'},
    {.name = "quarantine",
     .argument = "DIR",
     .help = "directory for the original files (default: the log directory's path plus .quarantine)"},
    cli::kRemoteStorageOption,
};
constexpr cli::Positional kRepairPlaces[] = {
    {.name = "DIR", .help = "log directory or partition directory", .repeatable = true}};
constexpr cli::Grammar kRepairGrammar{.options = kRepairOptions, .positionals = kRepairPlaces};

constexpr const char* kCheckpoints[] = {storage::kRecoveryPointCheckpoint, storage::kLogStartCheckpoint,
                                        storage::kReplicationCheckpoint, storage::kCleanerCheckpoint};
constexpr std::string_view kReport = "repair.jsonl";

// A log directory with the partitions of it that are looked at.
struct Place {
  io::Path log_dir;
  bool is_whole = false;  // the directory itself was named
  std::vector<io::Path> partitions;
  Membership membership = {};
  io::Path original = log_dir;  // differs once `log_dir` is a copy
};

// Returns the value for CheckContext::gapless_from. Only the metadata log can show that a topic is not compacted.
std::optional<Offset> gapless_from(const DataDirectory& data, const TopicPartition& partition) {
  if (data.image->partition(partition) == nullptr || data.config_of(partition.topic).cleanup_compact)
    return std::nullopt;
  const auto on_disk = std::ranges::find_if(data.partitions, [&](const PartitionOnDisk& candidate) {
    return candidate.partition == partition && candidate.kind == storage::PartitionDirectoryName::Kind::current;
  });
  if (on_disk == data.partitions.end()) return std::nullopt;
  return on_disk->cleaned_to.value_or(Offset{0});
}

class Repair {
 public:
  Repair(const Options& options, Session& session) : options_(options), session_(session), fs_(session.files) {}

  Result<int> run() {
    const auto config = options_.value("config");
    const auto output_word = options_.value("output");
    const auto quarantine_word = options_.value("quarantine");
    if (!config) return Error{Errc::invalid, config.error().message};
    if (!output_word) return Error{Errc::invalid, output_word.error().message};
    if (!quarantine_word) return Error{Errc::invalid, quarantine_word.error().message};
    const std::optional<std::string> output = *output_word;
    quarantine_ = *quarantine_word;
    if (output && quarantine_)
      return Error{Errc::invalid,
                   "--output and --quarantine cannot be combined, because "
                   "--output does not change the originals"};
    config_ = *config;
    for (const std::string& word : options_.words()) {
      for (const io::Path& path : named_paths(fs_, word)) TRY(add_place(path));
    }
    if (places_.empty()) return Error{Errc::invalid, "no directory was given"};
    std::vector<io::Path> log_dirs;
    for (const Place& place : places_) log_dirs.push_back(place.log_dir);
    if (!output) TRY(require_safe_change(session_, "repair", log_dirs, config_));
    broker::Config settings;
    // mend() reports a file that cannot be used.
    if (auto read = config_ ? read_log_settings(fs_, *config_) : Result<broker::Config>(settings))
      settings = *std::move(read);
    const std::map<io::Path, Membership> memberships = memberships_of(fs_, log_dirs, settings);
    for (Place& place : places_) place.membership = memberships.at(place.log_dir);
    tiers_ = TRY(open_cluster_tiers(options_, session_, "repair", log_dirs));
    makes_copy_ = output.has_value();
    if (output && !is_dry_) {
      TRY(repair_copy(*output));
    } else {
      for (const Place& place : places_) TRY(mend(place));
    }
    report_.print_summary(totals_);
    if (report_.has_failed()) return 2;
    return totals_.has_lost ? 1 : 0;
  }

 private:
  Result<void> add_place(const io::Path& path) {
    if (!TRY(fs_.status(path)).is_directory) return Error{Errc::invalid, fmt::format("{} is not a directory", path)};
    const auto entries = TRY(fs_.list(path));
    const bool is_partition = std::ranges::any_of(entries, [](const io::DirectoryEntry& entry) {
      return entry.kind == io::DirectoryEntry::Kind::file &&
             storage::parse_segment_file_name(entry.name).offset.has_value();
    });
    if (is_partition) {
      const io::Path log_dir(io::parent_of(path));
      if (!storage::parse_partition_directory(io::file_name(path)))
        return Error{Errc::invalid,
                     fmt::format("{} is not a partition directory: its name must have the form TOPIC-PARTITION", path)};
      const auto at = std::ranges::find_if(
          places_, [&](const Place& place) { return place.log_dir == log_dir && !place.is_whole; });
      if (at != places_.end()) {
        at->partitions.push_back(path);
      } else {
        TRY(expect_complete_copy(fs_, log_dir));
        places_.push_back({log_dir, false, {path}});
      }
      return {};
    }
    TRY(expect_complete_copy(fs_, path));
    Place place{path, true, {}};
    for (const io::DirectoryEntry& entry : entries) {
      const auto name = storage::parse_partition_directory(entry.name);
      const bool is_directory = entry.kind == io::DirectoryEntry::Kind::directory ||
                                entry.kind == io::DirectoryEntry::Kind::symlink_to_directory;
      if (!is_directory || !name) continue;
      if (name->kind == storage::PartitionDirectoryName::Kind::current) {
        place.partitions.push_back(io::join(path, entry.name));
      } else {
        session_.err.print("cordwood repair: skipped {}, which is {}. To repair it, pass its path\n",
                           io::join(path, entry.name), describe_unserved(name->kind));
      }
    }
    // The folders of a cluster's brokers are named like the partitions of a topic "broker".
    const std::string advice = local_cluster_advice(fs_, path);
    if ((place.partitions.empty() || !advice.empty()) && !TRY(fs_.exists(io::join(path, storage::kMetaProperties)))) {
      return Error{Errc::not_found,
                   fmt::format("{} is not a log directory: it contains neither meta.properties nor a partition{}", path,
                               advice)};
    }
    places_.push_back(std::move(place));
    return {};
  }

  // --- the copy ---

  Result<void> repair_copy(const io::Path& to) {
    if (places_.size() != 1)
      return Error{Errc::invalid,
                   "--output requires a single log directory, or partitions of "
                   "a single log directory"};
    TRY(expect_nothing_at(fs_, to));
    Place& place = places_.front();
    const std::vector<io::Path> roots = place.is_whole ? std::vector{place.log_dir} : place.partitions;
    for (const io::Path& root : roots) TRY(expect_outside(fs_, to, root));
    if (!TRY(fs_.exists(to))) TRY(create_directory_like(fs_, place.log_dir, to));
    // A start would truncate the copy at its corruption, so it stays marked until it is repaired.
    Result<void> done = mark_incomplete_copy(fs_, to);
    if (done) done = copy_to(place, roots, to);
    if (done) done = mend(place);
    if (done && place.is_whole) done = mark_copy_as_sharing(session_, "repair", {&to, 1});
    if (done) done = mark_complete_copy(fs_, to);
    if (!done) return undo(fs_, own_paths_in(fs_, to), done.error());
    return {};
  }

  // Afterwards `place` describes the copy.
  Result<void> copy_to(Place& place, const std::vector<io::Path>& roots, const io::Path& to) {
    const Inside inside = place.is_whole ? Inside::log_dir : Inside::partition;
    ByteCount total;
    for (const io::Path& root : roots) total += TRY(size_below(root, inside));
    Progress progress(session_, "copy", total);
    for (const io::Path& root : roots)
      TRY(copy_tree(root, place.is_whole ? to : io::join(to, io::file_name(root)), inside, progress));
    for (io::Path& partition : place.partitions) partition = io::join(to, io::file_name(partition));
    place.log_dir = to;
    return {};
  }

  Result<ByteCount> size_below(const io::Path& directory, Inside inside, std::string_view suffix = {}) {
    ByteCount size;
    for (const io::DirectoryEntry& entry : TRY(list_own_entries(fs_, directory))) {
      const io::Path path = io::join(directory, entry.name);
      if (entry.kind == io::DirectoryEntry::Kind::file) {
        const io::FileStatus status = TRY(fs_.status(path));
        if (entry.name.ends_with(suffix)) size += status.size;
      } else if (may_enter(entry, inside)) {
        // The size only scales the progress bar, and the copy reports a folder that cannot be read.
        if (const Result<ByteCount> below = size_below(path, Inside::partition, suffix)) size += *below;
      }
    }
    return size;
  }

  Result<void> copy_tree(const io::Path& from, const io::Path& to, Inside inside, Progress& progress) {
    if (!TRY(fs_.exists(to))) TRY(create_directory_like(fs_, from, to));
    std::vector<io::DirectoryEntry> entries = TRY(list_own_entries(fs_, from));
    // Kafka ignores the mark of an incomplete copy, but it does not start without this file.
    std::ranges::stable_sort(entries, {}, [](const auto& entry) { return entry.name == storage::kMetaProperties; });
    for (const io::DirectoryEntry& entry : entries) {
      if (session_.interrupted) return Error{Errc::closed, "interrupted"};
      TRY(expect_reachable(from, entry));
      if (inside == Inside::log_dir && skips_in_copy(session_, "repair", from, entry)) continue;
      if (inside == Inside::log_dir && entry.name == kInspectorTokenFile) continue;
      const io::Path source = io::join(from, entry.name);
      const io::Path target = io::join(to, entry.name);
      if (may_enter(entry, inside)) {
        TRY(copy_tree(source, target, Inside::partition, progress));
      } else if (entry.kind == io::DirectoryEntry::Kind::file && entry.name != storage::kLockFile) {
        const io::FileStatus status = TRY(fs_.status(source));
        const CopiedFile copied = TRY(copy_file(fs_, source, target, ByteCount{INT64_MAX}));
        TRY(fs_.set_modified(target, status.modified));
        progress.advance(copied.size);
      }
    }
    return fs_.sync_directory(to);
  }

  // --- a log directory ---

  Result<void> mend(const Place& place) {
    const bool is_log_dir = place.is_whole || TRY(fs_.exists(io::join(place.log_dir, storage::kMetaProperties)));
    std::unique_ptr<io::FileLock> lock;
    const bool has_lock_file = TRY(fs_.exists(io::join(place.log_dir, storage::kLockFile)));
    if (is_log_dir && !is_dry_ && !makes_copy_) {
      auto taken = fs_.lock(io::join(place.log_dir, storage::kLockFile));
      if (!taken && taken.error().code == Errc::locked)
        return Error{Errc::locked,
                     fmt::format("a broker is using {}. Stop it, or repair a copy with --output", place.log_dir)};
      lock = TRY(std::move(taken));
    } else if (has_lock_file && !makes_copy_) {
      const Result<bool> locked = fs_.is_locked(io::join(place.log_dir, storage::kLockFile));
      if (locked && *locked)
        session_.err.print(
            "cordwood repair: {} is in use, so data that is still being written "
            "may look corrupt\n",
            place.log_dir);
    }
    quarantine_root_.reset();
    std::map<std::string, CheckpointState> checkpoints;
    DataDirectory data;
    data.image = std::make_shared<const broker::metadata::Image>();
    if (is_log_dir) {
      if (auto read = open_data_directory(fs_, place.log_dir, config_)) {
        data = *std::move(read);
      } else {
        session_.err.print("cordwood repair: using default topic settings, because the real ones cannot be read: {}\n",
                           read.error().message());
      }
      TRY(look_at_meta_properties(place.log_dir));
      for (const char* name : kCheckpoints) checkpoints[name] = TRY(salvage_checkpoint(fs_, io::join(place.log_dir, name)));
      storage::correct_log_starts(fs_, place.log_dir, checkpoints[storage::kLogStartCheckpoint].offsets);
    }
    // The metadata log may be in another directory of the member.
    if (place.membership.is_member() && place.membership.image) data.image = place.membership.image;
    replica_checkpoints_ = Checkpoints::read(fs_, place.log_dir);
    const bool had_lost = std::exchange(totals_.has_lost, false);
    ByteCount total;
    for (const io::Path& partition : place.partitions)
      total += TRY(size_below(partition, Inside::partition, storage::kLogSuffix));
    Progress progress(session_, "check", total);
    for (const io::Path& partition : place.partitions) {
      if (session_.interrupted) return Error{Errc::closed, "interrupted: the remaining partitions were not checked"};
      const Result<void> mended = is_stray_or_deleted(io::file_name(partition))
                                      ? repair_unserved(place, partition, progress)
                                      : mend_partition(place, partition, data, checkpoints, progress);
      if (mended) continue;
      // A copy has no quarantine directory, so a repair that stopped halfway may have left it without some records.
      const Errc code = mended.error().code;
      if (makes_copy_ && !is_dry_ && (code == Errc::no_space || code == Errc::io || code == Errc::closed)) {
        return mended.error();
      }
      report_.fail(partition, mended.error());
    }
    progress.clear();
    for (auto& [name, state] : checkpoints) TRY(mend_checkpoint(place, name, state));
    if (totals_.has_lost && is_log_dir && place.membership.is_member()) TRY(note_loss_in_cluster(place));
    totals_.has_lost = totals_.has_lost || had_lost;
    if (quarantine_root_) {
      const auto report = TRY(fs_.open(io::join(*quarantine_root_, kReport), io::OpenMode::truncate));
      TRY(report->write_at(FilePosition{0}, as_bytes(report_.json_lines())));
      TRY(report->sync());
      TRY(fs_.sync_directory(*quarantine_root_));
    }
    return {};
  }

  Result<void> note_loss_in_cluster(const Place& place) {
    // Without its epoch, the controller stops counting on this broker to have every committed record (KIP-966).
    if (is_dry_ || !TRY(storage::read_clean_shutdown(fs_, place.log_dir))) return {};
    return storage::write_clean_shutdown(fs_, place.log_dir, {});
  }

  // Whose log this is nobody else can tell: it is left to kafka-storage.
  Result<void> look_at_meta_properties(const io::Path& log_dir) {
    const auto meta = storage::read_meta_properties(fs_, log_dir);
    if (meta || meta.error().code == Errc::unsupported) return {};
    if (meta.error().code != Errc::corrupt) return meta.error();
    report_.fail(log_dir, Error{Errc::corrupt, fmt::format("{}: the broker will not start, and repair cannot recover the ids "
                                                   "in this file. Recreate it with `cordwood storage format`, using "
                                                   "the broker's cluster id and node id",
                                                   meta.error().what)});
    return {};
  }

  // What a damaged checkpoint says of partitions that are there, where it can be; and of mended ones no more than they
  // hold.
  Result<void> mend_checkpoint(const Place& place, const std::string& name, CheckpointState& state) {
    if (!state.mistake.empty()) {
      TRY(mark_replicas_below(place, name, state));
      std::erase_if(state.offsets, [&](const auto& entry) {
        const auto end = log_ends_.find(entry.first);
        // Of partitions that were not named nothing is known that speaks against their lines.
        // On a member, the line of a missing partition is the evidence that its log is lost.
        return end == log_ends_.end() ? place.is_whole && !place.membership.is_member() : entry.second > end->second;
      });
      const std::string why = state.mistake;
      report_.add(place.log_dir,
           fmt::format("{}: {}: rewritten with {} that could be read", name, why,
                       counted(static_cast<std::int64_t>(state.offsets.size()), "entry", "entries")),
           [&](JsonLine& line) {
             line.text("action", "write")
                 .text("file", name)
                 .text("why", why)
                 .number("entries", static_cast<std::int64_t>(state.offsets.size()));
           });
      ++totals_.repaired_checkpoints;
      state.is_changed = true;
    }
    if (!state.is_changed || is_dry_) return {};
    const io::Path path = io::join(place.log_dir, name);
    const std::optional<io::Path> kept = TRY(quarantine(place, ""));
    if (kept) TRY(copy_file(fs_, path, io::join(*kept, name), ByteCount{INT64_MAX}));
    return storage::write_offset_checkpoint(fs_, path, state.offsets);
  }

  // The line of a corrupt checkpoint is no proof, but it must not vanish without a trace either.
  Result<void> mark_replicas_below(const Place& place, const std::string& name, const CheckpointState& state) {
    if (is_dry_ || (name != storage::kRecoveryPointCheckpoint && name != storage::kReplicationCheckpoint)) return {};
    for (const io::Path& directory : place.partitions) {
      const TopicPartition partition = storage::parse_partition_directory(io::file_name(directory))->partition;
      const auto line = state.offsets.find(partition);
      const auto end = log_ends_.find(partition);
      if (line == state.offsets.end() || end == log_ends_.end() || line->second <= end->second) continue;
      if (!place.membership.has_other_replicas(partition)) continue;
      TRY(storage::add_replica_faults(
          fs_, directory,
          {.is_short = true, .cause = fmt::format("the corrupt {} had offset {}", name, line->second)}));
    }
    return {};
  }

  // --- a replica ---

  // Returns whether the partition is left to the broker. Only the files that can be rebuilt from intact records are
  // not.
  Result<bool> leave_to_broker(const storage::PartitionRepair& plan, const storage::ReplicaHealth& faults,
                               storage::ReplicaHealth health) {
    health.add(faults);
    if (health.is_intact() && !plan.salvage.changes_logs() && !plan.loses_something()) return false;
    report_.add_findings(plan);
    ++totals_.left_to_broker;
    if (health.is_intact()) {
      report_.add(plan.directory, "no committed record is known to be missing; the broker recovers the log at its next start",
           [](JsonLine& line) { line.text("action", "skip"); });
      return true;
    }
    if (!is_dry_ && !faults.is_intact()) TRY(storage::add_replica_faults(fs_, plan.directory, faults));
    report_.add(plan.directory,
         fmt::format("{} in {}: {}. No record is changed. At its next start the broker will copy the missing records "
                     "from the other replicas",
                     is_dry_ ? "would be recorded" : "recorded", storage::kReplicaHealthFile, describe_health(health)),
         [&](JsonLine& line) {
           line.text("action", "mark")
               .raw("suspect_offsets", fmt::format("[{}]", fmt::join(health.suspect_offsets, ",")));
           line.boolean("short", health.is_short).number("committed_end", health.committed_end.value);
         });
    totals_.has_marked = true;
    return true;
  }

  // The broker must not take the gaps of an only replica for new faults. Any other asks the other replicas for them.
  Result<void> record_accepted_loss(const Place& place, const storage::PartitionRepair& plan, storage::ReplicaHealth health) {
    const Offset log_end = log_ends_.at(plan.partition);
    const auto add_json = [&](JsonLine& line) { line.text("action", "accept").number("sparse_below", log_end.value); };
    if (place.membership.has_other_replicas(plan.partition)) {
      report_.add(plan.directory, "the loss is accepted. The broker still copies any of these records that another replica has", add_json);
      health = with_accepted_loss(std::move(health), plan.salvage);
      if (!health.suspect_offsets.empty() && *health.suspect_offsets.begin() < plan.check.log_start) {
        health.add({.given_up = {{*health.suspect_offsets.begin(), plan.check.log_start}}});
      }
    } else {
      report_.add(plan.directory, fmt::format("{}: gaps below offset {} are accepted", storage::kReplicaHealthFile, log_end), add_json);
      health = {.sparse_below = log_end};
    }
    return is_dry_ ? Result<void>() : storage::write_replica_health(fs_, plan.directory, health);
  }

  // --- a partition ---

  Result<void> mend_partition(const Place& place, const io::Path& directory, const DataDirectory& data,
                              std::map<std::string, CheckpointState>& checkpoints, Progress& progress) {
    const TopicPartition partition = storage::parse_partition_directory(io::file_name(directory))->partition;
    storage::CheckContext context;
    context.depth = options_.has("deep") ? storage::CheckDepth::records : storage::CheckDepth::batches;
    if (const auto starts = checkpoints.find(storage::kLogStartCheckpoint); starts != checkpoints.end()) {
      const auto start = starts->second.offsets.find(partition);
      if (start != starts->second.offsets.end()) context.log_start = start->second;
    }
    const auto clean_shutdown = storage::read_clean_shutdown(fs_, place.log_dir);
    context.last_stop_is_known = clean_shutdown && clean_shutdown->has_value();
    if (!context.last_stop_is_known) context.unflushed_from = Offset{0};
    // Both offsets were reached once. The lines of a corrupt checkpoint prove nothing.
    for (const char* name : {storage::kRecoveryPointCheckpoint, storage::kReplicationCheckpoint}) {
      const auto checkpoint = checkpoints.find(name);
      if (checkpoint == checkpoints.end() || !checkpoint->second.mistake.empty()) continue;
      const auto reached = checkpoint->second.offsets.find(partition);
      if (reached == checkpoint->second.offsets.end()) continue;
      context.recovery_point = std::max(context.recovery_point, reached->second);
      if (checkpoint->first == storage::kRecoveryPointCheckpoint && context.unflushed_from) context.unflushed_from = reached->second;
    }
    context.gapless_from = gapless_from(data, partition);
    storage::ReplicaHealth health;
    if (place.membership.is_member()) health = TRY(storage::read_replica_health(fs_, directory));
    if (context.gapless_from) context.gapless_from = std::max(*context.gapless_from, health.sparse_below);
    const io::Path original = io::join(place.original, io::file_name(directory));
    const OfflineTier* tier = tier_of(tiers_, original);
    context.is_tiered = tier != nullptr;
    storage::PartitionRepair plan = TRY(plan_with_progress(directory, partition, context, progress));
    ++totals_.checked_partitions;
    if (tier != nullptr && plan.is_needed()) {
      progress.clear();
      const auto originals = [&] { return quarantine(place, std::string(io::file_name(directory))); };
      const RemoteRepairJob job{session_, report_, *tier, *tier->log_in(original), context, is_dry_, originals};
      if (TRY(repair_from_remote(job, plan)) && !plan.is_needed()) ++totals_.repaired_partitions;
    }
    log_ends_[partition] = plan.is_needed() ? plan.salvage.log_end : plan.check.log_end;
    if (place.membership.has_other_replicas(partition)) {
      const storage::ReplicaHealth faults =
          find_replica_faults(fs_, directory, partition, plan.check, replica_checkpoints_, health,
                              place.membership.leader_epoch(partition));
      if (faults.is_intact() && health.is_intact() && plan.is_needed() && TRY(was_only_killed(place, plan))) return {};
      progress.clear();
      const std::optional<LeaderEpoch> epoch = place.membership.leader_epoch(partition);
      const bool accepts_loss =
          options_.has("accept-loss") && find_doubtful_epochs(fs_, directory, plan.check, health, epoch).is_intact() &&
          !TRY(keeps_doubtful_epoch(fs_, directory, plan.salvage, replica_checkpoints_, health, epoch));
      if (!accepts_loss && TRY(leave_to_broker(plan, faults, health))) {
        log_ends_[partition] = plan.check.log_end;
        return {};
      }
      // If the repair is interrupted, the broker must still know that the log is incomplete.
      health.add(faults);
      if (!is_dry_ && !health.is_intact()) {
        TRY(storage::add_replica_faults(fs_, directory, with_accepted_loss(health, plan.salvage)));
      }
    }
    if (!plan.is_needed() || TRY(was_only_killed(place, plan))) {
      if (health.is_intact() || !options_.has("accept-loss")) return {};
      totals_.has_lost = totals_.has_lost || !health.suspect_offsets.empty() || health.committed_end > plan.check.log_end;
      ++totals_.repaired_partitions;
      return record_accepted_loss(place, plan, health);
    }
    progress.clear();
    report_.add_findings(plan);
    if (partition.topic == kClusterMetadata && place.membership.is_member()) {
      return Error{Errc::unsupported,
                   "the metadata log cannot be repaired. It is only a copy, which the broker fetches "
                   "from its controller again"};
    }
    if (partition.topic == kClusterMetadata) {
      return Error{Errc::unsupported,
                   "the metadata log cannot be repaired, because no broker can replay it with a gap. Restore it from "
                   "a backup, or move it away. The broker then adopts all partitions, but topic settings, ACLs and "
                   "users are lost"};
    }
    report_.add_plan(plan);
    totals_.has_lost = totals_.has_lost || plan.loses_something();
    if (!is_dry_) {
      const Result<void> mended = carry_out_plan(place, plan, data, checkpoints);
      if (!mended && makes_copy_) return mended.error();
      if (!mended)
        return Error{mended.error().code,
                     mended.error().message() +
                         "; the partition was not repaired. Its data is still in place or in the quarantine directory"};
    }
    ++totals_.repaired_partitions;
    if (place.membership.is_member() && (plan.loses_something() || !health.is_intact()))
      TRY(record_accepted_loss(place, plan, health));
    // None of them may tell of offsets that the log has not any more.
    for (const char* name :
         {storage::kRecoveryPointCheckpoint, storage::kReplicationCheckpoint, storage::kCleanerCheckpoint}) {
      const auto checkpoint = checkpoints.find(name);
      if (checkpoint != checkpoints.end()) lower(checkpoint->second, name, plan);
    }
    return {};
  }

  // The checkpoints, topic id and other replicas are those of the served partition that has the same name.
  Result<void> repair_unserved(const Place& place, const io::Path& directory, Progress& progress) {
    DataDirectory no_metadata;
    no_metadata.image = std::make_shared<const broker::metadata::Image>();
    std::map<std::string, CheckpointState> no_checkpoints;
    std::map<TopicPartition, Offset> served_ends = std::exchange(log_ends_, {});
    Result<void> repaired =
        mend_partition({place.log_dir, false, {directory}}, directory, no_metadata, no_checkpoints, progress);
    log_ends_ = std::move(served_ends);
    return repaired;
  }

  // A plan wants a log that is closed cleanly. What a killed broker has not finished is for the next start, and no
  // damage.
  Result<bool> was_only_killed(const Place& place, const storage::PartitionRepair& plan) {
    const auto is_of_batches = [](const storage::CheckFinding& finding) {
      return finding.file.ends_with(storage::kLogSuffix);
    };
    if (!place.is_whole || plan.ends_early || std::ranges::any_of(plan.check.findings, is_of_batches)) return false;
    storage::CheckContext next_start = storage::context_at_next_start(fs_, place.log_dir, plan.partition);
    if (next_start.last_stop == storage::StopKind::clean) return false;
    next_start.interrupted = &session_.interrupted;
    return !TRY(storage::check_partition(fs_, plan.directory, next_start)).is_damaged();
  }

  // The check of a large partition takes minutes.
  Result<storage::PartitionRepair> plan_with_progress(const io::Path& directory, const TopicPartition& partition,
                                             storage::CheckContext context, Progress& progress) {
    std::atomic<std::int64_t> bytes_done = 0;
    context.bytes_done = &bytes_done;
    context.interrupted = &session_.interrupted;
    std::optional<Result<storage::PartitionRepair>> plan;
    const auto show_progress = [&] { progress.advance(ByteCount{bytes_done.exchange(0)}); };
    OrderedJobs jobs;
    jobs.run = [&](std::size_t) { plan.emplace(storage::plan_repair(fs_, directory, partition, context)); };
    jobs.while_waiting = show_progress;
    parallel_for_in_order(1, 1, jobs);
    show_progress();
    return *std::move(plan);
  }

  void lower(CheckpointState& state, const char* name, const storage::PartitionRepair& plan) {
    const auto at = state.offsets.find(plan.partition);
    if (at == state.offsets.end() || at->second <= plan.salvage.log_end) return;
    at->second = plan.salvage.log_end;
    state.is_changed = true;
    report_.add(plan.directory, fmt::format("{}: lowered to the log end offset {}", name, plan.salvage.log_end),
         [&](JsonLine& line) {
           line.text("action", "write").text("file", name).number("offset", plan.salvage.log_end.value);
         });
  }

  Result<void> carry_out_plan(const Place& place, const storage::PartitionRepair& plan, const DataDirectory& data,
                              const std::map<std::string, CheckpointState>& checkpoints) {
    const io::Path& directory = plan.directory;
    MemoryLogger logger;
    storage::RepairSettings settings;
    SessionClock clock(session_.clock);
    settings.environment = {.fs = &fs_, .clock = &clock, .random = &session_.random, .logger = &logger};
    settings.config = data.config_of(plan.partition.topic);
    // The metadata may be in another directory.
    const io::Path original = io::join(place.original, io::file_name(directory));
    if (const OfflineTier* tier = tier_of(tiers_, original)) {
      settings.config.remote_storage_enable = true;
      settings.earlier_epochs = tier->log_in(original)->epochs;
    }
    if (const auto starts = checkpoints.find(storage::kLogStartCheckpoint); starts != checkpoints.end()) {
      const auto start = starts->second.offsets.find(plan.partition);
      if (start != starts->second.offsets.end() && start->second <= plan.salvage.log_end)
        settings.log_start = start->second;
    }
    const auto topic = data.image->topic(plan.partition.topic);
    if (topic != nullptr) settings.topic_id = topic->id;
    if (const std::optional<io::Path> kept = TRY(quarantine(place, std::string(io::file_name(directory))))) {
      settings.quarantine = [&, kept](std::string_view subfolder, const std::vector<std::string>& names) {
        return copy_originals(directory, subfolder.empty() ? *kept : io::join(*kept, subfolder), names);
      };
    }
    const storage::Repaired repaired = TRY(storage::carry_out(plan, settings));
    log_ends_[plan.partition] = repaired.log_end;
    for (const storage::CheckFinding& finding : repaired.check.findings) {
      if (finding.weight != storage::CheckFinding::Weight::damage) continue;
      report_.fail(directory, Error{Errc::corrupt, fmt::format("still corrupt: {}", storage::describe(finding))});
    }
    report_.add_result(directory, repaired);
    return {};
  }

  // --- quarantine ---

  Result<void> copy_originals(const io::Path& from, const io::Path& to, const std::vector<std::string>& names) {
    TRY(create_directory_like(fs_, from, to));
    for (const std::string& name : names) {
      TRY(copy_file(fs_, io::join(from, name), io::join(to, name), kWholeFile));
      const io::FileStatus status = TRY(fs_.status(io::join(from, name)));
      TRY(fs_.set_modified(io::join(to, name), status.modified));
    }
    TRY(fs_.sync_directory(to));
    return fs_.sync_directory(io::Path(io::parent_of(to)));
  }

  // A directory for originals, absent when a copy is mended. Not in the log directory: Kafka refuses to start over a
  // directory whose name is no partition's.
  Result<std::optional<io::Path>> quarantine(const Place& place, const std::string& below) {
    if (makes_copy_) return std::optional<io::Path>();
    if (!quarantine_root_) {
      io::Path log_dir = place.log_dir;
      if (io::file_name(log_dir) == "." || io::file_name(log_dir) == "..") log_dir = TRY(fs_.canonical(log_dir));
      const io::Path all = quarantine_ ? io::Path(*quarantine_) : log_dir + ".quarantine";
      for (int number = 1; !quarantine_root_; ++number) {
        io::Path candidate = io::join(all, fmt::format("{:06}", number));
        if (!TRY(fs_.exists(candidate))) quarantine_root_ = std::move(candidate);
      }
      // Beside the root of a volume, the broker's user often cannot write.
      if (const Result<void> created = create_directory_like(fs_, log_dir, *quarantine_root_); !created) {
        quarantine_root_.reset();
        return Error{created.error().code,
                     created.error().message() + ". Choose another place for the originals with --quarantine"};
      }
      TRY(fs_.sync_directory(all));
      report_.add(place.log_dir, fmt::format("the original files are saved in {}", *quarantine_root_),
           [&](JsonLine& line) { line.text("action", "quarantine").text("path", *quarantine_root_); });
    }
    return std::optional(below.empty() ? *quarantine_root_ : io::join(*quarantine_root_, below));
  }

  const Options& options_;
  Session& session_;
  io::FileSystem& fs_;
  const bool is_dry_ = options_.has("dry-run");
  bool makes_copy_ = false;
  std::optional<std::string> config_;
  std::optional<std::string> quarantine_;
  std::vector<Place> places_;
  std::vector<ClusterTier> tiers_;
  std::optional<io::Path> quarantine_root_;  // of the place that is being mended
  std::map<TopicPartition, Offset> log_ends_;
  RepairReport report_{session_, options_.has("json") ? RepairReport::Format::json : RepairReport::Format::text};
  RepairTotals totals_{.is_dry_run = is_dry_};
  Checkpoints replica_checkpoints_;  // of the place that is being mended, as they were found
};

Result<int> repair(const Options& options, Session& session) {
  return Repair(options, session).run();
}

int run_repair(const cli::Command& self, const cli::Words& words, Session& session) {
  return cli::run_own(self, words, session, repair, 2);
}

}  // namespace

extern const cli::Command repair_command;
const cli::Command repair_command{
    .name = "repair",
    .summary = "repair corrupt logs and keep every readable batch",
    .details =
        "Stop the broker, then run 'cordwood repair --dry-run DIR' to see which bytes and offsets would be "
        "kept or lost.\n"
        "Every readable batch keeps its bytes and offsets, and unreadable data leaves a gap. Indexes, "
        "producer snapshots, leader epochs and checkpoints are updated to match. The original files are saved "
        "next to the log directory, in DIR.quarantine/000001/. With --output, a copy is repaired instead.\n"
        "On a cluster member, a partition with other replicas keeps all its bytes. Its faults are recorded, and "
        "the broker copies the records from those replicas at its next start. Use --accept-loss only if none "
        "of them has the records.\n"
        "Corrupt and missing records of a tiered topic are copied back from its store, if --remote-storage or "
        "--config names it. The store is only read.\n"
        "The exit code is 0 if nothing was corrupt or no data was lost, 1 if the repair lost data, and 2 if "
        "something could not be repaired or checked.",
    .grammar = &kRepairGrammar,
    .run = run_repair,
};

}  // namespace cordwood::offline
