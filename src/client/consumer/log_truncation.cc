#include "client/consumer/log_truncation.h"

#include <fmt/format.h>

#include <string>

namespace cordwood::client {

using protocol::ErrorCode;
using protocol::OffsetForLeaderEpochRequest;
using protocol::OffsetForLeaderEpochResponse;

OffsetForLeaderEpochRequest epoch_request_for(const Lookup& metadata, const Positions& positions) {
  OffsetForLeaderEpochRequest request;
  request.replica_id = -1;
  for (const auto& [partition, position] : positions) {
    if (request.topics.empty() || request.topics.back().topic != partition.topic) {
      request.topics.emplace_back().topic = partition.topic;
    }
    auto& entry = request.topics.back().partitions.emplace_back();
    entry.partition = partition.partition.value;
    entry.current_leader_epoch = metadata.leader_epoch_of(partition);
    entry.leader_epoch = position.leader_epoch;
  }
  return request;
}

PositionCheck compare_with_epoch_end(Offset position, const OffsetForLeaderEpochResponse::Partition& end) {
  if (end.end_offset < 0 || end.leader_epoch < 0) return {.is_truncated = true, .divergence = std::nullopt};
  if (position.value <= end.end_offset) return {};
  return {.is_truncated = true, .divergence = Position{Offset{end.end_offset}, end.leader_epoch}};
}

Failure truncation_failure(const TopicPartition& partition, const PositionCheck& check) {
  const std::string offset = check.divergence
                                 ? fmt::format("OffsetAndMetadata{{offset={}, leaderEpoch={}, metadata=''}}",
                                               check.divergence->offset, check.divergence->leader_epoch)
                                 : "unknown";
  return {ErrorCode::OFFSET_OUT_OF_RANGE,
          fmt::format("{} with divergent offsets {{{}={}}}", kTruncationMessage, partition.to_string(), offset)};
}

}  // namespace cordwood::client
