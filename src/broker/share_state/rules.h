// Decides what a command does to a share partition, with Kafka 4.4.0's checks and messages. The functions are pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "broker/share_state/command.h"
#include "broker/share_state/store.h"

namespace cordwood::broker::share_state {

// A snapshot of this many batches fits into the default max.message.bytes. A share partition has far fewer, because
// Kafka limits its records in flight to 10,000.
inline constexpr std::size_t kMaxStateBatches = 50'000;

struct Circumstances {
  TimestampMs now;
  bool partition_exists = true;  // in the metadata
  std::int32_t updates_per_snapshot = 500;
};

struct Decision {
  Reply reply;
  std::optional<Change> change = std::nullopt;
};

// `stored` is null if the share partition is not initialized.
Decision decide(const StoredPartition* stored, const Command& command, const Circumstances& circumstances);

// The status of a command that the runtime could not run or write.
Status runtime_failure(Action action, protocol::ErrorCode error);

// Whether `stored` is a copy made by cold_snapshot(), possibly with later updates.
bool is_cold_snapshot(const StoredPartition& stored);
// Returns a copy of the state for the end of the log if the last snapshot is at least `max_age` old.
std::optional<Snapshot> cold_snapshot(const StoredPartition& stored, TimestampMs now, DurationMs max_age);

}  // namespace cordwood::broker::share_state
