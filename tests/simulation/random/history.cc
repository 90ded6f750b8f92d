#include "history.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "record/batch.h"
#include "record/control_record.h"
#include "record/record.h"

namespace cordwood::broker::simulation::randomized {
namespace {

WriteId write_id_of(const record::BatchView& batch) {
  WriteId id = 0;
  record::for_each_record(batch, [&](const record::RecordView& first) {
    id = std::stoul(std::string(as_text(*first.value)));
    return record::Walk::stop;
  }).value();
  return id;
}

}  // namespace

const char* to_string(Invariant invariant) {
  switch (invariant) {
    case Invariant::acknowledged_is_kept:
      return "nothing acknowledged is lost";
    case Invariant::written_once_and_in_order:
      return "nothing is duplicated or reordered";
    case Invariant::visible_is_final:
      return "nothing visible changes later";
    case Invariant::only_committed_is_read:
      return "read_committed consumers get exactly the committed records";
    case Invariant::transactions_are_atomic:
      return "transactions are atomic";
    case Invariant::offsets_never_go_back:
      return "committed offsets do not go back";
    case Invariant::candidates_are_complete:
      return "the ISR and the ELR hold all committed records";
    case Invariant::replicas_are_identical:
      return "replicas end up identical";
    case Invariant::errors_are_expected:
      return "no node fails, and clients get no unexpected error";
    case Invariant::cluster_recovers:
      return "the cluster recovers once the faults end";
  }
  return "unknown";
}

void History::violated(Invariant invariant, std::string detail) {
  if (!violation_) violation_ = {invariant, std::move(detail)};
}

WriteId History::add_write(Write write) {
  const WriteId id = writes_.size();
  if (write.transaction) transaction(*write.transaction).writes.push_back(id);
  if (write.is_idempotent) partitions_[write.partition].last_acknowledged.try_emplace(write.producer, Offset{0});
  writes_.push_back(std::move(write));
  return id;
}

void History::acknowledged(WriteId write, Offset base_offset, std::int32_t records) {
  Write& entry = writes_.at(write);
  entry.acknowledged_at = base_offset;
  PartitionHistory& history = partitions_[entry.partition];
  history.committed_end = std::max(history.committed_end, base_offset + OffsetDelta{records});
  history.last_acknowledged[entry.producer] = base_offset;
}

TransactionId History::add_transaction(std::string producer) {
  transactions_.push_back({.producer = std::move(producer)});
  return transactions_.size() - 1;
}

Offset History::fetched(const TopicPartition& partition, NodeId broker, Offset from, Isolation isolation,
                        const protocol::FetchResponse::Partition& response) {
  PartitionHistory& history = partitions_[partition];
  const Offset high_watermark{response.high_watermark};
  history.committed_end = std::max(history.committed_end, high_watermark);
  if (Offset{response.log_start_offset} > history.requested_start) {
    violated(Invariant::acknowledged_is_kept,
             fmt::format("{} starts at {} on broker {}, but deletion was requested only below {}",
                         partition.to_string(), response.log_start_offset, broker, history.requested_start));
  }
  const Offset end = observed(partition, broker, from, response.records ? response.records->bytes : BytesView());
  if (end == from || violation_) return from;
  if (end > high_watermark) {
    violated(Invariant::visible_is_final, fmt::format("broker {} served {} up to {} with a high watermark of {}",
                                                      broker, partition.to_string(), end, high_watermark));
  }
  if (isolation == Isolation::read_committed) {
    CommittedRead read{.broker = broker, .from = from, .end = end};
    for (const FetchedRecord& delivered : read_fetched_records(response, from).value().records) {
      read.delivered.push_back(delivered.offset);
      const WriteId id = std::stoul(delivered.value);
      const std::optional<TransactionId> owner = writes_.at(id).transaction;
      if (!owner || transaction(*owner).is_commit_requested) continue;
      violated(
          Invariant::only_committed_is_read,
          fmt::format("broker {} delivered {} at offset {} before any request to commit it, in a fetch from {} to {}",
                      broker, describe(id), delivered.offset, from, end));
    }
    history.committed_reads.push_back(std::move(read));
  }
  return end;
}

Offset History::observed(const TopicPartition& partition, NodeId broker, Offset from, BytesView batches) {
  PartitionHistory& history = partitions_[partition];
  Offset position = from;
  while (!batches.empty()) {
    const Result<record::BatchView> batch = record::BatchView::parse(batches);
    const Offset first_kept = std::max(position, history.requested_start);
    if (!batch || !batch->crc_is_valid() || batch->base_offset() > first_kept || batch->last_offset() < position) {
      violated(Invariant::visible_is_final,
               fmt::format("broker {} has no valid batch at {} of {}", broker, position, partition.to_string()));
      break;
    }
    batches = batches.subspan(batch->bytes().size());
    position = next(batch->last_offset());
    ByteVector bytes = to_vector(batch->bytes());
    const auto [known, is_new] = history.ledger.try_emplace(batch->base_offset(), bytes);
    if (is_new || known->second == bytes) continue;
    violated(Invariant::visible_is_final,
             fmt::format("offset {} of {} held {}, but on broker {} it holds {}", known->first, partition.to_string(),
                         describe(known->second), broker, describe(bytes)));
  }
  for (auto batch = history.ledger.find(history.gapless_end); batch != history.ledger.end(); ++batch) {
    if (batch->first != history.gapless_end) break;
    history.gapless_end = next(record::BatchView(batch->second).last_offset());
  }
  return position;
}

Offset History::deletable_end(const TopicPartition& partition) {
  const PartitionHistory& history = partitions_[partition];
  Offset end = history.gapless_end;
  for (const auto& [producer, offset] : history.last_acknowledged) end = std::min(end, offset);
  return end;
}

void History::deletion_requested(const TopicPartition& partition, Offset end) {
  Offset& start = partitions_[partition].requested_start;
  start = std::max(start, end);
}

void History::retention_may_delete(const TopicPartition& partition, TimestampMs time) {
  PartitionHistory& history = partitions_[partition];
  auto batch = history.ledger.upper_bound(history.requested_start);
  if (batch != history.ledger.begin()) --batch;
  for (; batch != history.ledger.end() && batch->first < history.gapless_end; ++batch) {
    const record::BatchHeader header = record::BatchView(batch->second).header();
    if (header.next_offset() <= history.requested_start) continue;
    if (header.max_timestamp >= time) return;
    history.requested_start = header.next_offset();
  }
}

std::string History::describe(WriteId id) const {
  const Write& write = writes_.at(id);
  return fmt::format("write {} of {} to {}", id, write.producer, write.partition.to_string());
}

std::string History::describe(const ByteVector& batch) const {
  const record::BatchView view(batch);
  return fmt::format("{} in leader epoch {}", view.header().is_control() ? "a marker" : describe(write_id_of(view)),
                     view.header().partition_leader_epoch);
}

History::Totals History::check(const std::map<std::string, std::int64_t>& group_offsets) {
  Totals totals;
  Placements placements;
  for (const auto& [partition, history] : partitions_) place_writes(partition, placements);
  check_acknowledged(placements, totals);
  check_transactions(placements, group_offsets, totals);
  for (const auto& [partition, history] : partitions_) check_committed_reads(partition, placements);
  return totals;
}

void History::place_writes(const TopicPartition& partition, Placements& placements) {
  std::map<std::string, WriteId> last_write;
  std::map<std::int64_t, std::vector<WriteId>> open_writes;  // by producer id
  Offset position{0};
  for (const auto& [offset, bytes] : partitions_[partition].ledger) {
    const record::BatchView batch(bytes);
    const record::BatchHeader header = batch.header();
    if (offset != std::exchange(position, header.next_offset())) {
      violated(Invariant::visible_is_final,
               fmt::format("the batches of {} have a gap or an overlap at {}", partition.to_string(), offset));
    }
    if (header.is_control()) {
      const bool is_commit = record::read_marker(batch).value()->type == record::ControlType::commit;
      for (const WriteId id : std::exchange(open_writes[header.producer_id], {})) {
        placements[id].marker = offset;
        placements[id].is_visible = is_commit;
      }
      continue;
    }
    const WriteId id = write_id_of(batch);
    const Write& write = writes_.at(id);
    const auto [placed, is_new] =
        placements.try_emplace(id, Placement{offset, header.next_offset(), std::nullopt, !write.transaction});
    if (!is_new) {
      violated(Invariant::written_once_and_in_order,
               fmt::format("{} is at offsets {} and {}", describe(id), placed->second.base_offset, offset));
    }
    if (const WriteId previous = std::exchange(last_write[write.producer], id); write.is_idempotent && previous > id) {
      violated(Invariant::written_once_and_in_order, fmt::format("{} follows write {}", describe(id), previous));
    }
    if (write.transaction) open_writes[header.producer_id].push_back(id);
  }
}

void History::check_acknowledged(const Placements& placements, Totals& totals) {
  for (WriteId id = 0; id < writes_.size(); ++id) {
    const std::optional<Offset> offset = writes_[id].acknowledged_at;
    if (!offset) continue;
    ++totals.acknowledged;
    const auto placed = placements.find(id);
    if (placed != placements.end() && placed->second.base_offset == *offset) continue;
    violated(Invariant::acknowledged_is_kept, fmt::format("{} is not at offset {}", describe(id), *offset));
  }
}

void History::check_transactions(const Placements& placements, const std::map<std::string, std::int64_t>& group_offsets,
                                 Totals& totals) {
  std::map<std::string, std::int64_t> expected_offsets;
  for (TransactionId id = 0; id < transactions_.size(); ++id) {
    const Transaction& transaction = transactions_[id];
    std::size_t written = 0;
    std::size_t committed = 0;
    for (const WriteId write : transaction.writes) {
      const auto placed = placements.find(write);
      if (placed == placements.end()) continue;
      ++written;
      if (placed->second.is_visible) ++committed;
      if (!placed->second.marker) violated(Invariant::cluster_recovers, describe(write) + " has no marker");
    }
    const bool is_committed = committed > 0 || transaction.is_commit_acknowledged;
    if (is_committed && (!transaction.is_commit_requested || committed != transaction.writes.size())) {
      violated(Invariant::transactions_are_atomic,
               fmt::format("{} of the writes {} of {} are committed; commit requested: {}, acknowledged: {}", committed,
                           transaction.writes, transaction.producer, transaction.is_commit_requested,
                           transaction.is_commit_acknowledged));
    }
    if (is_committed && transaction.commits_offset)
      expected_offsets[transaction.producer] = static_cast<std::int64_t>(id);
    if (written > 0) ++(is_committed ? totals.committed_transactions : totals.aborted_transactions);
  }
  for (const auto& [group, offset] : group_offsets) {
    const std::int64_t expected = expected_offsets.try_emplace(group, -1).first->second;
    if (offset == expected) continue;
    violated(Invariant::transactions_are_atomic,
             fmt::format("group {} has the offset {}, but its last committed transaction wrote {}", group, offset,
                         expected));
  }
}

void History::check_committed_reads(const TopicPartition& partition, const Placements& placements) {
  std::map<Offset, const Placement*> records;
  for (const auto& [id, placed] : placements) {
    if (writes_[id].partition != partition) continue;
    for (Offset offset = placed.base_offset; offset < placed.next_offset; offset = next(offset)) {
      records.emplace(offset, &placed);
    }
  }
  for (const CommittedRead& read : partitions_[partition].committed_reads) {
    std::vector<Offset> expected;
    for (auto entry = records.lower_bound(read.from); entry != records.end() && entry->first < read.end; ++entry) {
      if (entry->second->is_visible) expected.push_back(entry->first);
    }
    if (read.delivered == expected) continue;
    violated(Invariant::only_committed_is_read,
             fmt::format("a fetch of {} from {} to {} on broker {} delivered {} instead of {}", partition.to_string(),
                         read.from, read.end, read.broker, read.delivered, expected));
  }
}

}  // namespace cordwood::broker::simulation::randomized
