#include "storage/repair/hole_transactions.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <vector>

#include "record/control_record.h"
#include "storage/health/lost_files.h"
#include "storage/index/txn_index_audit.h"

namespace cordwood::storage {
namespace {

Result<HoleTransactions> transactions_before(HeldLog& log, const std::set<Offset>& snapshots, Offset end) {
  HoleTransactions transactions;
  Offset offset = TRY(log.local_start());
  for (auto at = std::make_reverse_iterator(snapshots.upper_bound(end)); at != snapshots.rend() && *at >= offset;
       ++at) {
    const auto producers = TRY(read_sound_snapshot(log.fs(), log.directory(), *at));
    if (!producers) continue;
    for (const ProducerEntry& one : *producers)
      transactions[one.producer_id] = {one.current_txn_first_offset.has_value(), one.epoch};
    offset = *at;
  }
  while (offset < end) {
    const HeldLog::Read read = TRY(log.read(offset));
    if (read.hole_end && *read.hole_end <= end)
      return Error{Errc::corrupt, fmt::format("offset {} is missing too", offset)};
    offset = end;
    const ReplicatedBatches found = split_replicated_batches(read.batches);
    for (const BatchToAppend& batch : found.batches) {
      offset = next(batch.info.last_offset);
      if (offset <= end) track_transaction(transactions, batch);
    }
  }
  return transactions;
}

}  // namespace

void track_transaction(HoleTransactions& transactions, const BatchToAppend& batch) {
  if (!batch.has_producer_id() || !batch.header.is_transactional()) return;
  transactions[batch.header.producer_id] = {!batch.is_control(), batch.header.producer_epoch};
}

Result<HoleTransactions> find_doubtful_transactions(HeldLog& log, const recovery::Facts& facts,
                                                    const HoleTransactions& staged) {
  const std::vector<io::DirectoryEntry> entries = TRY(log.fs().list(log.directory()));
  const std::set<Offset> snapshots = offsets_of_files(entries, SegmentFileKind::snapshot);
  HoleTransactions transactions = TRY(transactions_before(log, snapshots, facts.missing->from));
  for (const auto& [producer, transaction] : staged) transactions[producer] = transaction;
  if (const auto later = snapshots.lower_bound(facts.missing->to); later != snapshots.end()) {
    const auto producers = TRY(read_sound_snapshot(log.fs(), log.directory(), *later));
    for (const ProducerEntry& one : producers.value_or(std::vector<ProducerEntry>())) {
      if (one.current_txn_first_offset.value_or(recovery::kNoEnd) < facts.progress.cursor)
        transactions.erase(one.producer_id);
    }
  }
  std::erase_if(transactions, [](const auto& entry) { return !entry.second.is_open; });
  return transactions;
}

Result<void> stage_substitutes(HeldLog& log, const Hole& hole, const recovery::Facts& facts, Offset end,
                               HoleTransactions& staged) {
  const ByteVector bytes = TRY(log.read_substitutes(hole));
  const std::vector<BatchToAppend> written = split_replicated_batches(bytes).batches;
  std::map<Offset, ByteVector> batches;
  Offset offset = facts.progress.cursor;
  for (const auto& [producer, transaction] : TRY(find_doubtful_transactions(log, facts, staged))) {
    const auto marker =
        std::ranges::find(written, producer, [](const BatchToAppend& one) { return one.header.producer_id; });
    // The command has judged a transaction only if it saw all of its batches.
    const bool was_judged = !staged.contains(producer);
    if (offset == end || (was_judged && marker == written.end())) continue;
    record::ControlType type = record::ControlType::abort;
    if (was_judged)
      type = TRY(record::read_marker(record::BatchView(marker->bytes))).value_or(record::MarkerBatch{type}).type;
    batches[offset] =
        record::make_marker_batch({.offset = offset,
                                   .producer_id = ProducerId{producer},
                                   .producer_epoch = ProducerEpoch{transaction.producer_epoch},
                                   .type = type,
                                   .coordinator_epoch = 0,
                                   .timestamp = written.empty() ? kNoTimestamp : written.front().info.max_timestamp});
    offset = next(offset);
  }
  for (const BatchToAppend& one : written) {
    if (one.info.base_offset >= offset && one.info.last_offset < end)
      batches[one.info.base_offset] = {one.bytes.begin(), one.bytes.end()};
  }
  const std::int32_t known = written.empty() ? hole.epoch_after : written.front().info.leader_epoch;
  const LeaderEpoch epoch{facts.progress.epoch >= 0 ? facts.progress.epoch : known};
  for (auto& [base, batch] : batches) {
    const BatchToAppend stamped = stamp_batch(batch, base, epoch);
    TRY(log.stage({&stamped, 1}));
    track_transaction(staged, stamped);
  }
  return {};
}

}  // namespace cordwood::storage
