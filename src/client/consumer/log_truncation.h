// Checks a consumer's positions against the log of a new leader (KIP-320).
//
// After an unclean election, the offsets that a consumer has read may belong to other records. The leader knows where
// each leader epoch ends in its log, so a position beyond the end of its epoch reveals the truncation.
#pragma once

#include <map>
#include <optional>
#include <string_view>

#include "client/cluster.h"
#include "client/consumer/coordinator_client.h"
#include "client/failure.h"
#include "client/topic_lookup.h"

namespace cordwood::client {

struct PositionCheck {
  bool is_truncated = false;
  std::optional<Position> divergence;  // where a truncated log starts to differ, if the leader knows
};

// Sends one OffsetForLeaderEpoch request to the leader of all `positions`, and waits for the response. A partition with
// a retriable error is left out of the result. If the broker is older than Kafka 2.3, no position counts as truncated.
Outcome<std::map<TopicPartition, PositionCheck>> check_for_truncation(Link& leader, const Lookup& metadata,
                                                                      const Positions& positions);

// The message of truncation_failure() starts with this text. The protocol has no error code for a truncation.
inline constexpr std::string_view kTruncationMessage = "Truncated partitions detected";

// The error for a consumer with auto.offset.reset=none.
Failure truncation_failure(const TopicPartition& partition, const PositionCheck& check);

}  // namespace cordwood::client
