#include "broker/share_fetch/record_fetch.h"

#include <algorithm>
#include <utility>

#include "broker/replication/partition.h"
#include "broker/storage_errors.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::broker::share_fetch {
namespace {

using protocol::ErrorCode;

// Kafka's rotation can skip a partition forever, for example one of two when every second request is a
// ShareAcknowledge. A partition goes first after this many responses without its records, or one per partition if that
// is more.
constexpr std::size_t kMaxTimesSkipped = 8;

Offset visible_end_for(const FetchTarget& target) {
  const storage::PartitionLog& log = *target.open->partition->log();
  return target.is_read_committed ? log.last_stable_offset() : log.high_watermark();
}

// The records of the slice that have never been delivered, as far as the window has space for them.
std::int64_t new_records_in(const LogSlice& slice, const FetchPosition& position) {
  if (slice.batches.empty() || !slice.aborted.empty()) return 0;
  const Offset first = std::max({position.offset, position.window_end, slice.batches.front().base_offset});
  return std::clamp<std::int64_t>(slice.batches.back().last_offset.value + 1 - first.value, 0, position.capacity);
}

bool has_changed_since_survey(const FetchTarget& target) {
  const OpenPartition& open = *target.open;
  if (open.state->phase() != target.phase || !open.is_current()) return true;
  const std::optional<FetchPosition> position = open.state->fetch_position();
  if (!position || !target.position) return position.has_value() != target.position.has_value();
  return position->offset != target.position->offset || visible_end_for(target) != target.visible_end;
}

}  // namespace

RecordFetch::RecordFetch(FetchTargets targets, const FetchLimits& limits, std::int32_t session_epoch)
    : targets_(std::move(targets)), limits_(limits) {
  for (FetchTarget& target : targets_) {
    if (target.is_rotated) order_.push_back(&target);
  }
  if (order_.empty()) return;
  std::ranges::sort(order_, {}, [](const FetchTarget* target) { return target->entry.rank; });
  std::ranges::rotate(order_, order_.begin() + std::max(session_epoch, 0) % std::ssize(order_));
  const auto starved =
      std::ranges::max_element(order_, {}, [](const FetchTarget* target) { return target->entry.times_skipped; });
  if ((*starved)->entry.times_skipped >= std::max(kMaxTimesSkipped, order_.size())) {
    std::rotate(order_.begin(), starved, starved + 1);
  }
  std::erase_if(order_, [](const FetchTarget* target) { return !target->open; });
}

void RecordFetch::note_write(const PartitionKey& key) {
  const auto target =
      std::ranges::lower_bound(targets_, key, {}, [](const FetchTarget& each) { return each.entry.key; });
  if (target != targets_.end() && target->entry.key == key) target->follows_write = true;
}

void RecordFetch::survey() {
  attempt_ = {};
  std::int64_t readable = 0;
  for (FetchTarget* target : order_) {
    survey(*target);
    if (target->position) ++readable;
  }
  if (readable == 0) return;
  attempt_.max_bytes_each = {std::max<std::int64_t>(1, limits_.max_bytes.value / readable)};
  // The shares of max_bytes are rounded down, which must not put min_bytes out of reach.
  attempt_.min_bytes = std::min(limits_.min_bytes, ByteCount{attempt_.max_bytes_each.value * readable});
}

void RecordFetch::survey(FetchTarget& target) {
  SharePartition& state = *target.open->state;
  target.slice.reset();
  target.position.reset();
  if (!target.open->is_current()) state.fence();
  target.phase = state.phase();
  if (target.phase == SharePartition::Phase::fenced) {
    // After a failed load the fetch waits on, as in Kafka, so that the client does not repeat it in a tight loop.
    target.error = state.load_error().error;
    attempt_.is_due |= target.error == ErrorCode::NONE;
    return;
  }
  target.position = state.fetch_position();
  if (!target.position) return;
  target.is_read_committed = state.is_read_committed();
  target.visible_end = visible_end_for(target);
  if (limits_.max_bytes.value < 0) {
    // Kafka has no better code for it.
    target.error = ErrorCode::UNKNOWN_SERVER_ERROR;
    attempt_.is_due = true;
  }
}

std::optional<RecordFetch::DiskRead> RecordFetch::read() {
  while (attempt_.next < order_.size()) {
    if (attempt_.has_batches && attempt_.certain_records >= limits_.max_records && is_enough()) break;
    const FetchTarget& target = *order_[attempt_.next];
    if (target.error != ErrorCode::NONE || !target.has_unread_records()) {
      ++attempt_.next;
      continue;
    }
    const SliceOptions options{.position = *target.position,
                               .max_records = std::max<std::int64_t>(1, limits_.max_records - attempt_.certain_records),
                               .min_bytes = limits_.min_bytes,
                               .max_bytes = attempt_.max_bytes_each,
                               .expected_bytes = {target.open->last_read_bytes.load(std::memory_order_relaxed)},
                               .at_least_one_batch = !attempt_.has_batches,
                               .is_read_committed = target.is_read_committed};
    Result<LogSlice> slice = read_slice(*target.open->partition->log(), options, ReadMode::cached_only);
    // A disk error is repeated on the I/O pool, which may take the directory offline.
    if (!slice && slice.error().code != Errc::out_of_range) return DiskRead{target.open->partition, options};
    if (!slice && target.open->partition->log()->tiering().is_only_remote(options.position.offset)) {
      return DiskRead{target.open->partition, options, true};
    }
    finish_read(std::move(slice));
  }
  return std::nullopt;
}

void RecordFetch::finish_read(Result<LogSlice> slice) {
  FetchTarget& target = *order_[attempt_.next++];
  OpenPartition& open = *target.open;
  if (!slice) {
    attempt_.is_due = true;
    if (slice.error().code == Errc::out_of_range) {
      open.state->move_log_start(open.partition->log()->log_start_offset());
    } else if (open.is_current()) {
      target.error = error_code_of(slice.error().code);
    }
    return;
  }
  attempt_.available += slice->available;
  if (slice->batches.empty()) return;
  open.last_read_bytes.store(slice->range.size.value, std::memory_order_relaxed);
  attempt_.has_batches = true;
  attempt_.is_due |= slice->is_in_closed_segment;
  attempt_.certain_records += new_records_in(*slice, *target.position);
  target.slice = std::move(*slice);
}

void RecordFetch::fail_read(ErrorCode error) {
  if (error == ErrorCode::OFFSET_OUT_OF_RANGE) return finish_read(Error{Errc::out_of_range, {}});
  FetchTarget& target = *order_[attempt_.next++];
  attempt_.is_due = true;
  if (target.open->is_current()) target.error = error;
}

bool RecordFetch::is_enough() const {
  return attempt_.is_due || (attempt_.min_bytes && attempt_.available >= *attempt_.min_bytes);
}

ByteCount RecordFetch::expected_bytes() const {
  ByteCount bytes;
  std::int64_t wanted = limits_.max_records;
  for (const FetchTarget* target : order_) {
    if (wanted <= 0) break;
    if (!target->slice) continue;
    const LogSlice& slice = *target->slice;
    const Offset first = std::max(target->position->offset, slice.batches.front().base_offset);
    const Offset last = std::min(Offset{first.value + wanted - 1}, slice.batches.back().last_offset);
    bytes += slice.cut(first, last).size;
    wanted -= last.value - first.value + 1;
  }
  return bytes;
}

bool RecordFetch::acquire(std::string_view member_id) {
  std::int64_t wanted = limits_.max_records;
  bool has_result = attempt_.is_due || !attempt_.has_batches || wanted <= 0;
  for (FetchTarget* target : order_) {
    if (wanted <= 0) break;
    // A broker that has stopped leading since the survey may have read the records of another leader.
    if (!target->slice || !target->open->is_current()) continue;
    const LogSlice& slice = *target->slice;
    Acquired acquired = target->open->state->acquire({.member_id = member_id,
                                                      .mode = limits_.mode,
                                                      .batch_size = limits_.batch_size,
                                                      .max_records = static_cast<std::int32_t>(wanted),
                                                      .fetch_offset = target->position->offset,
                                                      .batches = {slice.batches.data(), slice.batches.size()},
                                                      .aborted = slice.aborted,
                                                      .follows_write = target->follows_write});
    // As in Kafka, records that were all aborted end the wait with an empty response.
    has_result |= !acquired.ranges.empty() || !slice.aborted.empty();
    if (acquired.ranges.empty()) continue;
    wanted -= acquired.count;
    target->records = slice.cut(acquired.ranges.front().first_offset, acquired.ranges.back().last_offset);
    target->acquired = std::move(acquired.ranges);
  }
  return has_result;
}

void RecordFetch::watch(const BoundFunction& wake) {
  is_watching_ = true;
  bool has_changed = false;
  for (FetchTarget* target : order_) {
    if (target->phase == SharePartition::Phase::fenced) continue;
    OpenPartition& open = *target->open;
    target->follows_write = false;
    target->state_waiter = open.state->add_waiter(wake);
    // New records are of no use to a window that is full or loading.
    target->log_waiter = open.partition->add_waiter({.high_watermark = target->position.has_value()}, wake);
    has_changed = has_changed || has_changed_since_survey(*target);
  }
  if (has_changed) wake();
}

void RecordFetch::unwatch() {
  if (!std::exchange(is_watching_, false)) return;
  for (const FetchTarget* target : order_) {
    if (target->phase == SharePartition::Phase::fenced) continue;
    target->open->state->remove_waiter(target->state_waiter);
    target->open->partition->remove_waiter(target->log_waiter);
  }
}

}  // namespace cordwood::broker::share_fetch
