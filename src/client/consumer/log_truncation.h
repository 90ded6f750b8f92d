// Checks a consumer's positions against the log of a new leader (KIP-320).
//
// After an unclean election, the offsets that a consumer has read may belong to other records. The leader knows where
// each leader epoch ends in its log, so a position beyond the end of its epoch reveals the truncation.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "client/consumer/coordinator_client.h"
#include "client/failure.h"
#include "client/topic_lookup.h"
#include "protocol/messages/offset_for_leader_epoch.h"

namespace cordwood::client {

// Brokers without this version, those before Kafka 2.3, authorize the request only for other brokers.
inline constexpr std::int16_t kMinEpochRequestVersion = 3;

// Returns the request for the ends of the positions' epochs. The partitions must have the same leader.
protocol::OffsetForLeaderEpochRequest epoch_request_for(const Lookup& metadata, const Positions& positions);

struct PositionCheck {
  bool is_truncated = false;
  std::optional<Position> divergence;  // where a truncated log starts to differ, if the leader knows
};

// `end` must have no error code.
PositionCheck compare_with_epoch_end(Offset position, const protocol::OffsetForLeaderEpochResponse::Partition& end);

// The message of truncation_failure() starts with this text. The protocol has no error code for a truncation.
inline constexpr std::string_view kTruncationMessage = "Truncated partitions detected";

// The error for a consumer with auto.offset.reset=none.
Failure truncation_failure(const TopicPartition& partition, const PositionCheck& check);

}  // namespace cordwood::client
