#include "storage/log/state/log_durability.h"

#include <utility>

namespace cordwood::storage {

LogDurability::LogDurability(Offset recovery_point, UnsyncedFiles unsynced, TimestampMs now)
    : recovery_point_(recovery_point), last_flush_(now), unsynced_(std::move(unsynced)) {}

Offset LogDurability::settled_end(Offset log_end) const {
  const Offset durable = durable_end();
  return due_end_.load(std::memory_order_acquire) > durable ? std::min(log_end, durable) : log_end;
}

bool LogDurability::awaits_flush(Offset offset) const {
  return offset >= durable_end() && offset < due_end_.load();
}

void LogDurability::note_flush(Offset end, EpochsSaved epochs, TimestampMs now) {
  if (end > synced_end_.load()) synced_end_.store(end, std::memory_order_release);
  if (end > recovery_point_.load() && epochs == EpochsSaved::yes) recovery_point_.store(end, std::memory_order_release);
  last_flush_.store(now, std::memory_order_release);
}

void LogDurability::note_deleted_below(Offset log_start) {
  deleted_end_.store(log_start, std::memory_order_release);
}

void LogDurability::note_truncation(Offset end) {
  for (std::atomic<Offset>* offset : {&recovery_point_, &deleted_end_, &synced_end_, &due_end_}) {
    offset->store(std::min(offset->load(), end), std::memory_order_release);
  }
}

void LogDurability::add_unsynced(const UnsyncedFiles& files) {
  unsynced_.snapshots.insert(unsynced_.snapshots.end(), files.snapshots.begin(), files.snapshots.end());
  unsynced_.partition_metadata |= files.partition_metadata;
  unsynced_.file_names |= files.file_names;
  unsynced_.directory_name |= files.directory_name;
}

UnsyncedFiles LogDurability::take_unsynced(Offset end) {
  UnsyncedFiles due = std::exchange(unsynced_, {});
  for (const Offset snapshot : due.snapshots) {
    if (snapshot > end) unsynced_.snapshots.push_back(snapshot);
  }
  std::erase_if(due.snapshots, [&](Offset snapshot) { return snapshot > end; });
  return due;
}

void LogDurability::note_move() {
  unsynced_ = {.file_names = unsynced_.file_names};
}

}  // namespace cordwood::storage
