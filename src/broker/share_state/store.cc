#include "broker/share_state/store.h"

#include <algorithm>
#include <utility>

#include "broker/share_state/batches.h"

namespace cordwood::broker::share_state {

PartitionState updated_state(const PartitionState& state, const PartitionState& change) {
  const Offset start_offset = change.start_offset == kUninitializedOffset ? state.start_offset : change.start_offset;
  return {state.state_epoch, change.leader_epoch == -1 ? state.leader_epoch : change.leader_epoch, start_offset,
          change.delivery_complete_count, merge_batches(state.batches, change.batches, start_offset)};
}

const StoredPartition* StateStore::find(std::string_view name) const {
  const auto found = partitions_.find(name);
  return found == partitions_.end() ? nullptr : &found->second;
}

std::optional<StoredPartition> StateStore::changed(const StoredPartition* before, const Record& record) const {
  StoredPartition after{.key = record.key};
  if (const auto* snapshot = std::get_if<Snapshot>(&record.change)) {
    after.current = *snapshot;
    // As in Kafka, a snapshot that was not due leaves the count alone.
    if (before != nullptr && before->update_count < updates_per_snapshot_) after.update_count = before->update_count;
  } else if (const auto* update = std::get_if<Update>(&record.change); update == nullptr) {
    return std::nullopt;
  } else if (before == nullptr) {
    // The snapshot of this update has been pruned, so a snapshot or a tombstone follows in the log.
    after.current = {update->snapshot_epoch, update->change};
    after.update_count = 1;
  } else {
    const Snapshot& old = before->current;
    after.current = {old.snapshot_epoch, updated_state(old.state, update->change), old.created_at, old.written_at};
    after.update_count = before->update_count + 1;
  }
  after.max_leader_epoch = after.current.state.leader_epoch;
  if (before != nullptr) after.max_leader_epoch = std::max(after.max_leader_epoch, before->max_leader_epoch);
  return after;
}

std::optional<StoredPartition> StateStore::replace(const std::string& name, std::optional<StoredPartition> value) {
  const auto found = partitions_.find(name);
  if (found == partitions_.end()) {
    if (value) partitions_.emplace(name, *std::move(value));
    return std::nullopt;
  }
  if (value) return std::exchange(found->second, *std::move(value));
  return std::move(partitions_.extract(found).mapped());
}

void StateStore::apply(const Record& record, coordinator::Journal& journal) {
  std::optional<StoredPartition> before = replace(record.name, changed(find(record.name), record));
  journal.on_undo([this, name = record.name, before = std::move(before)] { replace(name, before); });
}

Result<void> StateStore::replay(BytesView key, std::optional<BytesView> value, coordinator::Journal& journal) {
  apply(TRY(decode_record(key, value)), journal);
  return {};
}

}  // namespace cordwood::broker::share_state
