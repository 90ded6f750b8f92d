#include "inspector/reading/leader_offsets.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>

#include "inspector/reading/broker_requests.h"

namespace cordwood::inspector {
namespace {

// Once this has passed, no further leader is asked. Several frozen brokers then cannot add up their timeouts.
constexpr DurationMs kLeaderRoundTime{1'500};

struct OffsetQuestion {
  std::int64_t timestamp = 0;
  std::int8_t isolation_level = 0;
};
constexpr OffsetQuestion kAskLogStart{-2, 0};
constexpr OffsetQuestion kAskLastStable{-1, 1};
constexpr OffsetQuestion kAskHighWatermark{-1, 0};

using LeaderEpochs = std::map<TopicPartition, std::int32_t>;

// The response to one ListOffsets request.
class ListedOffsets {
 public:
  static Result<ListedOffsets> request(BrokerRequests& requests, NodeId broker, const LeaderEpochs& partitions,
                                       OffsetQuestion question) {
    protocol::ListOffsetsRequest request{.replica_id = -1, .isolation_level = question.isolation_level};
    for (const auto& [name, epoch] : partitions) {
      if (request.topics.empty() || request.topics.back().name != name.topic) request.topics.push_back({name.topic});
      request.topics.back().partitions.push_back({name.partition.value, epoch, question.timestamp});
    }
    const protocol::ListOffsetsResponse response = TRY(requests.list_offsets(broker, std::move(request)));
    ListedOffsets listed;
    listed.broker_ = broker;
    for (const auto& topic : response.topics) {
      for (const auto& one : topic.partitions) listed.found_[{topic.name, PartitionId{one.partition_index}}] = one;
    }
    return listed;
  }

  Result<Offset> of(const TopicPartition& partition) const {
    const auto found = found_.find(partition);
    if (found == found_.end()) return leader_error(broker_, protocol::ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    if (found->second.error_code != protocol::ErrorCode::NONE) return leader_error(broker_, found->second.error_code);
    return Offset{found->second.offset};
  }

 private:
  NodeId broker_;
  std::map<TopicPartition, protocol::ListOffsetsResponse::Partition> found_;
};

struct ListedBounds {
  ListedOffsets log_start;
  ListedOffsets last_stable;
  ListedOffsets high_watermark;

  Result<LogBounds> of(const TopicPartition& partition) const {
    const Offset start = TRY(log_start.of(partition));
    const Offset stable = TRY(last_stable.of(partition));
    const Offset end = TRY(high_watermark.of(partition));
    if (start < Offset{0} || end < start) return Error{Errc::closed, "its leader does not know its offsets yet"};
    return LogBounds{start, std::clamp(stable, start, end), end, end};
  }
};

// The offsets only grow, so asking for the lowest first keeps them in order.
Result<ListedBounds> list_bounds(BrokerRequests& requests, NodeId broker, const LeaderEpochs& partitions) {
  ListedBounds listed;
  listed.log_start = TRY(ListedOffsets::request(requests, broker, partitions, kAskLogStart));
  listed.last_stable = TRY(ListedOffsets::request(requests, broker, partitions, kAskLastStable));
  listed.high_watermark = TRY(ListedOffsets::request(requests, broker, partitions, kAskHighWatermark));
  return listed;
}

}  // namespace

Result<PartitionLeader> find_partition_leader(const Placement& placement, const TopicPartition& partition) {
  const broker::metadata::PartitionState* state = placement.image->partition(partition);
  if (state == nullptr) return Error{Errc::not_found, "the partition has been deleted"};
  if (state->leader) return PartitionLeader{*state->leader, state->leader_epoch};
  return Error{Errc::io, "it has no leader; see " + broker_words(state->replicas)};
}

Error leader_error(NodeId broker, protocol::ErrorCode code) {
  using protocol::ErrorCode;
  const std::string says = fmt::format("broker {} responded with {}", broker.value, protocol::name_of(code));
  if (code == ErrorCode::TOPIC_AUTHORIZATION_FAILED) {
    return {Errc::unsupported,
            says + "; allow the broker's own principal, which the inspector uses, to read the topic"};
  }
  // Retention causes OFFSET_OUT_OF_RANGE, and the next attempt starts with new bounds.
  const bool may_pass =
      code == ErrorCode::OFFSET_OUT_OF_RANGE || (protocol::is_retriable(code) && code != ErrorCode::CORRUPT_MESSAGE);
  return {may_pass ? Errc::closed : Errc::io, says};
}

std::vector<Result<LogBounds>> bounds_at_leaders(BrokerRequests& requests, const Placement& placement,
                                                 std::span<const TopicPartition> partitions, const Clock& clock) {
  std::vector<Result<PartitionLeader>> leaders;
  std::map<NodeId, LeaderEpochs> led_by;
  for (const TopicPartition& partition : partitions) {
    const auto& leader = leaders.emplace_back(find_partition_leader(placement, partition));
    if (leader) led_by[leader->broker].emplace(partition, leader->epoch);
  }
  const MonotonicNs deadline = clock.monotonic() + to_ns(kLeaderRoundTime);
  std::map<NodeId, Result<ListedBounds>> listed;
  for (const auto& [id, led] : led_by) {
    if (clock.monotonic() < deadline) {
      listed.emplace(id, list_bounds(requests, id, led));
    } else {
      listed.emplace(id, Error{Errc::closed, fmt::format("there was no time left to ask broker {}", id.value)});
    }
  }
  std::vector<Result<LogBounds>> bounds;
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    if (!leaders[i]) {
      bounds.emplace_back(leaders[i].error());
    } else if (const Result<ListedBounds>& response = listed.at(leaders[i]->broker)) {
      bounds.push_back(response->of(partitions[i]));
    } else {
      bounds.emplace_back(response.error());
    }
  }
  return bounds;
}

Result<std::optional<Offset>> offset_at_leader(BrokerRequests& requests, const PartitionLeader& leader,
                                               const TopicPartition& partition, TimestampMs time) {
  const LeaderEpochs asked{{partition, leader.epoch}};
  const ListedOffsets listed = TRY(ListedOffsets::request(requests, leader.broker, asked, {time.value, 0}));
  const Offset offset = TRY(listed.of(partition));
  return offset < Offset{0} ? std::optional<Offset>() : std::optional(offset);
}

}  // namespace cordwood::inspector
