#include "storage/log/write/log_appender.h"

#include <algorithm>
#include <utility>

#include "base/threads/spares.h"
#include "record/control_record.h"
#include "storage/full_disk.h"
#include "storage/segment/open_files.h"

namespace cordwood::storage {
namespace {

TransactionRules rules_of_batch(std::span<const TransactionRules> rules, std::size_t index) {
  return rules.empty() ? TransactionRules() : rules[index];
}

}  // namespace

// run() and append() are inlined because the processor mispredicts every return that follows a system call.
template <class Attempt>
[[gnu::always_inline]] inline AppendResult LogAppender::run(const Attempt& attempt, DueFlush due_flush) {
  const LogLifecycle& lifecycle = context_.lifecycle();
  AppendResult result;
  Offset active_base{0};
  while (true) {
    // The first check keeps appends to a failed log from queueing behind a thread that waits for the disk.
    if (lifecycle.has_failed()) break;
    bool is_finished = true;
    {
      AppendLock lock(segments_.locks());
      if (lifecycle.is_closed()) break;
      const Result<Progress> progress = attempt(result);
      if (progress) {
        is_finished = *progress == Progress::finished;
      } else {
        const bool rolled = result.rolled;
        result = handle_error(progress.error(), segments_.published());
        result.rolled = rolled;
      }
      active_base = segments_.active().base_offset();
    }
    if (!is_finished) {
      std::optional<AppendResult> failure = verify_active_segment();
      if (!failure) continue;
      result = std::move(*failure);
    }
    if (result.rolled || result.fault == AppendFault::storage_error || result.flush_to) {
      finish(result, active_base, due_flush);
    }
    return result;
  }
  result = storage_error(lifecycle.rejection());
  return result;
}

[[gnu::always_inline]] inline Result<LogAppender::Progress> LogAppender::append(BytesView bytes,
                                                                                std::span<const BatchToAppend> batches,
                                                                                AppendOrigin origin,
                                                                                const TransactionRules& rules,
                                                                                AppendResult& result) {
  result.log_start_offset = segments_.log_start();
  TRY(note_epochs(batches));
  const ByteCount size{std::ssize(bytes)};
  if (size > context_.locked_config().segment_bytes) {
    result.fault = AppendFault::record_list_too_large;
    return Progress::finished;
  }
  // As in Kafka, a rejected append still rolls. It does not roll over a gap in the offsets, because the active segment
  // would then begin above the log end.
  const bool is_over_gap = batches.front().info.base_offset > segments_.end().offset;
  if (!is_over_gap) result.rolled = TRY(steps_.roller.prepare_for(batches, size));
  if (const std::optional<ProducerRejection> rejection = check(batches, origin, rules)) {
    reject(*rejection, result);
    return Progress::finished;
  }
  if (is_over_gap) result.rolled = TRY(steps_.roller.prepare_for(batches, size));
  // A marker may add to the transaction index, which must have all earlier entries first. A new segment is trusted,
  // so an append that has rolled is never repeated.
  if (std::ranges::any_of(batches, &BatchToAppend::is_control) && !steps_.verifier.is_verified(segments_.active())) {
    return Progress::needs_verification;
  }
  TRY(write(std::span(&bytes, 1), batches, result));
  for (const BatchToAppend& batch : batches) {
    if (batch.has_producer_id()) ledger_.verifications().note_appended(batch.header, rules);
  }
  return Progress::finished;
}

AppendResult LogAppender::append_as_leader(MutableBytesView batch, LeaderEpoch leader_epoch, AppendOrigin origin,
                                           const TransactionRules& rules, DueFlush due_flush) {
  CHECK(batch.size() >= record::kHeaderSize, "a batch of {} bytes was not validated", batch.size());
  const auto attempt = [&](AppendResult& result) REQUIRES(kAppendLock) {
    const record::TimestampType type = context_.locked_config().message_timestamp_type;
    if (type == record::TimestampType::log_append_time && origin == AppendOrigin::coordinator) {
      record::set_max_timestamp(batch, type, context_.clock().now());
    }
    const BatchToAppend stamped = stamp_batch(batch, segments_.end().offset, leader_epoch);
    return append(batch, std::span(&stamped, 1), origin, rules, result);
  };
  return run(attempt, due_flush);
}

AppendResult LogAppender::append_as_follower(BytesView batches) {
  if (context_.lifecycle().has_failed()) return storage_error(context_.lifecycle().rejection());
  const ReplicatedBatches split = split_replicated_batches(batches);
  if (split.batches.empty() || !split.is_valid) {
    return {.fault = split.is_valid ? AppendFault::none : AppendFault::offsets_out_of_order,
            .error = split.error,
            .log_start_offset = segments_.log_start()};
  }
  bool is_repeat = false;
  const auto attempt = [&](AppendResult& result) REQUIRES(kAppendLock) -> Result<Progress> {
    // Noting an epoch after a later one would forget where it began.
    if (std::exchange(is_repeat, true)) TRY(ledger_.epochs().truncate_from_end(segments_.end().offset));
    if (split.batches.front().info.base_offset >= segments_.end().offset) {
      return append(split.bytes, split.batches, AppendOrigin::replication, {}, result);
    }
    result = {.fault = AppendFault::offsets_out_of_order, .log_start_offset = segments_.log_start()};
    return Progress::finished;
  };
  return run(attempt, DueFlush::by_append);
}

Result<void> LogAppender::note_epochs(std::span<const BatchToAppend> batches) {
  LogEpochs& epochs = ledger_.epochs();
  for (const BatchToAppend& batch : batches) {
    if (batch.info.magic < 2) {
      if (epochs.latest()) TRY(epochs.clear());
    } else if (batch.info.leader_epoch >= 0) {
      TRY(epochs.assign(LeaderEpoch{batch.info.leader_epoch}, batch.info.base_offset));
    }
  }
  return {};
}

std::optional<ProducerRejection> LogAppender::check(std::span<const BatchToAppend> batches, AppendOrigin origin,
                                                    const TransactionRules& rules) {
  const ProducerState& producers = ledger_.producers();
  const BatchToAppend& first = batches.front();  // Only a follower appends several.
  if (origin != AppendOrigin::replication && first.has_producer_id() &&
      ledger_.verifications().applies_to(producers, first.header, rules)) {
    return check_verified_producer(producers, ledger_.verifications(), first, origin, rules);
  }
  return check_producers(producers, batches, origin, rules);
}

void LogAppender::reject(const ProducerRejection& rejection, AppendResult& result) const {
  result.fault = rejection.fault;
  if (!rejection.duplicate_of) return;
  const CachedBatch& original = *rejection.duplicate_of;
  result.duplicate = true;
  result.base_offset = original.first_offset();
  result.last_offset = original.last_offset;
  result.duplicate_timestamp = original.timestamp;
  // The original append may still wait for its flush. The retry must not be acknowledged before it.
  if (durability_.awaits_flush(original.last_offset)) result.flush_to = next(original.last_offset);
}

Result<void> LogAppender::write(std::span<const BytesView> pieces, std::span<const BatchToAppend> batches,
                                AppendResult& result) {
  Segment& active = segments_.active();
  FilePosition position{active.size().value};
  Reused<std::vector<BatchInfo>> infos;
  for (const BatchToAppend& batch : batches) {
    infos.emplace_back(batch.info).position = position;
    position += batch.info.size;
  }
  // An aborted transaction without an index entry would be served. So disk space and a descriptor for the entry are
  // secured before the marker is written.
  std::shared_ptr<TxnIndex> kept_open;
  if (const std::int64_t aborts = count_aborts(ledger_.producers(), batches); aborts > 0) {
    segments_.locks().expect_io();
    kept_open = TRY(active.reserve_aborted(aborts));
  }
  TRY(active.append(pieces, infos));
  if (active.has_lost_index()) context_.listeners().request_repair();
  if (headroom_ && !headroom_->take(position - infos.front().position)) context_.lifecycle().set_short_of_space(true);

  result.base_offset = batches.front().info.base_offset;
  result.last_offset = batches.back().info.last_offset;
  // The end moves before anything else can fail, so that no later append uses these offsets again.
  const Offset new_end = next(result.last_offset);
  if (durability_.note_append(new_end, context_.locked_config().flush_messages)) result.flush_to = new_end;
  segments_.set_end({new_end, active.base_offset(), position});
  return note_producers(batches);
}

Result<void> LogAppender::note_producers(std::span<const BatchToAppend> batches) {
  ProducerState& producers = ledger_.producers();
  for (const BatchToAppend& batch : batches) {
    if (!batch.has_producer_id()) continue;
    const Result<std::optional<CompletedTransaction>> completed = note_batch(producers, batch.header, batch.bytes);
    if (!completed || !*completed || !(*completed)->aborted) continue;
    const CompletedTransaction& aborted = **completed;
    const Result<void> indexed = segments_.active().append_aborted(
        {aborted.producer_id, aborted.first_offset, aborted.last_offset, producers.last_stable_offset_after(aborted)});
    // The marker is in the log already, so even a full disk must fail the log. It can be full here if the file system
    // cannot reserve space.
    if (!indexed) return Error{Errc::io, indexed.error().what, indexed.error().sys_errno};
  }
  producers.set_map_end_offset(next(batches.back().info.last_offset));
  ledger_.publish_first_unstable();
  return {};
}

std::optional<AppendResult> LogAppender::verify_active_segment() {
  const auto list = segments_.published();
  const Result<void> verified = list->empty() ? Result<void>() : steps_.verifier.verify(*list->back());
  if (verified) return std::nullopt;
  AppendLock lock(segments_.locks());
  if (context_.lifecycle().is_closed()) return std::nullopt;  // The next attempt is rejected for that reason.
  return handle_error(verified.error(), list);
}

AppendResult LogAppender::handle_error(const Error& why, const std::shared_ptr<const SegmentList>& tried_on) {
  // If the disk is full or no descriptor is left, nothing was written and the log is as it was.
  if (why.code == Errc::no_space) {
    context_.lifecycle().set_short_of_space(true);
  } else if (!is_out_of_descriptors(why) && !steps_.missing_files.survives(why, tried_on)) {
    context_.lifecycle().fail(why);
  }
  return storage_error(why);
}

AppendResult LogAppender::storage_error(const Error& why) const {
  return {.fault = AppendFault::storage_error, .error = why, .log_start_offset = segments_.log_start()};
}

void LogAppender::finish(AppendResult& result, Offset active_base, DueFlush due_flush) {
  if (result.rolled) context_.listeners().notify_roll(active_base);
  if (result.fault == AppendFault::storage_error && result.error && result.error->code != Errc::no_space) {
    context_.listeners().notify_failure(*result.error);
  }
  if (due_flush == DueFlush::by_caller || !result.flush_to) return;
  const Offset flush_to = *std::exchange(result.flush_to, std::nullopt);
  if (const Result<void> flushed = steps_.flusher.flush_and_report(flush_to, FlushScope::everything); !flushed) {
    const bool rolled = result.rolled;
    result = storage_error(flushed.error());
    result.rolled = rolled;
  }
}

// --- the batches of a leader ---

AppendResult LogAppender::append_replicated(std::span<const BatchToAppend> batches) {
  AppendResult whole{.log_start_offset = segments_.log_start()};
  if (batches.empty()) return whole;
  const Offset base_offset = batches.front().info.base_offset;
  if (base_offset < segments_.end().offset) {
    whole.fault = AppendFault::offsets_out_of_order;
    return whole;
  }
  if (const Result<void> dropped = drop_unused_epoch(batches.front().info); !dropped) {
    return storage_error(dropped.error());
  }
  const auto attempt = [&](AppendResult& result)
                           REQUIRES(kAppendLock) { return append_replicated_run(batches, result); };
  bool rolled = false;
  while (!batches.empty() && whole.fault == AppendFault::none) {
    whole = run(attempt, DueFlush::by_append);
    rolled |= whole.rolled;
  }
  whole.rolled = rolled;
  if (whole.fault == AppendFault::none) whole.base_offset = base_offset;
  return whole;
}

Result<void> LogAppender::drop_unused_epoch(const BatchInfo& next) {
  // An epoch that starts with `next` and is not later is simply replaced, by this append and by a recovery.
  const std::optional<EpochEntry> unused = ledger_.epochs().unused(segments_.end().offset);
  if (!unused) return {};
  if (unused->start_offset == next.base_offset && unused->epoch.value <= next.leader_epoch) return {};
  FilesLock files_lock(segments_.locks());
  {
    AppendLock lock(segments_.locks());
    TRY(context_.lifecycle().check_open());
    TRY(ledger_.epochs().truncate_from_end(segments_.end().offset));
  }
  return ledger_.epochs().save(context_.fs(), context_.directory());
}

Result<LogAppender::Progress> LogAppender::append_replicated_run(std::span<const BatchToAppend>& batches,
                                                                 AppendResult& result) {
  result.log_start_offset = segments_.log_start();
  if (batches.front().info.base_offset < segments_.end().offset) {
    result.fault = AppendFault::offsets_out_of_order;
    return Progress::finished;
  }
  // A new segment starts before a gap if it can. Otherwise a failed write would leave it above the log end.
  BatchToAppend first = batches.front();
  if (first.info.last_offset - segments_.end().offset <= OffsetDelta{INT32_MAX}) {
    first.info.base_offset = segments_.end().offset;
  }
  result.rolled = TRY(steps_.roller.prepare_for(std::span(&first, 1), first.info.size));
  std::size_t count = 1;
  if (batches.size() > 1) {
    const RollCandidate active = TRY(segments_.active().roll_candidate());
    count = count_replicated_run(active, batches, context_.locked_config(), context_.clock().now());
  }
  const std::span<const BatchToAppend> leading = batches.first(count);
  // A new segment is trusted, so an attempt that has rolled is never repeated.
  if (std::ranges::any_of(leading, &BatchToAppend::is_control) && !steps_.verifier.is_verified(segments_.active())) {
    return Progress::needs_verification;
  }
  TRY(note_epochs(leading.first(1)));
  const BytesView last = leading.back().bytes;
  const BytesView bytes(leading.front().bytes.data(), last.data() + last.size());
  TRY(write(std::span(&bytes, 1), leading, result));
  for (const BatchToAppend& batch : leading) {
    if (batch.has_producer_id()) ledger_.verifications().note_appended(batch.header, {});
  }
  batches = batches.subspan(count);
  return Progress::finished;
}

// --- several batches in one write ---

std::vector<BatchToAppend> LogAppender::gather(std::span<const MutableBytesView> batches, LeaderEpoch leader_epoch,
                                               AppendOrigin origin, std::span<const TransactionRules> rules) {
  Segment& active = segments_.active();
  // The first append to a segment creates its index files and fixes the timestamp from which it ages.
  if (context_.lifecycle().is_closed() || segments_.must_roll() || active.empty() || !active.is_prepared_for_append()) {
    return {};
  }
  const Result<RollCandidate> candidate = active.roll_candidate();
  if (!candidate) return {};
  GatheredRun gathered(*candidate, segments_.end().offset, context_.locked_config(), ledger_.producers(),
                       context_.clock().now());
  gathered.reserve(batches.size());
  for (std::size_t i = 0; i < batches.size(); ++i) {
    // A batch that takes part in a verification is appended alone.
    if (!rules.empty() || ledger_.verifications().size() > 0) {
      const record::BatchHeader header = record::BatchView(batches[i]).header();
      if (ledger_.verifications().applies_to(ledger_.producers(), header, rules_of_batch(rules, i))) break;
    }
    if (!gathered.add(batches[i], leader_epoch, origin)) break;
  }
  return std::move(gathered).take();
}

std::size_t LogAppender::append_gathered(std::span<const MutableBytesView> batches, LeaderEpoch leader_epoch,
                                         AppendOrigin origin, std::span<const TransactionRules> rules,
                                         std::span<AppendResult> results) {
  if (context_.lifecycle().has_failed()) return 0;
  AppendResult whole;
  Reused<std::vector<BatchToAppend>> gathered{std::vector<BatchToAppend>()};
  std::int64_t flush_messages = 0;
  {
    AppendLock lock(segments_.locks());
    gathered = Reused(gather(batches, leader_epoch, origin, rules));
    if (gathered.size() < 2 || !note_epochs(std::span(gathered).first(1))) return 0;
    Reused<std::vector<BytesView>> pieces;
    for (const BatchToAppend& batch : gathered) pieces.push_back(batch.bytes);
    whole.log_start_offset = segments_.log_start();
    if (const Result<void> written = write(pieces, gathered, whole); !written) {
      whole = handle_error(written.error(), segments_.published());
    }
    flush_messages = context_.locked_config().flush_messages;
  }
  if (whole.fault == AppendFault::storage_error) finish(whole, Offset{0}, DueFlush::by_caller);
  const Offset durable_end = durability_.durable_end();
  for (std::size_t i = 0; i < gathered.size(); ++i) {
    results[i] = whole;
    if (whole.fault != AppendFault::none) continue;
    results[i].base_offset = gathered[i].info.base_offset;
    results[i].last_offset = gathered[i].info.last_offset;
    // The first batches may have come before a flush was due.
    const Offset own_end = next(gathered[i].info.last_offset);
    const bool is_due = whole.flush_to && own_end - durable_end >= OffsetDelta{flush_messages};
    results[i].flush_to = is_due ? std::optional(own_end) : std::nullopt;
  }
  return gathered.size();
}

void LogAppender::append_all_as_leader(std::span<const MutableBytesView> batches, LeaderEpoch leader_epoch,
                                       AppendOrigin origin, std::span<const TransactionRules> rules,
                                       std::vector<AppendResult>& results) {
  CHECK(rules.empty() || rules.size() == batches.size(), "{} rules for {} batches", rules.size(), batches.size());
  results.assign(batches.size(), {});
  for (std::size_t done = 0; done < batches.size();) {
    const std::span<const MutableBytesView> rest = batches.subspan(done);
    std::size_t count = 0;
    const std::span<const TransactionRules> rest_rules = rules.empty() ? rules : rules.subspan(done);
    if (rest.size() > 1)
      count = append_gathered(rest, leader_epoch, origin, rest_rules, std::span(results).subspan(done));
    if (count == 0) {
      results[done] =
          append_as_leader(rest.front(), leader_epoch, origin, rules_of_batch(rules, done), DueFlush::by_caller);
      count = 1;
    }
    done += count;
    const AppendResult& last = results[done - 1];
    if (last.fault != AppendFault::storage_error) continue;
    std::fill(results.begin() + static_cast<std::ptrdiff_t>(done), results.end(), last);
    return;
  }
}

// --- other operations at the end of the log ---

bool LogAppender::append_may_wait(ByteCount size) const {
  LogLocks& locks = segments_.locks();
  if (locks.try_lock_append()) {
    const bool may_wait = !context_.lifecycle().is_closed() && steps_.roller.may_need_io(size);
    locks.unlock_append();
    return may_wait;
  }
  if (locks.is_append_lock_held_across_io()) return true;
  // The holder is at most writing to the page cache. Without the lock, only the roll by size can be predicted.
  const auto list = segments_.published();
  if (list->empty()) return false;
  return list->back()->append_may_wait() || list->back()->size() > context_.config().segment_bytes - size;
}

bool LogAppender::marker_may_wait(BytesView marker) const {
  const Result<std::optional<record::MarkerBatch>> read = record::read_marker(record::BatchView(marker));
  if (read && *read && (*read)->type == record::ControlType::abort) return true;
  const auto list = segments_.published();
  return !list->empty() && !steps_.verifier.is_verified(*list->back());
}

Result<void> LogAppender::begin_leader_epoch(LeaderEpoch epoch) {
  TRY(context_.lifecycle().check_not_failed());
  AppendLock lock(segments_.locks());
  TRY(context_.lifecycle().check_open());
  Result<void> assigned = ledger_.epochs().assign(epoch, segments_.end().offset);
  if (!assigned && assigned.error().code != Errc::invalid) context_.lifecycle().fail(assigned.error());
  return assigned;
}

Result<void> LogAppender::roll() {
  TRY(context_.lifecycle().check_not_failed());
  Result<void> rolled;
  Offset new_base{0};
  {
    AppendLock lock(segments_.locks());
    TRY(context_.lifecycle().check_open());
    if (segments_.active().empty()) return {};
    const auto tried_on = segments_.published();
    new_base = segments_.end().offset;
    rolled = steps_.roller.roll(new_base);
    if (!rolled) {
      const Error& why = rolled.error();
      if (why.code == Errc::closed || is_shortage(why) || steps_.missing_files.survives(why, tried_on)) return rolled;
      context_.lifecycle().fail(why);
    }
  }
  if (rolled) {
    context_.listeners().notify_roll(new_base);
  } else {
    context_.listeners().notify_failure(rolled.error());
  }
  return rolled;
}

void LogAppender::draw_on(std::shared_ptr<Headroom> headroom) {
  AppendLock lock(segments_.locks());
  headroom_ = std::move(headroom);
}

}  // namespace cordwood::storage
