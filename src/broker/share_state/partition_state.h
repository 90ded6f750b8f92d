// The durable state of a share partition, which is one share group's progress through one topic partition (KIP-932).
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "base/uuid.h"

namespace cordwood::broker::share_state {

struct Key {
  std::string group;
  Uuid topic_id;
  PartitionId partition;

  // "group:topicId:partition". Its hash chooses the partition of __share_group_state.
  std::string to_string() const;
  // The inverse of to_string(), as lenient as Kafka's FindCoordinator. A group id may contain colons.
  static std::optional<Key> parse(std::string_view text);
  auto operator<=>(const Key&) const = default;
};

// The numbers are those of Kafka's records and requests. `acquired` is never stored.
enum class DeliveryState : std::int8_t { available = 0, acquired = 1, acknowledged = 2, archiving = 3, archived = 4 };

// Consecutive offsets that have the same state and have been delivered equally often.
struct StateBatch {
  Offset first_offset;
  Offset last_offset;
  DeliveryState state = DeliveryState::available;
  std::int16_t delivery_count = 0;
  bool operator==(const StateBatch&) const = default;
};

// The start offset of a share partition that nobody has fetched from yet.
inline constexpr Offset kUninitializedOffset{-1};

// The whole state when it is read, and a change when it is written. As in Kafka's records, -1 means "not set".
struct PartitionState {
  std::int32_t state_epoch = 0;  // rises when the group coordinator resets the share partition
  std::int32_t leader_epoch = -1;
  Offset start_offset = kUninitializedOffset;  // all earlier records are finished
  std::int32_t delivery_complete_count = -1;   // the finished records from start_offset on (KIP-1226)
  std::vector<StateBatch> batches;
  bool operator==(const PartitionState&) const = default;
};

}  // namespace cordwood::broker::share_state
