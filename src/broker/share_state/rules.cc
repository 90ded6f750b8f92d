#include "broker/share_state/rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "broker/share_state/batches.h"
#include "protocol/error_text.h"

namespace cordwood::broker::share_state {
namespace {

using protocol::ErrorCode;

Status standard_state_failure(ErrorCode error) {
  return {error, std::string(protocol::default_message(error))};
}

Status check_state_command(const StoredPartition* stored, const Command& command, bool partition_exists) {
  const auto invalid = [](const char* message) { return Status{ErrorCode::INVALID_REQUEST, message}; };
  const Action action = command.action;
  const PartitionState& given = command.state;
  const bool is_from_leader = action == Action::read || action == Action::write;
  const bool has_state_epoch = action == Action::initialize || action == Action::write;

  if (command.key.partition.value < 0) return invalid("The partition id cannot be a negative number.");
  if (is_from_leader && given.leader_epoch < 0) return invalid("The leader epoch cannot be a negative number.");
  if (has_state_epoch && given.state_epoch < 0) return invalid("The state epoch cannot be a negative number.");
  if (is_from_leader && stored == nullptr) {
    return invalid(action == Action::read ? "Read operation on uninitialized share partition not allowed."
                                          : "Write operation on uninitialized share partition not allowed.");
  }
  if (is_from_leader && given.leader_epoch < stored->max_leader_epoch) {
    return standard_state_failure(ErrorCode::FENCED_LEADER_EPOCH);
  }
  if (has_state_epoch && stored != nullptr && given.state_epoch < stored->current.state.state_epoch) {
    return standard_state_failure(ErrorCode::FENCED_STATE_EPOCH);
  }
  return partition_exists ? Status{} : standard_state_failure(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
}

// The epoch wraps around like Java's int.
std::int32_t next_snapshot_epoch(const StoredPartition& stored) {
  return static_cast<std::int32_t>(static_cast<std::uint32_t>(stored.current.snapshot_epoch) + 1);
}

Change update_or_snapshot(const StoredPartition& stored, PartitionState change, const Circumstances& circumstances) {
  if (stored.update_count < circumstances.updates_per_snapshot) {
    return Update{stored.current.snapshot_epoch, std::move(change)};
  }
  return Snapshot{next_snapshot_epoch(stored), updated_state(stored.current.state, change), circumstances.now,
                  circumstances.now};
}

Decision decide_initialize(const StoredPartition* stored, const PartitionState& given, TimestampMs now) {
  PartitionState state{.state_epoch = given.state_epoch,
                       .leader_epoch = 0,
                       .start_offset = given.start_offset,
                       .delivery_complete_count = given.start_offset == kUninitializedOffset ? -1 : 0};
  return {{}, Snapshot{stored == nullptr ? 0 : next_snapshot_epoch(*stored), std::move(state), now, now}};
}

Decision decide_read(const StoredPartition& stored, std::int32_t leader_epoch, const Circumstances& circumstances) {
  const PartitionState& state = stored.current.state;
  Decision decision;
  decision.reply.state = {
      .state_epoch = state.state_epoch, .start_offset = state.start_offset, .batches = state.batches};
  if (leader_epoch == stored.max_leader_epoch) return decision;
  const PartitionState fence{.leader_epoch = leader_epoch,
                             .start_offset = state.start_offset,
                             .delivery_complete_count = state.delivery_complete_count};
  decision.change = update_or_snapshot(stored, fence, circumstances);
  return decision;
}

// Writes may arrive out of order, so the start offset never moves back, and its count comes from the latest write.
Decision decide_write(const StoredPartition& stored, const PartitionState& given, const Circumstances& circumstances) {
  const PartitionState& state = stored.current.state;
  const auto [start_offset, complete_count] = std::max({std::pair(state.start_offset, state.delivery_complete_count),
                                                        std::pair(given.start_offset, given.delivery_complete_count)});
  PartitionState change{.leader_epoch = state.leader_epoch,
                        .start_offset = start_offset,
                        .delivery_complete_count = complete_count,
                        .batches = canonical_batches(given.batches, start_offset)};
  // Each batch of the change has two boundaries, so it adds at most two batches.
  if (state.batches.size() + 2 * change.batches.size() > kMaxStateBatches &&
      updated_state(state, change).batches.size() > kMaxStateBatches) {
    const std::string message =
        fmt::format("Unable to write share group state: the share partition would have more than {} state batches.",
                    kMaxStateBatches);
    return {.reply = {.status = {ErrorCode::UNKNOWN_SERVER_ERROR, message}}};
  }
  return {{}, update_or_snapshot(stored, std::move(change), circumstances)};
}

PartitionState summary_of_stored(const StoredPartition* stored) {
  if (stored == nullptr) return {.leader_epoch = 0};
  const PartitionState& state = stored->current.state;
  return {state.state_epoch, state.leader_epoch, state.start_offset, state.delivery_complete_count, {}};
}

std::string_view failed_state_action(Action action) {
  switch (action) {
    case Action::initialize:
      return "initialize share group state";
    case Action::read:
      return "read share group state";
    case Action::write:
      return "write share group state";
    case Action::read_summary:
      return "read share group state summary";
    case Action::remove:
      return "delete share group state";
  }
  std::unreachable();
}

}  // namespace

Decision decide(const StoredPartition* stored, const Command& command, const Circumstances& circumstances) {
  Status status = check_state_command(stored, command, circumstances.partition_exists);
  if (!status.is_ok()) return {.reply = {.status = std::move(status)}};
  switch (command.action) {
    case Action::initialize:
      return decide_initialize(stored, command.state, circumstances.now);
    case Action::read:
      return decide_read(*stored, command.state.leader_epoch, circumstances);
    case Action::write:
      return decide_write(*stored, command.state, circumstances);
    case Action::read_summary:
      return {.reply = {.state = summary_of_stored(stored)}};
    case Action::remove:
      return stored == nullptr ? Decision{} : Decision{{}, Tombstone{}};
  }
  std::unreachable();
}

Status runtime_failure(Action action, ErrorCode error) {
  return {error, fmt::format("Unable to {}: {}", failed_state_action(action), protocol::default_message(error))};
}

bool is_cold_snapshot(const StoredPartition& stored) {
  return stored.current.created_at != stored.current.written_at;
}

std::optional<Snapshot> cold_snapshot(const StoredPartition& stored, TimestampMs now, DurationMs max_age) {
  // A time far in the future comes from a wrong clock, and must not keep the log from being pruned.
  const TimestampMs written_at = stored.current.written_at;
  if (written_at > now - max_age && written_at < now + max_age) return std::nullopt;
  return Snapshot{next_snapshot_epoch(stored), stored.current.state, stored.current.created_at, now};
}

}  // namespace cordwood::broker::share_state
