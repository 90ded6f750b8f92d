// PartitionLog forwards to the parts in storage/log/log_parts.h.
#include "storage/log/partition_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <utility>

#include "base/threads/prefetch.h"
#include "storage/cleaner/cleanable.h"
#include "storage/directory_files.h"
#include "storage/health/log_integrity.h"
#include "storage/log/log_parts.h"
#include "storage/log/maintenance/index_rebuilder.h"
#include "storage/log/state/manifest_keeper.h"
#include "storage/log/tiering/log_tiering.h"
#include "storage/recovery/log_loader.h"

namespace cordwood::storage {
namespace {

bool has_findings(const RecoveryReport& report) {
  return report.segments_recovered > 0 || report.bytes_cut > ByteCount{0} || !report.removed_files.empty() ||
         !report.rebuilt_files.empty() || !report.verdicts.empty() || report.unflushed_gap.has_value();
}

}  // namespace

struct PartitionLog::Impl : LogParts {
  using LogParts::LogParts;

  // The manifest omits a small active segment, so a load leaves its transaction index unverified. This catches up once
  // the segment has grown, while its bytes are few and cached. After an error, the first reader tries again.
  void verify_grown_segment() {
    const std::shared_ptr<Segment> segment = small_at_load.lock();
    if (segment && segment->size() >= ManifestKeeper::kMinRecordedActiveSize && !has_verified_grown.exchange(true)) {
      verifier.verify(*segment).has_value();
    }
  }

  std::weak_ptr<Segment> small_at_load;  // constant after open()
  std::atomic<bool> has_verified_grown{false};
  LogTiering tiering{*this};
  std::unique_ptr<const RecoveryReport> report;  // null if the load found nothing
};

PartitionLog::PartitionLog() = default;
PartitionLog::~PartitionLog() = default;

Result<std::shared_ptr<PartitionLog>> PartitionLog::open(LogEnvironment environment, io::Path directory,
                                                         TopicPartition partition, OpenOptions options,
                                                         RecoveryReport* report) {
  const auto load_manifest = [&] { return load_log_manifest(*environment.fs, directory); };
  Result<LogManifest> manifest = with_room(environment.open_files.get(), load_manifest);
  if (!manifest && is_shortage(manifest.error())) return manifest.error();
  if (manifest && !options.is_metadata_log) {
    const CheckedLogStart start = check_log_start(*manifest, options.log_start_checkpoint);
    if (!start.warning.empty()) environment.logger->warn("{}: {}", directory, start.warning);
    options.log_start_checkpoint = start.entry.value_or(Offset{0});
  }
  RecoveryReport findings;
  LoadedLog loaded = TRY(load_log(environment, directory, options, findings));
  // A recovery may have changed it.
  if (manifest && has_findings(findings)) manifest = with_room(environment.open_files.get(), load_manifest);
  // An empty segment before the active one may have lost markers.
  for (const std::shared_ptr<Segment>& segment : loaded.segments) {
    if (segment->empty() && segment != loaded.segments.back()) segment->distrust_txn_index();
  }
  std::shared_ptr<PartitionLog> log(new PartitionLog());
  log->impl_ = std::make_unique<Impl>(std::move(environment), std::move(partition), std::move(directory), options,
                                      std::move(loaded));
  if (Impl& impl = *log->impl_; !options.is_metadata_log) {
    const auto first_base = [&impl] { return impl.retention.first_segment_base(); };
    TRY(log->manifest().start({&impl.segments, &impl.durability, first_base}, manifest));
    const std::shared_ptr<Segment> active = log->segment_list()->back();
    if (!active->txn_checksum() && active->size() < ManifestKeeper::kMinRecordedActiveSize) impl.small_at_load = active;
  }
  if (report != nullptr) *report = findings;
  log->integrity().set_fresh_from(log->log_end_offset());
  if (has_findings(findings)) log->impl_->report = std::make_unique<const RecoveryReport>(std::move(findings));
  return log;
}

const RecoveryReport& PartitionLog::recovery() const {
  static const RecoveryReport kNothing;
  return impl_->report ? *impl_->report : kNothing;
}

LogIntegrity& PartitionLog::integrity() const {
  return impl_->context.integrity();
}

ManifestKeeper& PartitionLog::manifest() const {
  return impl_->context.manifest();
}

LogTiering& PartitionLog::tiering() const {
  return impl_->tiering;
}

void PartitionLog::suspect_indexes(const Segment& segment) {
  segment.suspect_indexes();
  impl_->context.listeners().request_repair();
}

// --- identity and configuration ---

const TopicPartition& PartitionLog::partition() const {
  return impl_->context.partition();
}
const io::Path& PartitionLog::directory() const {
  return impl_->context.directory();
}
std::optional<Uuid> PartitionLog::topic_id() const {
  return impl_->context.topic_id();
}

Result<void> PartitionLog::set_topic_id(Uuid id) {
  AppendLock lock(impl_->segments.locks());
  const std::optional<Uuid> current = topic_id();
  if (current == id) return {};
  if (current) {
    return Error{Errc::invalid,
                 fmt::format("{} belongs to topic id {}, not {}", directory(), current->to_string(), id.to_string())};
  }
  impl_->segments.locks().expect_io();
  TRY(write_partition_metadata(impl_->context.fs(), directory(), id, io::Fsync::no));
  impl_->context.set_topic_id(id);
  impl_->durability.add_unsynced({.partition_metadata = true});
  return {};
}

MemoryPool* PartitionLog::large_work() const {
  return impl_->context.large_work();
}

LogConfig PartitionLog::config() const {
  return impl_->context.config();
}

void PartitionLog::update_config(const LogConfig& config) {
  AppendLock lock(impl_->segments.locks());
  impl_->context.set_config(config);
  impl_->truncator.follow_tiering_settings();
}

// --- appending ---

AppendResult PartitionLog::append_as_leader(MutableBytesView batch, LeaderEpoch leader_epoch, AppendOrigin origin,
                                            const TransactionRules& rules, DueFlush due_flush) {
  return impl_->appender.append_as_leader(batch, leader_epoch, origin, rules, due_flush);
}

void PartitionLog::append_all_as_leader(std::span<const MutableBytesView> batches, LeaderEpoch leader_epoch,
                                        AppendOrigin origin, std::vector<AppendResult>& results) {
  impl_->appender.append_all_as_leader(batches, leader_epoch, origin, {}, results);
}

void PartitionLog::append_all_as_leader(std::span<const MutableBytesView> batches, LeaderEpoch leader_epoch,
                                        AppendOrigin origin, std::span<const TransactionRules> rules,
                                        std::vector<AppendResult>& results) {
  impl_->appender.append_all_as_leader(batches, leader_epoch, origin, rules, results);
}

AppendResult PartitionLog::append_as_follower(BytesView batches) {
  return impl_->appender.append_as_follower(batches);
}
AppendResult PartitionLog::append_replicated(const ReplicatedBatches& batches) {
  return impl_->appender.append_replicated(batches.batches);
}
void PartitionLog::prefetch_for_append() const {
  prefetch(*impl_);
}
bool PartitionLog::append_may_wait(ByteCount size) const {
  return impl_->appender.append_may_wait(size);
}
bool PartitionLog::marker_may_wait(BytesView marker) const {
  return impl_->appender.marker_may_wait(marker);
}
VerificationStart PartitionLog::begin_verification(const TransactionalWrite& write) {
  return impl_->ledger.begin_verification(write, impl_->context.clock().now());
}
std::optional<VerificationStart> PartitionLog::try_begin_verification(const TransactionalWrite& write) {
  if (impl_->segments.locks().is_append_lock_held_across_io()) return std::nullopt;
  return begin_verification(write);
}
Result<void> PartitionLog::begin_leader_epoch(LeaderEpoch epoch) {
  return impl_->appender.begin_leader_epoch(epoch);
}
Result<void> PartitionLog::roll() {
  return impl_->appender.roll();
}
void PartitionLog::draw_on(std::shared_ptr<Headroom> headroom) {
  impl_->appender.draw_on(std::move(headroom));
}

// --- offsets and segments ---

Offset PartitionLog::log_start_offset() const {
  return impl_->segments.log_start();
}
Offset PartitionLog::log_end_offset() const {
  return impl_->segments.end().offset;
}
Offset PartitionLog::high_watermark() const {
  return impl_->segments.high_watermark();
}
Offset PartitionLog::last_stable_offset() const {
  return impl_->segments.last_stable(high_watermark());
}
Offset PartitionLog::settled_end() const {
  return impl_->durability.settled_end(log_end_offset());
}
Offset PartitionLog::set_high_watermark(Offset to) {
  return impl_->ledger.advance_high_watermark(to);
}
ByteCount PartitionLog::size() const {
  return total_log_size(*segment_list());
}
std::vector<SegmentInfo> PartitionLog::segments() const {
  return impl_->segments.describe();
}
std::shared_ptr<const SegmentList> PartitionLog::segment_list() const {
  return impl_->segments.published();
}

// --- reading ---

Result<ReadResult> PartitionLog::read(const ReadOptions& options, LookupTrace* trace) const {
  return impl_->reader.read(options, trace);
}

Result<std::optional<ReadResult>> PartitionLog::read_if_cached(const ReadOptions& options, LookupTrace* trace) const {
  ReadResult result;
  if (!TRY(impl_->reader.read_if_cached(options, trace, result))) return std::optional<ReadResult>();
  return result;
}

Result<bool> PartitionLog::read_if_cached(const ReadOptions& options, ReadResult& into) const {
  return impl_->reader.read_if_cached(options, nullptr, into);
}

Result<std::optional<FoundRecord>> PartitionLog::find_by_timestamp(TimestampMs target, LookupTrace* trace) const {
  return impl_->reader.find_by_timestamp(target, trace);
}

Result<std::optional<FoundRecord>> PartitionLog::find_max_timestamp() const {
  return impl_->reader.find_max_timestamp();
}

Result<std::optional<FoundRecord>> PartitionLog::find_by_timestamp_within(TimestampMs target,
                                                                          ByteCount max_batch_bytes) const {
  return impl_->reader.find_by_timestamp(target, nullptr, max_batch_bytes);
}

Result<std::optional<FoundRecord>> PartitionLog::find_max_timestamp_within(ByteCount max_batch_bytes) const {
  return impl_->reader.find_max_timestamp(max_batch_bytes);
}

// --- leader epochs and producers ---

EpochEndOffset PartitionLog::end_offset_for_epoch(std::int32_t epoch) const {
  return impl_->ledger.epochs().end_offset_for(epoch, impl_->segments);
}

std::optional<EpochEntry> PartitionLog::latest_epoch() const {
  return impl_->ledger.epochs().latest();
}
std::optional<LeaderEpoch> PartitionLog::last_record_epoch() const {
  const Offset end = log_end_offset();
  if (end <= log_start_offset()) return std::nullopt;
  const std::optional<EpochEntry> latest = latest_epoch();
  if (latest && latest->start_offset < end) return latest->epoch;
  return impl_->ledger.epochs().epoch_of(end - OffsetDelta{1});
}
std::optional<EpochEntry> PartitionLog::earliest_epoch() const {
  return impl_->ledger.epochs().earliest();
}
std::vector<EpochEntry> PartitionLog::epochs() const {
  return impl_->ledger.epochs().entries();
}
std::vector<ProducerEntry> PartitionLog::active_producers() const {
  return impl_->ledger.active_producers();
}
bool PartitionLog::remembers_batch_of(ProducerId producer) const {
  return !impl_->segments.locks().is_append_lock_held_across_io() && impl_->ledger.remembers_batch_of(producer);
}
void PartitionLog::set_producer_expiration(DurationMs expiration) {
  impl_->ledger.set_producer_expiration(expiration);
}

std::size_t PartitionLog::expire_producers() {
  return impl_->ledger.expire_producers(impl_->context.clock().now());
}

// --- durability ---

Result<void> PartitionLog::flush() {
  return flush_up_to(log_end_offset());
}
Result<void> PartitionLog::flush_up_to(Offset offset) {
  TRY(impl_->flusher.flush_and_report(offset, FlushScope::everything));
  Result<void> listed = manifest().update();
  if (!listed) {
    impl_->context.lifecycle().fail(listed.error());
    impl_->context.listeners().notify_failure(listed.error());
  }
  return listed;
}
Result<void> PartitionLog::flush_records() {
  return impl_->flusher.flush_and_report(log_end_offset(), FlushScope::records);
}
TimestampMs PartitionLog::last_flush_time() const {
  return impl_->durability.last_flush_time();
}
Offset PartitionLog::recovery_point() const {
  return impl_->durability.recovery_point();
}
Offset PartitionLog::recovery_point_to_checkpoint() const {
  return impl_->flusher.recovery_point_to_checkpoint();
}

// --- life cycle ---

Result<void> PartitionLog::begin_close() {
  impl_->verify_grown_segment();
  return impl_->flusher.begin_close();
}

Result<void> PartitionLog::close_cleanly() {
  impl_->verify_grown_segment();
  TRY(impl_->flusher.close_cleanly());
  return manifest().update_after_close();
}

void PartitionLog::close_abruptly() {
  impl_->context.lifecycle().fail(Error{Errc::closed, "the log was closed"});
  AppendLock lock(impl_->segments.locks());
  const MutexLock manifest_lock(manifest().mutex());  // Waits for a write that has begun.
  // The disk may have failed, so no file is opened.
  for (const auto& segment : impl_->segments.list()) segment->detach_ranges(ReadMode::cached_only);
  impl_->segments.withdraw();
}

void PartitionLog::set_short_of_space(bool is_short) {
  impl_->context.lifecycle().set_short_of_space(is_short);
}
bool PartitionLog::is_short_of_space() const {
  return impl_->context.lifecycle().state() == LogState::short_of_space;
}

bool PartitionLog::has_failed() const {
  return impl_->context.lifecycle().has_failed();
}

void PartitionLog::on_roll(std::function<void(Offset)> callback) {
  impl_->context.listeners().on_roll(std::move(callback));
}

void PartitionLog::on_failure(std::function<void(const Error&)> callback) {
  impl_->context.listeners().on_failure(std::move(callback));
}

// --- deleting records ---

Result<void> PartitionLog::advance_log_start(Offset to) {
  return impl_->truncator.advance_log_start(to);
}
Result<void> PartitionLog::truncate_to(Offset offset) {
  return impl_->truncator.truncate_to(offset);
}
Result<void> PartitionLog::truncate_as_follower(Offset offset) {
  return impl_->truncator.truncate_as_follower(offset);
}
Result<void> PartitionLog::truncate_fully_and_start_at(Offset offset) {
  return impl_->truncator.truncate_fully_and_start_at(offset);
}
Result<bool> PartitionLog::retention_due(TimestampMs now) {
  return impl_->retention.retention_due(now);
}
Result<std::vector<RetentionVerdict>> PartitionLog::apply_retention(TimestampMs now) {
  return impl_->retention.apply_retention(now);
}
Result<std::vector<RetentionVerdict>> PartitionLog::explain_retention(TimestampMs now) const {
  return impl_->retention.explain_retention(now);
}
std::optional<Offset> PartitionLog::first_segment_base() const {
  return impl_->retention.first_segment_base();
}
void PartitionLog::on_retired(std::function<void(DurationMs)> callback) {
  impl_->deleter.on_retired(std::move(callback));
}
Result<void> PartitionLog::remove_retired_files() {
  return impl_->deleter.remove_due();
}
std::vector<RetiredFiles> PartitionLog::retired_files() const {
  return impl_->deleter.retired();
}

// --- repairs ---

void PartitionLog::on_index_damage(std::function<void()> callback) {
  impl_->context.listeners().on_repair_request(std::move(callback));
}

Result<void> PartitionLog::repair_indexes() {
  TRY(rebuild_log_indexes(impl_->context, impl_->segments, IndexSelection::suspect));
  return {};
}

Result<std::size_t> PartitionLog::rebuild_indexes() {
  return rebuild_log_indexes(impl_->context, impl_->segments, IndexSelection::all);
}

Result<bool> PartitionLog::check_files() {
  return impl_->missing_files.check_files();
}
void PartitionLog::check_recent_appends() {
  impl_->missing_files.check_recent_appends();
  impl_->verify_grown_segment();
}

// --- the cleaner and the mover ---

Result<CleanableFacts> PartitionLog::cleanable_facts(std::optional<Offset> checkpoint) const {
  return impl_->cleaner.cleanable_facts(checkpoint);
}

CleaningView PartitionLog::view_for_cleaning() const {
  return impl_->cleaner.view_for_cleaning();
}

Result<void> PartitionLog::trust_txn_indexes(const CleaningView& view, Offset end) const {
  return impl_->verifier.verify_up_to(*view.segments, end);
}

Result<void> PartitionLog::replace_segments(const CleaningView& view, const SegmentList& old,
                                            const SegmentList& fresh) {
  return impl_->cleaner.replace_segments(view, old, fresh);
}

Result<ByteCount> PartitionLog::copy_into(LogCopy& copy, ByteCount at_most) const {
  return impl_->mover.copy_into(copy, at_most);
}

Result<void> PartitionLog::move_into(LogCopy& copy, const io::Path& directory, const io::Path& old_becomes,
                                     ByteCount at_most) {
  Result<void> moved = impl_->mover.move_into(copy, directory, old_becomes, at_most);
  // The move could not be undone, so the log has failed in the directory that it was to leave.
  if (!moved && copy.must_stay) {
    impl_->context.listeners().notify_failure(Error{Errc::io, impl_->context.lifecycle().rejection().what});
  }
  return moved;
}

Result<void> PartitionLog::rename_directory(const io::Path& to) {
  return impl_->mover.rename_directory(to);
}

}  // namespace cordwood::storage
