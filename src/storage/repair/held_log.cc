#include "storage/repair/held_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "storage/directory_files.h"
#include "storage/health/lost_files.h"
#include "storage/log/tiering/log_tiering.h"
#include "storage/manifest/log_manifest.h"
#include "storage/recovery/log_loader.h"
#include "storage/recovery/remote_epoch_file.h"
#include "storage/segment/readable_batches.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// The paths of the indexes from `from` to `to`, exclusive, whose segment is missing. They show a loss even in a range
// where gaps are no fault.
std::vector<io::Path> lone_indexes(io::FileSystem& fs, const io::Path& directory, Offset from, Offset to) {
  std::vector<io::Path> paths;
  const Result<std::vector<io::DirectoryEntry>> entries = fs.list(directory);
  if (!entries) return paths;
  for (const io::DirectoryEntry& entry : *entries) {
    const SegmentFileName name = parse_segment_file_name(entry.name);
    const bool is_index = name.kind == SegmentFileKind::offset_index || name.kind == SegmentFileKind::time_index;
    if (!is_index || !name.offset || *name.offset < from || *name.offset >= to) continue;
    const std::string log = segment_file_name(*name.offset, kLogSuffix);
    if (std::ranges::find(*entries, log, &io::DirectoryEntry::name) != entries->end()) continue;
    paths.push_back(io::join(directory, entry.name));
  }
  return paths;
}

Result<std::set<Offset>> list_segments(io::FileSystem& fs, const io::Path& directory) {
  return offsets_of_files(TRY(fs.list(directory)), SegmentFileKind::log);
}

std::set<Offset> suspects_in(const ReplicaHealth& health, const std::set<Offset>& segments) {
  std::set<Offset> suspects = health.suspect_offsets;
  for (const auto& [from, to] : health.given_up) {
    suspects.insert(from);
    if (from < to) suspects.insert(segments.lower_bound(from), segments.lower_bound(to));
  }
  return suspects;
}

// Holes are filled in the order of their offsets.
GivenUpRanges ranges_from(const GivenUpRanges& ranges, Offset start) {
  GivenUpRanges rest;
  for (const auto& [from, to] : ranges) {
    if (to > start) rest[std::max(from, start)] = std::max(rest[std::max(from, start)], to);
  }
  return rest;
}

// The next load recovers a segment that has no offset index.
Result<void> have_indexes_rebuilt(io::FileSystem& fs, const io::Path& directory, Offset base) {
  Result<void> removed = fs.remove_file(io::join(directory, segment_file_name(base, kOffsetIndexSuffix)));
  return removed || removed.error().code != Errc::not_found ? removed : Result<void>();
}

Result<void> forget_epochs_from(io::FileSystem& fs, const io::Path& directory, Offset from) {
  const io::Path path = io::join(directory, kLeaderEpochCheckpoint);
  Result<std::vector<EpochEntry>> entries = read_epoch_checkpoint(fs, path);
  const auto is_later = [from](const EpochEntry& entry) { return entry.start_offset >= from; };
  return entries && std::erase_if(*entries, is_later) > 0 ? write_epoch_checkpoint(fs, path, *entries) : Result<void>();
}

// The epoch file may have been rebuilt from a corrupt batch in the hole. Without the file, the next load rebuilds it.
Result<void> forget_impossible_epochs(io::FileSystem& fs, const io::Path& directory, const Hole& hole) {
  const io::Path path = io::join(directory, kLeaderEpochCheckpoint);
  const Result<std::vector<EpochEntry>> entries = read_epoch_checkpoint(fs, path);
  const auto is_impossible = [&](const EpochEntry& entry) {
    return entry.start_offset >= hole.from && entry.start_offset < hole.to && entry.epoch.value > hole.epoch_after;
  };
  return entries && std::ranges::any_of(*entries, is_impossible) ? fs.remove_file(path) : Result<void>();
}

}  // namespace

HeldLog::HeldLog(io::FileSystem& fs, Options options)
    : fs_(fs),
      partition_(std::move(options.partition)),
      directory_(std::move(options.directory)),
      forget_cleaning_from_(std::move(options.forget_cleaning_from)),
      save_log_start_(std::move(options.save_log_start)),
      own_max_epoch_(options.max_epoch),
      health_(std::move(options.health)),
      is_health_saved_(options.is_health_saved),
      checkpoints_(options.checkpoints) {}

ReplicaHealth HeldLog::health() const {
  const MutexLock lock(mu_);
  return health_;
}

bool HeldLog::is_health_saved() const {
  const MutexLock lock(mu_);
  return is_health_saved_;
}

HeldLog::Checkpoints HeldLog::checkpoints() const {
  const MutexLock lock(mu_);
  return checkpoints_;
}

void HeldLog::configure(const LogConfig& config, LeaderEpoch leader_epoch) {
  const MutexLock lock(files_mu_);
  // A higher epoch changes no survey: every batch on the disk was written before the log was closed.
  config_ = config;
  max_epoch_ = std::max(max_epoch_, leader_epoch.value);
}

void HeldLog::abandon() {
  is_abandoned_ = true;
  const MutexLock lock(files_mu_);
  staged_.reset();
}

Result<void> HeldLog::with_files(const std::function<Result<void>()>& action) {
  const MutexLock lock(files_mu_);
  TRY(prepare_to_change());
  Result<void> outcome = action();
  // A load that has failed may have changed the files.
  if (!outcome) segments_.reset();
  return outcome;
}

Result<void> HeldLog::prepare() {
  if (is_abandoned_) return Error{Errc::closed, fmt::format("{} is not held any more", directory_)};
  if (segments_) return {};
  staged_.reset();
  surveys_.clear();
  TRY(fs_.create_directories(directory_));
  TRY(finish_splice(fs_, directory_));
  RecoveryReport report;
  const std::vector<io::DirectoryEntry> found = TRY(fs_.list(directory_));
  TRY(clean_up_unfinished(fs_, directory_, found, report));
  std::set<Offset> segments = TRY(list_segments(fs_, directory_));
  ReplicaHealth lost{.is_short = true, .committed_end = checkpoints().high_watermark};
  std::ranges::set_difference(expected_, segments, std::inserter(lost.suspect_offsets, lost.suspect_offsets.end()));
  if (lost.needs_repair()) add_faults(lost);
  expected_ = segments;
  const Result<std::vector<EpochEntry>> known =
      read_epoch_checkpoint(fs_, io::join(directory_, kLeaderEpochCheckpoint));
  if (known && !known->empty()) max_epoch_ = std::max(max_epoch_, known->back().epoch.value);
  segments_ = std::move(segments);
  return {};
}

// Another process may have removed or cut a segment, or removed the directory.
Result<void> HeldLog::prepare_to_change() {
  const ReplicaHealth before = health();
  const Result<std::set<Offset>> present = list_segments(fs_, directory_);
  if (!present || !std::ranges::includes(*present, expected_)) segments_.reset();
  TRY(prepare());
  if (health().suspect_offsets != before.suspect_offsets) {
    return Error{Errc::not_found, fmt::format("a file of {} was removed during its repair", directory_)};
  }
  for (const auto& [base, surveyed] : surveys_) {
    const io::Path path = io::join(directory_, segment_file_name(base, kLogSuffix));
    if (TRY(fs_.status(path)).size == surveyed.size) continue;
    // The positions of its holes are out of date, so the next call discards the surveys and the staged change.
    segments_.reset();
    return Error{Errc::corrupt, fmt::format("the size of {} has changed during its repair", path)};
  }
  return {};
}

Result<void> HeldLog::update_health(const std::function<void(ReplicaHealth&)>& change) {
  ReplicaHealth updated = health();
  change(updated);
  updated.flushed_end = updated.is_intact() ? Offset{0} : std::max(updated.flushed_end, checkpoints().recovery_point);
  if (updated != health() || !is_health_saved()) TRY(write_replica_health(fs_, directory_, updated));
  // Every change of the segments begins here. The health file has what the manifest showed to be lost.
  TRY(unlist_segments(fs_, directory_, Offset{0}, Offset{INT64_MAX}));
  const MutexLock lock(mu_);
  health_ = std::move(updated);
  is_health_saved_ = true;
  return {};
}

// --- looking ---

Result<HeldLog::OpenSegment> HeldLog::open_segment(Offset base) {
  Result<std::shared_ptr<io::File>> file =
      fs_.open(io::join(directory_, segment_file_name(base, kLogSuffix)), io::OpenMode::read);
  if (!file) {
    // Another process may have removed it.
    segments_.reset();
    return file.error();
  }
  const ByteCount size = TRY((*file)->size());
  return OpenSegment{with_unreadable_blocks_zeroed(std::move(*file), size), size};
}

Result<std::int32_t> HeldLog::first_epoch_from(Offset base) {
  for (const Offset later : std::vector(segments_->lower_bound(base), segments_->end())) {
    const OpenSegment segment = TRY(open_segment(later));
    const FilePosition end{segment.size.value};
    const auto runs = TRY(find_readable(*segment.file, FilePosition{0}, end, later, Survey::first_batch_only));
    if (runs.empty()) continue;
    const std::optional<BatchInfo> first = TRY(BatchScan(*segment.file, runs.front().start, end).next());
    return first && first->leader_epoch >= 0 ? first->leader_epoch : INT32_MAX;
  }
  return INT32_MAX;
}

Result<const SegmentSurvey*> HeldLog::survey(Offset base) {
  if (const auto known = surveys_.find(base); known != surveys_.end()) return &known->second;
  const ReplicaHealth state = health();
  const auto following = segments_->upper_bound(base);
  const std::optional<Offset> next_base = following == segments_->end() ? std::nullopt : std::optional(*following);
  const OpenSegment segment = TRY(open_segment(base));
  const SequenceRules rules = SequenceRules::of(state, own_max_epoch_ ? own_max_epoch_->value : max_epoch_);
  SegmentSurvey found = TRY(survey_segment(*segment.file, segment.size, base, next_base, rules, state.given_up));
  if (next_base) {
    const FilePosition end{segment.size.value};
    const bool ends_with_hole = !found.holes.empty() && found.holes.back().from == found.end_offset;
    const bool is_unordered = found.end_offset < state.unordered_below;
    // Compaction could have left this gap, but there is evidence of a missing file.
    const auto suspect = state.suspect_offsets.lower_bound(found.end_offset);
    if (!ends_with_hole && suspect != state.suspect_offsets.end() && *suspect < *next_base) {
      found.holes.push_back({.segment = base,
                             .start = end,
                             .end = end,
                             .from = found.end_offset,
                             .to = next_base,
                             .epoch_before = found.runs.empty() || is_unordered ? -1 : found.runs.back().last_epoch});
    }
    if (!found.holes.empty() && found.holes.back().from == found.end_offset && !is_unordered) {
      found.holes.back().epoch_after = TRY(first_epoch_from(*next_base));
    }
  }
  // A search for the tip, or a read for another replica, may be the first to meet a hole.
  const auto suspect = state.suspect_offsets.lower_bound(base);
  if (!found.holes.empty() && (suspect == state.suspect_offsets.end() || (next_base && *suspect >= *next_base))) {
    add_faults({.suspect_offsets = {base}, .cause = segment_file_name(base, kLogSuffix) + " is corrupt"});
  }
  return &surveys_.emplace(base, std::move(found)).first->second;
}

std::optional<Hole> HeldLog::missing_start() {
  const ReplicaHealth state = health();
  const std::set<Offset> suspects = suspects_in(state, *segments_);
  if (suspects.empty() || segments_->empty()) return std::nullopt;
  const Offset from = std::max(*suspects.begin(), checkpoints().log_start);
  const Offset first_base = *segments_->begin();
  if (from >= first_base) return std::nullopt;
  return Hole{.segment = from, .from = from, .to = first_base, .precedes_segments = true};
}

// The last batch may follow a gap that all replicas have. A later epoch would show that the logs have diverged.
Hole HeldLog::with_known_end(Hole hole) const {
  const Checkpoints known = checkpoints();
  if (hole.to || hole.doubtful_end <= hole.from ||
      hole.doubtful_end > std::max(known.recovery_point, known.high_watermark))
    return hole;
  hole.to = hole.doubtful_end;
  hole.epoch_after = std::ranges::max(hole.first_doubtful, {}, &BatchInfo::leader_epoch).leader_epoch;
  return hole;
}

Result<std::optional<Hole>> HeldLog::next_hole() {
  const MutexLock lock(files_mu_);
  TRY(prepare_to_change());
  if (std::optional<Hole> hole = missing_start()) {
    if (hole->from >= health().unordered_below) hole->epoch_after = TRY(first_epoch_from(*hole->to));
    return hole;
  }
  Offset last_gap_end{0};
  for (const Offset suspect : suspects_in(health(), *segments_)) {
    const auto following = segments_->upper_bound(suspect);
    if (following == segments_->begin()) continue;
    const Offset base = *std::prev(following);
    const SegmentSurvey& found = *TRY(survey(base));
    if (!found.holes.empty()) return std::optional(with_known_end(found.holes.front()));
    last_gap_end = std::max(last_gap_end, found.last_gap_end);
    // A wrong index may have raised the suspicion.
    TRY(have_indexes_rebuilt(fs_, directory_, base));
  }
  TRY(remove_indexes_without_segment());
  TRY(update_health([&](ReplicaHealth& health) {
    health.suspect_offsets.clear();
    health.given_up.clear();
    health.sparse_below = std::max(health.sparse_below, last_gap_end);
  }));
  return std::optional<Hole>();
}

// They were the evidence of a missing segment. The loader deals with a transaction index that has no segment.
Result<void> HeldLog::remove_indexes_without_segment() {
  for (const io::DirectoryEntry& entry : TRY(fs_.list(directory_))) {
    const SegmentFileName name = parse_segment_file_name(entry.name);
    const bool is_index = name.kind == SegmentFileKind::offset_index || name.kind == SegmentFileKind::time_index;
    // One above the last segment shows the loader that the log is short.
    if (!is_index || !name.offset || segments_->upper_bound(*name.offset) == segments_->end()) continue;
    if (!segments_->contains(*name.offset)) TRY(fs_.remove_file(io::join(directory_, entry.name)));
  }
  return {};
}

Result<Offset> HeldLog::log_start() {
  const MutexLock lock(files_mu_);
  TRY(prepare());
  return find_log_start();
}

Result<Offset> HeldLog::local_start() {
  const MutexLock lock(files_mu_);
  TRY(prepare());
  const Offset start = find_log_start();
  return has_remote_part() && !segments_->empty() ? std::max(start, *segments_->begin()) : start;
}

Offset HeldLog::find_log_start() {
  if (has_remote_part()) return checkpoints().log_start;
  if (const std::optional<Hole> hole = missing_start()) return hole->from;
  return std::max(checkpoints().log_start, segments_->empty() ? Offset{0} : *segments_->begin());
}

bool HeldLog::is_tiered() {
  const MutexLock lock(files_mu_);
  return has_remote_part();
}

bool HeldLog::has_remote_part() {
  return config_.remote_storage_enable ||
         (!config_.is_tiering_switched_off() && has_remote_epoch_file(fs_, directory_));
}

Result<std::optional<LogTip>> HeldLog::find_last_batch() {
  for (const Offset base : std::vector(segments_->rbegin(), segments_->rend())) {
    const SegmentSurvey& found = *TRY(survey(base));
    if (!found.runs.empty()) return std::optional(LogTip{found.runs.back().last_epoch, found.end_offset});
  }
  return std::optional<LogTip>();
}

Result<LogTip> HeldLog::find_tip() {
  const Offset last_base = segments_->empty() ? checkpoints().log_start : *segments_->rbegin();
  LogTip last = TRY(find_last_batch()).value_or(LogTip());
  if (last.epoch < 0 && last_base > checkpoints().log_start && has_remote_part()) {
    // The last batch is in remote storage.
    const auto entries = read_epoch_checkpoint(fs_, io::join(directory_, kLeaderEpochCheckpoint));
    const std::vector<EpochEntry> remote = entries ? epochs_before(*entries, last_base) : std::vector<EpochEntry>();
    if (!remote.empty()) last.epoch = remote.back().epoch.value;
  }
  return LogTip{last.epoch, std::max(last.end, last_base)};
}

Result<LogTip> HeldLog::tip() {
  const MutexLock lock(files_mu_);
  TRY(prepare());
  return find_tip();
}

std::vector<EpochEntry> HeldLog::epochs() {
  const MutexLock lock(files_mu_);
  Result<std::vector<EpochEntry>> entries = read_epoch_checkpoint(fs_, io::join(directory_, kLeaderEpochCheckpoint));
  return entries && !is_abandoned_ ? std::move(*entries) : std::vector<EpochEntry>();
}

Result<HeldLog::Read> HeldLog::read(Offset from) {
  const MutexLock lock(files_mu_);
  TRY(prepare());
  Result<Read> read = read_surveyed(from);
  const bool is_sound = read && (read->batches.empty() || split_replicated_batches(read->batches).is_valid);
  if (is_sound || (!read && read.error().code != Errc::corrupt)) return read;
  // The file has changed since its survey.
  surveys_.clear();
  return read_surveyed(from);
}

Result<HeldLog::Read> HeldLog::read_surveyed(Offset from) {
  auto first = segments_->upper_bound(from);
  if (first == segments_->begin())
    return Read{.hole_end = first == segments_->end() ? std::nullopt : std::optional(*first)};
  for (const Offset base : std::vector(std::prev(first), segments_->end())) {
    const SegmentSurvey& found = *TRY(survey(base));
    const auto run = std::ranges::upper_bound(found.runs, from, {}, &TrustedRun::end_offset);
    for (const Hole& hole : found.holes) {
      const bool precedes_run = run == found.runs.end() || hole.end <= run->start;
      if (!precedes_run || !hole.to || *hole.to <= std::max(from, hole.from)) continue;
      const std::optional<BatchInfo> lone = hole.unconfirmed;
      if (!lone || from > lone->last_offset) return Read{.hole_end = hole.to};
      if (from < lone->base_offset) return Read{.hole_end = lone->base_offset};
      return Read{TRY(read_bytes(base, lone->position, lone->end())), next(lone->last_offset)};
    }
    if (run == found.runs.end()) continue;
    const FilePosition end = run->end;
    const FilePosition run_start = run->start;
    const OpenSegment segment = TRY(open_segment(base));
    const std::optional<BatchInfo> batch = TRY(first_batch_reaching(*segment.file, from, run_start, end));
    if (!batch || FilePosition{segment.size.value} < end) {
      return Error{Errc::corrupt, fmt::format("{} has changed at offset {} during its repair", directory_, from)};
    }
    return Read{.batches = TRY(read_bytes(base, batch->position, end))};
  }
  return Read();
}

Result<ByteVector> HeldLog::read_substitutes(const Hole& hole) {
  const MutexLock lock(files_mu_);
  TRY(prepare());
  ByteVector bytes;
  if (hole.size() == ByteCount{0}) return bytes;
  const OpenSegment segment = TRY(open_segment(hole.segment));
  for (const ReadableRun& run : TRY(find_readable(*segment.file, hole.start, hole.end, hole.segment))) {
    BatchScan scan(*segment.file, run.start, run.end);
    while (const std::optional<BatchInfo> batch = TRY(scan.next())) {
      if (!overlaps(health().given_up, batch->last_offset, next(batch->last_offset))) continue;
      std::ranges::copy(TRY(read_bytes(hole.segment, batch->position, batch->end())), std::back_inserter(bytes));
    }
  }
  return bytes;
}

Result<ByteVector> HeldLog::read_bytes(Offset base, FilePosition start, FilePosition end) {
  const OpenSegment segment = TRY(open_segment(base));
  ByteVector bytes(static_cast<std::size_t>((end - start).value));
  bytes.resize(TRY(segment.file->read_at(start, bytes)));
  return bytes;
}

// --- changing ---

Result<void> HeldLog::begin_fill(const Hole& hole) {
  const MutexLock lock(files_mu_);
  TRY(prepare_to_change());
  // The health file is what makes a load complete an interrupted splice.
  TRY(update_health([](ReplicaHealth&) {}));
  const bool has_segment = segments_->contains(hole.segment);
  const OpenSegment old = has_segment ? TRY(open_segment(hole.segment)) : OpenSegment();
  const bool rewrites = has_segment && hole.start < FilePosition{old.size.value};
  LogSplice splice = TRY(LogSplice::begin(fs_, directory_, rewrites ? hole.segment : hole.from, config_.segment_bytes));
  if (rewrites) TRY(splice.copy(*old.file, FilePosition{0}, hole.start));
  staged_ = Staged{std::move(splice), rewrites ? std::optional(hole) : std::nullopt, false, hole.from,
                   hole.to.value_or(hole.from)};
  return {};
}

Result<void> HeldLog::begin_extension() {
  const MutexLock lock(files_mu_);
  TRY(prepare_to_change());
  TRY(update_health([](ReplicaHealth&) {}));
  const LogTip tip = TRY(find_tip());
  staged_ =
      Staged{TRY(LogSplice::begin(fs_, directory_, tip.end, config_.segment_bytes)), std::nullopt, false, tip.end};
  staged_->last_epoch = tip.epoch;
  return {};
}

Result<void> HeldLog::begin_replacement(Offset log_start) {
  const MutexLock lock(files_mu_);
  TRY(prepare_to_change());
  TRY(update_health([](ReplicaHealth&) {}));
  staged_ =
      Staged{TRY(LogSplice::begin(fs_, directory_, log_start, config_.segment_bytes)), std::nullopt, true, log_start};
  return {};
}

Result<void> HeldLog::begin_replacement_after(const RemotePrefix& prefix) {
  TRY(begin_replacement(prefix.next_offset));
  TRY(stage_file(kLeaderEpochCheckpoint, prefix.leader_epochs));
  TRY(stage_file(kRemoteEpochCheckpoint, prefix.leader_epochs));
  return stage_producer_snapshot(prefix.next_offset, prefix.producer_snapshot);
}

Result<void> HeldLog::stage_producer_snapshot(Offset offset, BytesView snapshot) {
  return stage_file(segment_file_name(offset, kSnapshotSuffix), snapshot);
}

Result<void> HeldLog::stage_file(const std::string& name, BytesView bytes) {
  const MutexLock lock(files_mu_);
  TRY(prepare());
  if (!staged_) return Error{Errc::not_found, fmt::format("a file of {} was removed during its repair", directory_)};
  return staged_->splice.add_file(name, bytes);
}

Result<void> HeldLog::stage(std::span<const BatchToAppend> batches) {
  const MutexLock lock(files_mu_);
  TRY(prepare());
  if (!staged_) return Error{Errc::not_found, fmt::format("a file of {} was removed during its repair", directory_)};
  for (const BatchToAppend& batch : batches) {
    const BatchInfo& info = batch.info;
    if (info.magic == 2 && info.base_offset > staged_->end) staged_->last_gap_end = info.base_offset;
    staged_->end = next(info.last_offset);
    if (info.magic == 2 && info.leader_epoch < staged_->last_epoch) staged_->unordered_end = staged_->end;
    staged_->last_epoch = info.leader_epoch;
    max_epoch_ = std::max(max_epoch_, info.leader_epoch);
  }
  return staged_->splice.append(batches);
}

Result<void> HeldLog::commit(const Change& change) {
  const MutexLock lock(files_mu_);
  TRY(prepare_to_change());
  if (!staged_) return Error{Errc::not_found, fmt::format("a file of {} was removed during its repair", directory_)};
  const bool replaces_all = staged_->replaces_all;
  const Offset from = staged_->from;
  std::set<Offset> replaced = replaces_all ? *segments_ : std::set<Offset>();
  if (const std::optional<Hole> hole = staged_->hole) {
    const OpenSegment old = TRY(open_segment(hole->segment));
    TRY(staged_->splice.copy(*old.file, hole->end, FilePosition{old.size.value}));
    replaced.insert(hole->segment);
  }
  if (replaces_all) TRY(note_lost_end());
  // The change may leave out records because they are deleted.
  TRY(save_log_start_(checkpoints().log_start));
  if (!change.is_identical) forget_cleaning_from_(replaces_all ? Offset{0} : from);
  TRY(update_health([&](ReplicaHealth& health) {
    health.add({.is_stale = change.is_stale, .is_short = change.is_short, .cause = health.cause});
  }));
  if (change.forgets_later_epochs) TRY(forget_epochs_from(fs_, directory_, from));
  if (staged_->hole) TRY(forget_impossible_epochs(fs_, directory_, *staged_->hole));
  // A hole at the end of a segment reaches up to the next one.
  const auto following = segments_->upper_bound(from);
  const bool reaches_next_segment = !replaces_all && following != segments_->end();
  const Offset filled_to = !reaches_next_segment ? from : staged_->hole ? staged_->hole->to.value_or(from) : *following;
  const bool ends_segment = reaches_next_segment && filled_to == *following;
  // The indexes of a segment that has lost its end still name the lost batches.
  if (ends_segment && following != segments_->begin())
    TRY(have_indexes_rebuilt(fs_, directory_, *std::prev(following)));
  const Offset hole_end = staged_->to;
  const Offset last_gap_end = staged_->end < hole_end ? hole_end : staged_->last_gap_end;
  const Offset unordered_end = staged_->unordered_end;
  // The tool has rebuilt the later producer snapshots and transaction indexes without these records.
  const bool was_given_up = overlaps(health().given_up, from, hole_end);
  TRY(install(std::move(replaced),
              replaces_all || was_given_up ? std::optional(replaces_all ? Offset{0} : from) : std::nullopt));
  for (const io::Path& index : lone_indexes(fs_, directory_, from, filled_to)) TRY(fs_.remove_file(index));
  // A crash before this leaves gaps that are checked with the other replicas once more.
  return update_health([&](ReplicaHealth& health) {
    health.sparse_below = std::max(health.sparse_below, last_gap_end);
    health.unordered_below = std::max(health.unordered_below, unordered_end);
    health.given_up = ranges_from(health.given_up, hole_end);
    // They would be taken for evidence against whatever gap is left there.
    if (ends_segment) std::erase_if(health.suspect_offsets, [&](Offset one) { return one >= from && one < filled_to; });
    if (!replaces_all) return;
    health.suspect_offsets.clear();
    health.given_up.clear();
    health.is_stale = false;
  });
}

// The replacement removes the evidence of a lost end. Beyond that end, the new log may have other records than those
// that were committed.
Result<void> HeldLog::note_lost_end() {
  const Checkpoints known = checkpoints();
  const std::optional<LogTip> last_batch = TRY(find_last_batch());
  const Offset end = last_batch ? last_batch->end : known.log_start;
  const SegmentSurvey* last = segments_->empty() ? nullptr : TRY(survey(*segments_->rbegin()));
  const bool is_torn =
      last == nullptr || end < *segments_->rbegin() || (!last->holes.empty() && !last->holes.back().to);
  if (!is_torn && !health().is_short && std::max(known.high_watermark, known.recovery_point) <= end) return {};
  const ReplicaHealth faults{.is_short = true,
                             .committed_end = known.high_watermark,
                             .is_unproven = !is_torn && std::max(known.high_watermark, known.recovery_point) <= end,
                             .may_diverge = true};
  TRY(update_health([&](ReplicaHealth& health) { health.add(faults); }));
  const MutexLock lock(mu_);
  checkpoints_.high_watermark = std::min(known.high_watermark, end);
  return {};
}

// The producer snapshots above `outdated_from` describe records that are gone. So does the whole epoch file if it is 0.
Result<void> HeldLog::install(std::set<Offset> replaced, std::optional<Offset> outdated_from) {
  std::vector<std::string> outdated;
  // The epochs are the evidence of what the log had, so they stay unless they lack the new first batch.
  const auto epochs = read_epoch_checkpoint(fs_, io::join(directory_, kLeaderEpochCheckpoint));
  const bool lacks_start = !epochs || epochs->empty() || epochs->front().start_offset > Offset{0};
  if (outdated_from == Offset{0} && (staged_->replaces_all || (staged_->to > Offset{0} && lacks_start)))
    outdated = {kLeaderEpochCheckpoint, kRemoteEpochCheckpoint};
  for (const io::DirectoryEntry& entry : TRY(fs_.list(directory_))) {
    const SegmentFileName name = parse_segment_file_name(entry.name);
    if (outdated_from && name.offset > outdated_from && name.kind != SegmentFileKind::log)
      outdated.push_back(entry.name);
  }
  if (outdated_from) {
    const MutexLock lock(mu_);
    checkpoints_.recovery_point = std::min(checkpoints_.recovery_point, staged_->from);
  }
  const bool begins_log = !segments_->empty() && staged_->from < *segments_->begin();
  own_max_epoch_.reset();
  segments_.reset();
  for (const Offset base : replaced) expected_.erase(base);
  return std::exchange(staged_, std::nullopt)->splice.commit(std::move(replaced), std::move(outdated), begins_log);
}

Result<void> HeldLog::discard() {
  const MutexLock lock(files_mu_);
  if (!staged_ || is_abandoned_) return {};
  staged_.reset();
  return finish_splice(fs_, directory_);
}

Result<std::string> HeldLog::save(const RemovedPart& part, std::string_view why) {
  const MutexLock lock(files_mu_);
  TRY(prepare_to_change());
  return keep_removed_records(fs_, directory_, part, why);
}

Result<void> HeldLog::cut(const Hole& hole) {
  const MutexLock lock(files_mu_);
  TRY(prepare_to_change());
  const Offset committed_end = checkpoints().high_watermark;
  TRY(update_health([&](ReplicaHealth& health) { health.add({.is_short = true, .committed_end = committed_end}); }));
  forget_cleaning_from_(hole.segment);
  LogSplice splice = TRY(LogSplice::begin(fs_, directory_, hole.segment, config_.segment_bytes));
  const std::set<Offset> replaced(segments_->lower_bound(hole.segment), segments_->end());
  if (replaced.contains(hole.segment)) {
    const OpenSegment old = TRY(open_segment(hole.segment));
    TRY(splice.copy(*old.file, FilePosition{0}, hole.start));
  }
  staged_ = Staged{std::move(splice), std::nullopt, false, hole.from};
  return install(replaced, hole.segment);
}

Result<void> HeldLog::accept_epochs(const Hole& hole) {
  const MutexLock lock(files_mu_);
  TRY(prepare());
  // The later segments may have the same epochs, and the next batch a lower one.
  const Offset end = next(std::max(hole.whole_until.value_or(hole.from), *segments_->rbegin()));
  surveys_.clear();
  return update_health([&](ReplicaHealth& health) { health.unordered_below = std::max(health.unordered_below, end); });
}

Result<void> HeldLog::accept_missing_head() {
  const MutexLock lock(files_mu_);
  TRY(prepare_to_change());
  if (segments_->empty()) return {};
  const Offset first_base = *segments_->begin();
  TRY(save_log_start_(checkpoints().log_start));
  for (const io::Path& index : lone_indexes(fs_, directory_, Offset{0}, first_base)) TRY(fs_.remove_file(index));
  return update_health([&](ReplicaHealth& health) {
    std::erase_if(health.suspect_offsets, [&](Offset one) { return one < first_base; });
    health.given_up = ranges_from(health.given_up, first_base);
  });
}

void HeldLog::add_faults(const ReplicaHealth& faults) {
  const MutexLock lock(mu_);
  health_.add(faults);
  is_health_saved_ = false;
}

void HeldLog::advance_log_start(Offset offset) {
  const MutexLock lock(mu_);
  checkpoints_.log_start = std::max(checkpoints_.log_start, offset);
}

Result<void> HeldLog::clear_stale() {
  const MutexLock lock(files_mu_);
  TRY(prepare_to_change());
  return update_health([](ReplicaHealth& health) { health.is_stale = false; });
}

Result<void> HeldLog::clear_short() {
  const MutexLock files_lock(files_mu_);
  TRY(prepare_to_change());
  const Offset end = TRY(find_tip()).end;
  const Offset committed_end = health().committed_end;
  TRY(update_health([](ReplicaHealth& health) { health.clear_short(); }));
  const MutexLock lock(mu_);
  checkpoints_.high_watermark = std::min(std::max(checkpoints_.high_watermark, committed_end), end);
  checkpoints_.recovery_point = std::min(checkpoints_.recovery_point, end);
  checkpoints_.log_start = std::min(checkpoints_.log_start, end);
  return {};
}

}  // namespace cordwood::storage
