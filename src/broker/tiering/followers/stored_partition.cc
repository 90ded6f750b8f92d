#include "broker/tiering/followers/stored_partition.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "storage/checkpoint_file.h"
#include "storage/log/write/append_batches.h"
#include "storage/producer/producer_snapshots.h"

namespace cordwood::broker::tiering {
namespace {

using remote_log::LogHistory;
using remote_log::PartitionCatalog;
using remote_log::RemoteSegment;

// No checksum covers the epochs of a segment's companion, but the catalog knows the epochs of all segments. Returns the
// first boundary between two epochs at which the two disagree.
std::optional<Offset> find_contradicted_boundary(const PartitionCatalog& catalog, const LogHistory& history,
                                                 Offset log_start) {
  for (const storage::EpochEntry& entry : history.epochs()) {
    for (const Offset side : {entry.start_offset - OffsetDelta{1}, entry.start_offset}) {
      // A boundary that has wrongly moved below the log start gives that offset the wrong epoch.
      const Offset offset = std::max(side, log_start);
      const std::optional<LeaderEpoch> epoch = history.epoch_of(offset);
      const bool is_contradicted = epoch ? !catalog.find(*epoch, offset) && catalog.newest_entry_at(offset, {INT32_MAX})
                                         : catalog.find(entry.epoch, offset).has_value();
      if (is_contradicted) return offset;
    }
  }
  return std::nullopt;
}

}  // namespace

Result<RemoteStart> StoredPartition::start_at(Offset next_offset, LeaderEpoch last_epoch, Offset log_start) {
  LogHistory history = TRY(read_history(next_offset, last_epoch, log_start));
  ByteVector producers = TRY(read_producers(history, log_start));
  ByteVector epochs = to_vector(as_bytes(storage::encode_epoch_checkpoint(history.epochs())));
  return RemoteStart{std::move(history), {log_start, next_offset, std::move(epochs), std::move(producers)}};
}

// An offset and its epoch identify all records before them, so any segment that holds the last one has the history.
Result<LogHistory> StoredPartition::read_history(Offset end, LeaderEpoch last_epoch, Offset log_start) {
  const Offset last = end - OffsetDelta{1};
  std::optional<RemoteSegment> segment;
  TRY(catalog_([&](const PartitionCatalog& catalog) { segment = catalog.find(last_epoch, last); }));
  if (!segment) {
    return Error{Errc::out_of_range, fmt::format("no remote segment holds offset {} in epoch {}", last, last_epoch)};
  }
  const std::string name = "the leader epochs of " + describe(*segment);
  const ByteVector bytes = TRY(read_companion(*segment, remote_log::Companion::leader_epochs));
  std::vector<storage::EpochEntry> epochs = TRY(storage::decode_epoch_checkpoint(bytes, name));
  std::erase_if(epochs, [&](const storage::EpochEntry& entry) { return entry.start_offset >= end; });
  const auto descends = [](const storage::EpochEntry& before, const storage::EpochEntry& after) {
    return after.epoch <= before.epoch || after.start_offset < before.start_offset;
  };
  if (epochs.empty() || epochs.back().epoch != last_epoch ||
      std::ranges::adjacent_find(epochs, descends) != epochs.end()) {
    return Error{Errc::corrupt, fmt::format("{} do not ascend to epoch {}", name, last_epoch)};
  }
  std::optional<Offset> contradicted;
  TRY(catalog_([&](const PartitionCatalog& catalog) {
    // The uploader's log may have started later than the leader's does.
    if (epochs.front().start_offset > log_start && catalog.find(epochs.front().epoch, log_start)) {
      epochs.front().start_offset = log_start;
    }
    contradicted = find_contradicted_boundary(catalog, LogHistory(epochs, end), log_start);
  }));
  if (!contradicted) return LogHistory(std::move(epochs), end);
  return Error{Errc::corrupt, fmt::format("{} contradict the other segments at offset {}", name, *contradicted)};
}

// A snapshot exists only at the end of each segment. Replicas roll at different offsets, and after an unclean election
// the end of a segment may be abandoned, so the state of a later offset would not do.
Result<ByteVector> StoredPartition::read_producers(const LogHistory& history, Offset log_start) {
  const remote_log::SegmentChain chain(catalog_, history);
  const Offset end = history.log_end();
  const Offset oldest = std::max(log_start, history.epochs().front().start_offset);
  // The log that takes over the state expires its producers.
  storage::ProducerState state(DurationMs{INT64_MAX});
  Offset from = end;
  while (from > oldest) {
    const remote_log::FoundSegment found = TRY(chain.holding(from - OffsetDelta{1}));
    if (found.end_offset <= found.segment.last_offset) {
      from = std::max(found.segment.base_offset, oldest);
      continue;
    }
    from = found.end_offset;
    const ByteVector snapshot = TRY(read_companion(found.segment, remote_log::Companion::producer_snapshot));
    const std::string name = "the producer snapshot of " + describe(found.segment);
    for (const storage::ProducerEntry& entry : TRY(storage::decode_producer_snapshot(snapshot, name))) {
      state.restore(entry, TimestampMs{0});
    }
    break;
  }
  while (from < end) {
    const ByteVector bytes = TRY(read(history, from));
    const storage::ReplicatedBatches replayed = storage::split_replicated_batches(bytes);
    if (replayed.batches.empty()) break;
    for (const storage::BatchToAppend& batch : replayed.batches) {
      if (batch.info.magic == 2) TRY(storage::note_batch(state, batch.header, batch.bytes));
    }
    from = next(replayed.batches.back().info.last_offset);
  }
  state.set_map_end_offset(end);
  return storage::encode_producer_snapshot(state);
}

Result<ByteVector> StoredPartition::read(const LogHistory& history, Offset from) {
  const remote_log::BatchQuery query{
      .from = from, .end = history.log_end(), .pattern = remote_log::ReadPattern::sequential};
  const remote_log::SegmentChain chain(catalog_, history);
  const FileRange range = TRY(reader_.read(chain, query, history.log_end(), stop_)).range;
  ByteVector bytes(static_cast<std::size_t>(range.size.value));
  if (!bytes.empty()) bytes.resize(TRY(range.source->read_at(range.position, bytes)));
  // No checksum covers a batch's leader epoch. A repair that rejects the batch must not get it from the cache again.
  const storage::ReplicatedBatches read = storage::split_replicated_batches(bytes);
  const auto odd = std::ranges::find_if(read.batches, [&](const storage::BatchToAppend& batch) {
    return history.epoch_of(batch.info.last_offset) != LeaderEpoch{batch.info.leader_epoch};
  });
  if (odd != read.batches.end()) reader_.forget(TRY(chain.holding(odd->info.last_offset)).segment);
  return bytes;
}

Result<ByteVector> StoredPartition::read_companion(const RemoteSegment& segment, remote_log::Companion which) {
  const std::shared_ptr<const remote_log::StoredSegment> stored = TRY(store_.open(segment, stop_));
  return TRY(stored->read_companion(which, stop_)).value_or(ByteVector());
}

}  // namespace cordwood::broker::tiering
