#include "broker/groups/share/end_offsets.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "broker/coordinator/remote/broker_channel.h"
#include "broker/groups/share/admin_dependencies.h"
#include "broker/groups/share/async_loop.h"
#include "broker/replication/partition.h"
#include "broker/replication/partition_table.h"
#include "broker/share_state/coordinator.h"
#include "protocol/messages/list_offsets.h"

namespace cordwood::broker::groups::share {
namespace {

using protocol::ErrorCode;
using protocol::ListOffsetsRequest;
using protocol::ListOffsetsResponse;

constexpr std::int32_t kAnyLeaderEpoch = -1;
constexpr std::int32_t kConsumerReplicaId = -1;
constexpr std::int64_t kLatestTimestamp = -1;
constexpr metadata::VersionRange kListOffsetsVersions{1, 9};
// As in Kafka. The backoff doubles with each retry.
constexpr int kMaxEndOffsetRetries = 5;
constexpr DurationMs kFirstEndOffsetBackoff{1'000};

// The partitions of one other leader. Only the callback of its request writes to them.
struct RemotePartitions {
  NodeId leader;
  EndOffsets offsets;
  bool has_connection_failed = false;
};

struct EndOffsetSearch {
  const AdminDependencies& deps;
  std::set<TopicPartition> wanted;  // by the next attempt
  std::function<void(const EndOffsets&)> done;
  EndOffsets found = {};
  int retries = 0;
};

EndOffset local_end_offset(const AdminDependencies& deps, const TopicPartition& name) {
  const std::shared_ptr<Partition> partition = deps.partitions.find(name);
  if (!partition) return {ErrorCode::NOT_LEADER_OR_FOLLOWER};
  if (const ErrorCode error = partition->check_leader(kAnyLeaderEpoch); error != ErrorCode::NONE) return {error};
  const Offset high_watermark = partition->log()->high_watermark();
  // A new leader's high watermark can be below one that its predecessor has shown to clients (KIP-207).
  if (high_watermark < partition->leadership().epoch_start_offset) return {ErrorCode::OFFSET_NOT_AVAILABLE};
  return {ErrorCode::NONE, high_watermark};
}

ListOffsetsRequest latest_offsets_request(const EndOffsets& partitions) {
  ListOffsetsRequest request;
  request.replica_id = kConsumerReplicaId;
  for (const auto& [name, end] : partitions) {
    if (request.topics.empty() || request.topics.back().name != name.topic) request.topics.push_back({name.topic, {}});
    request.topics.back().partitions.push_back({name.partition.value, kAnyLeaderEpoch, kLatestTimestamp});
  }
  return request;
}

void read_latest_offsets(const Result<protocol::Reply<ListOffsetsResponse>>& reply, EndOffsets& partitions) {
  if (!reply) {
    for (auto& [name, end] : partitions) end.error = ErrorCode::NETWORK_EXCEPTION;
    return;
  }
  for (const auto& topic : reply->message.topics) {
    for (const auto& partition : topic.partitions) {
      const auto entry = partitions.find({topic.name, PartitionId{partition.partition_index}});
      if (entry != partitions.end()) entry->second = {partition.error_code, Offset{partition.offset}};
    }
  }
}

void attempt_end_offsets(const std::shared_ptr<EndOffsetSearch>& search);

// As in Kafka, an error that a leader has returned is final.
void finish_end_offset_attempt(const std::shared_ptr<EndOffsetSearch>& search, std::vector<RemotePartitions>& remote) {
  for (RemotePartitions& asked : remote) {
    if (asked.has_connection_failed && search->retries < kMaxEndOffsetRetries) {
      for (const auto& [name, end] : asked.offsets) search->wanted.insert(name);
    } else {
      search->found.merge(asked.offsets);
    }
  }
  if (search->wanted.empty()) return search->done(search->found);
  const DurationMs backoff{kFirstEndOffsetBackoff.value << search->retries};
  ++search->retries;
  search->deps.env.timers.schedule(search->deps.env.clock.monotonic() + to_ns(backoff),
                                   [search] { attempt_end_offsets(search); });
}

// Each attempt takes the leaders from the newest metadata, because a failed one is likely to have been replaced.
void attempt_end_offsets(const std::shared_ptr<EndOffsetSearch>& search) {
  const AdminDependencies& deps = search->deps;
  const auto image = deps.env.image();
  std::map<NodeId, EndOffsets> by_leader;
  for (const TopicPartition& name : std::exchange(search->wanted, {})) {
    const metadata::PartitionState* state = image->partition(name);
    if (state == nullptr || !state->leader) {
      search->found[name] = {ErrorCode::LEADER_NOT_AVAILABLE};
    } else if (!deps.role.is_remote(*state->leader)) {
      search->found[name] = local_end_offset(deps, name);
    } else {
      by_leader[*state->leader][name] = {};
    }
  }

  const auto remote = std::make_shared<std::vector<RemotePartitions>>();
  for (auto& [leader, offsets] : by_leader) remote->push_back({leader, std::move(offsets)});
  const auto send = [&deps, remote](std::size_t index, Continuation next) {
    RemotePartitions& asked = (*remote)[index];
    deps.share_coordinator.other_brokers().call<ListOffsetsResponse>(
        asked.leader, latest_offsets_request(asked.offsets), kListOffsetsVersions,
        [&asked, next = std::move(next)](const Result<protocol::Reply<ListOffsetsResponse>>& reply) {
          read_latest_offsets(reply, asked.offsets);
          asked.has_connection_failed = !reply && reply.error().code == Errc::io;
          next();
        });
  };
  for_each_async(remote->size(), remote->size(), send,
                 [search, remote] { finish_end_offset_attempt(search, *remote); });
}

}  // namespace

void query_end_offsets(const AdminDependencies& deps, const std::set<TopicPartition>& partitions,
                       std::function<void(const EndOffsets&)> done) {
  attempt_end_offsets(std::make_shared<EndOffsetSearch>(EndOffsetSearch{deps, partitions, std::move(done)}));
}

}  // namespace cordwood::broker::groups::share
