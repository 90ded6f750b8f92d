#include "storage/log/write/append_batches.h"

#include <algorithm>

#include "base/threads/spares.h"
#include "record/control_record.h"
#include "record/walk.h"

namespace cordwood::storage {
namespace {

// As many pieces as one pwritev of io/posix_file.cc takes.
constexpr std::size_t kMaxGatheredBatches = 64;

AppendFault to_append_fault(ProducerFault fault) {
  switch (fault) {
    case ProducerFault::none:
      return AppendFault::none;
    case ProducerFault::out_of_order_sequence:
      return AppendFault::out_of_order_sequence;
    case ProducerFault::invalid_producer_epoch:
      return AppendFault::invalid_producer_epoch;
    case ProducerFault::invalid_txn_state:
      return AppendFault::invalid_txn_state;
    case ProducerFault::transaction_coordinator_fenced:
      return AppendFault::transaction_coordinator_fenced;
  }
  return AppendFault::storage_error;
}

// The COMMIT or ABORT marker of a control batch. Other control batches have none, nor do those that were emptied.
// A marker of our own coordinators always parses. A replicated one that does not was stored like this by its leader.
std::optional<record::MarkerBatch> transaction_marker_in(const BatchToAppend& batch) {
  if (!batch.is_control()) return std::nullopt;
  const Result<std::optional<record::MarkerBatch>> marker = record::read_marker(record::BatchView(batch.bytes));
  if (!marker || !*marker) return std::nullopt;
  const record::ControlType type = (*marker)->type;
  return type == record::ControlType::abort || type == record::ControlType::commit ? *marker : std::nullopt;
}

}  // namespace

BatchToAppend stamp_batch(MutableBytesView batch, Offset base_offset, LeaderEpoch leader_epoch) {
  record::set_last_offset(batch, {base_offset.value + record::BatchView(batch).header().last_offset_delta});
  record::set_leader_epoch(batch, leader_epoch.value);
  const record::BatchView view(batch);
  return {.info = {.size = {std::ssize(batch)},
                   .base_offset = base_offset,
                   .last_offset = view.last_offset(),
                   .max_timestamp = view.max_timestamp(),
                   .leader_epoch = leader_epoch.value},
          .header = view.header(),
          .bytes = batch};
}

void ReplicatedBatches::keep_first(std::size_t count) {
  for (; batches.size() > count; batches.pop_back()) bytes = bytes.first(bytes.size() - batches.back().bytes.size());
}

ReplicatedBatches split_replicated_batches(BytesView bytes) {
  ReplicatedBatches split;
  bool is_ordered = true;
  BytesView rest = bytes;
  while (rest.size() >= record::kMagicPrefix) {
    const Result<record::EntryPrefix> prefix = record::read_prefix(rest);
    if (prefix && prefix->total_size() > ByteCount{std::ssize(rest)}) break;
    const Result<record::EntryInfo> info =
        prefix ? record::check_entry(rest) : Result<record::EntryInfo>(prefix.error());
    if (!info) {
      split.error = info.error();
      break;
    }
    const Offset previous = split.batches.empty() ? Offset{-1} : split.batches.back().info.last_offset;
    is_ordered =
        previous < info->base_offset && info->base_offset <= info->last_offset && info->last_offset < Offset{INT64_MAX};
    if (!is_ordered) break;
    BatchToAppend batch;
    batch.bytes = rest.first(static_cast<std::size_t>(info->size.value));
    batch.info = {FilePosition{0},   info->size,          info->magic, info->base_offset,
                  info->last_offset, info->max_timestamp, -1};
    if (info->header) {
      batch.header = *info->header;
      batch.info.leader_epoch = info->header->partition_leader_epoch;
    }
    split.batches.push_back(batch);
    rest = rest.subspan(batch.bytes.size());
  }
  split.bytes = bytes.first(bytes.size() - rest.size());
  split.is_valid = is_ordered && !split.error;
  // No CRC covers a base offset, so either of two batches that are out of order may be the wrong one.
  if (!is_ordered && !split.batches.empty()) split.keep_first(split.batches.size() - 1);
  return split;
}

std::size_t count_replicated_run(RollCandidate active, std::span<const BatchToAppend> batches, const LogConfig& config,
                                 TimestampMs now) {
  if (active.size == ByteCount{0}) active.rolling_timestamp = batches.front().info.max_timestamp;
  std::size_t count = 0;
  for (; count < batches.size(); ++count) {
    const BatchInfo& info = batches[count].info;
    if (info.leader_epoch != batches.front().info.leader_epoch || info.magic != batches.front().info.magic) break;
    const RollAppend append{info.size, std::max(kNoTimestamp, info.max_timestamp), info.last_offset};
    if (should_roll(active, append, config, now) != RollReason::none) break;
    active.size += info.size;
    // A batch adds at most one entry to each index.
    ++active.offset_index_entries;
    ++active.time_index_entries;
  }
  return std::max<std::size_t>(count, 1);
}

std::optional<ProducerRejection> check_producers(const ProducerState& producers, std::span<const BatchToAppend> batches,
                                                 AppendOrigin origin, const TransactionRules& rules) {
  for (const BatchToAppend& batch : batches) {
    if (!batch.has_producer_id()) continue;
    if (origin == AppendOrigin::client && !batch.is_control()) {
      if (const std::optional<CachedBatch> original = producers.find_duplicate(batch.header)) {
        return ProducerRejection{.duplicate_of = original};
      }
    }
    std::optional<std::int32_t> coordinator_epoch;
    if (const auto marker = transaction_marker_in(batch)) coordinator_epoch = marker->marker.coordinator_epoch;
    const ProducerFault fault = producers.check(batch.header, origin, coordinator_epoch, rules);
    if (fault != ProducerFault::none) return ProducerRejection{.fault = to_append_fault(fault)};
  }
  return std::nullopt;
}

std::optional<ProducerRejection> check_verified_producer(const ProducerState& producers,
                                                         const PendingVerifications& verifications,
                                                         const BatchToAppend& batch, AppendOrigin origin,
                                                         const TransactionRules& rules) {
  const std::optional<ProducerRejection> rejection = check_producers(producers, std::span(&batch, 1), origin, rules);
  // Kafka's order: a duplicate, the epoch, the guard, the sequence number.
  if (rejection && (rejection->duplicate_of || rejection->fault == AppendFault::invalid_producer_epoch))
    return rejection;
  const ProducerFault fault = verifications.check(producers, batch.header, origin, rules);
  return fault == ProducerFault::none ? rejection : ProducerRejection{.fault = to_append_fault(fault)};
}

std::int64_t count_aborts(const ProducerState& producers, std::span<const BatchToAppend> batches) {
  std::int64_t aborts = 0;
  for (std::size_t i = 0; i < batches.size(); ++i) {
    const std::optional<record::MarkerBatch> marker = transaction_marker_in(batches[i]);
    if (!marker || marker->type != record::ControlType::abort) continue;
    const std::int64_t producer_id = batches[i].header.producer_id;
    const auto opens_transaction = [&](const BatchToAppend& batch) {
      return batch.info.magic == 2 && batch.header.is_transactional() && !batch.is_control() &&
             batch.header.producer_id == producer_id;
    };
    const auto known = producers.producers().find(producer_id);
    const bool is_open = known != producers.producers().end() && known->second.current_txn_first_offset;
    if (is_open || std::ranges::any_of(batches.first(i), opens_transaction)) ++aborts;
  }
  return aborts;
}

GatheredRun::GatheredRun(const RollCandidate& active, Offset log_end, const LogConfig& config,
                         const ProducerState& producers, TimestampMs now)
    : active_(active),
      next_offset_(log_end),
      config_(config),
      producers_(producers),
      now_(now),
      batches_(take_spare<std::vector<BatchToAppend>>()) {}

void GatheredRun::reserve(std::size_t count) {
  batches_.reserve(std::min(count, kMaxGatheredBatches));
}

bool GatheredRun::add(MutableBytesView batch, LeaderEpoch leader_epoch, AppendOrigin origin) {
  if (batches_.size() == kMaxGatheredBatches) return false;
  const BatchToAppend stamped = stamp_batch(batch, next_offset_, leader_epoch);
  if (stamped.is_control()) return false;
  const BatchInfo& info = stamped.info;
  const RollAppend append{info.size, std::max(kNoTimestamp, info.max_timestamp), info.last_offset};
  if (should_roll(active_, append, config_, now_) != RollReason::none) return false;
  if (stamped.has_producer_id() && !is_accepted_from_producer(stamped, origin)) return false;
  batches_.push_back(stamped);
  next_offset_ = next(info.last_offset);
  active_.size += info.size;
  // A batch adds at most one entry to each index.
  ++active_.offset_index_entries;
  ++active_.time_index_entries;
  return true;
}

// The producer state does not know the batches of the run. So a producer's further batch joins only if it plainly
// continues the previous one. Any other is appended alone, and is then checked against the updated state.
bool GatheredRun::is_accepted_from_producer(const BatchToAppend& batch, AppendOrigin origin) const {
  const record::BatchHeader& header = batch.header;
  const auto previous = std::find_if(batches_.rbegin(), batches_.rend(), [&](const BatchToAppend& earlier) {
    return earlier.header.producer_id == header.producer_id;
  });
  if (previous == batches_.rend()) return !check_producers(producers_, std::span(&batch, 1), origin, {});
  return header.producer_epoch == previous->header.producer_epoch &&
         header.is_transactional() == previous->header.is_transactional() &&
         header.base_sequence == std::int64_t{previous->header.last_sequence()} + 1 &&
         !producers_.find_duplicate(header);
}

}  // namespace cordwood::storage
