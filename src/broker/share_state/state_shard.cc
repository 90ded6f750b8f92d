#include "broker/share_state/state_shard.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/common/service_environment.h"
#include "broker/share_state/rules.h"

namespace cordwood::broker::share_state {
namespace {

// No share partition has an empty name.
constexpr coordinator::TimerName kPruningTimer{"", 0};
constexpr coordinator::TimerName kColdSnapshotTimer{"", 1};

}  // namespace

Reply StateShard::execute(const std::string& name, const Command& command, coordinator::Operation& operation) {
  const auto topic = context_.env.image()->topic(command.key.topic_id);
  const Circumstances circumstances{.now = context_.env.clock.now(),
                                    .partition_exists = topic && topic->partitions.contains(command.key.partition),
                                    .updates_per_snapshot = context_.updates_per_snapshot};
  const StoredPartition* const before = store_.find(name);
  const bool has_start_offset = before != nullptr && before->current.state.start_offset != kUninitializedOffset;
  Decision decision = decide(before, command, circumstances);
  // Losing any other write to a power cut only repeats deliveries. Losing these would block the share partition, or
  // let share.auto.offset.reset skip records.
  const bool sets_start =
      command.action == Action::initialize || (command.action == Action::write && !has_start_offset);
  if (decision.change && sets_start) operation.require_flush();
  if (command.action == Action::write || (command.action == Action::read && decision.change)) context_.writes.add(0);
  if (decision.change) write({name, command.key, *std::move(decision.change)}, operation);
  return std::move(decision.reply);
}

void StateShard::write(const Record& record, coordinator::Operation& operation) {
  operation.write(store_, record);
  if (std::holds_alternative<Update>(record.change)) return;
  const auto note =
      std::holds_alternative<Snapshot>(record.change) ? &ReplayStart::note_snapshot : &ReplayStart::note_tombstone;
  operation.on_commit(
      [this, note, name = record.name, offset = operation.min_write_offset()] { (replay_start_.*note)(name, offset); });
  if (!std::exchange(has_records_, true)) start_upkeep(operation);
}

void StateShard::remove_topics(const std::function<bool(Uuid)>& is_deleted, coordinator::Operation& operation) {
  std::vector<Record> tombstones;
  for (const auto& [name, stored] : store_.all()) {
    if (is_deleted(stored.key.topic_id)) tombstones.push_back({name, stored.key, Tombstone{}});
  }
  operation.allow_several_batches();
  for (const Record& tombstone : tombstones) write(tombstone, operation);
}

Result<void> StateShard::replay(BytesView key, std::optional<BytesView> value, coordinator::Journal& journal) {
  const Record record = TRY(decode_record(key, value));
  store_.apply(record, journal);
  has_records_ = true;
  if (std::holds_alternative<Snapshot>(record.change)) {
    replay_start_.note_snapshot(record.name, journal.replayed_offset());
  } else if (std::holds_alternative<Update>(record.change)) {
    replay_start_.note_update(record.name, journal.replayed_offset());
  } else {
    replay_start_.note_tombstone(record.name, journal.replayed_offset());
  }
  return {};
}

void StateShard::on_loaded(coordinator::Operation& operation) {
  if (has_records_) start_upkeep(operation);
}

void StateShard::start_upkeep(coordinator::Operation& operation) {
  schedule_pruning(operation);
  schedule_cold_snapshots(operation);
}

void StateShard::schedule_pruning(coordinator::Operation& operation) {
  const MonotonicNs due = context_.env.clock.monotonic() + to_ns(context_.prune_interval);
  operation.set_timer(kPruningTimer, due, [this](coordinator::Operation& later) {
    later.after_unlock([prune = context_.prune, partition = partition_, epoch = epoch_,
                        offset = replay_start_.offset()] { prune(partition, epoch, offset); });
    schedule_pruning(later);
  });
}

void StateShard::schedule_cold_snapshots(coordinator::Operation& operation) {
  const MonotonicNs due = context_.env.clock.monotonic() + to_ns(context_.cold_snapshot_interval);
  operation.set_timer(kColdSnapshotTimer, due, [this](coordinator::Operation& later) {
    // This finds the topics that were deleted while the partition had no leader, or just before a crash.
    remove_topics([image = context_.env.image()](Uuid id) { return image->topic(id) == nullptr; }, later);
    write_cold_snapshots(later);
    schedule_cold_snapshots(later);
  });
}

// An idle share partition would keep the whole log after its snapshot from being pruned.
void StateShard::write_cold_snapshots(coordinator::Operation& operation) {
  // Then every snapshot has been copied once, and further copies would free next to nothing.
  if (std::ranges::all_of(store_.all(), [](const auto& entry) { return is_cold_snapshot(entry.second); })) return;
  const TimestampMs now = context_.env.clock.now();
  std::vector<Record> copies;
  for (const auto& [name, stored] : store_.all()) {
    std::optional<Snapshot> copy = cold_snapshot(stored, now, context_.cold_snapshot_interval);
    if (copy) copies.push_back({name, stored.key, *std::move(copy)});
  }
  operation.allow_several_batches();
  for (const Record& copy : copies) write(copy, operation);
}

}  // namespace cordwood::broker::share_state
