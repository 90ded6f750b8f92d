#include "broker/tiering/metadata/remote_shards.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "protocol/messages/fetch.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/produce.h"
#include "record/batch.h"
#include "remote_log/catalog/metadata_record.h"

namespace cordwood::broker::tiering {
namespace {

using protocol::ErrorCode;

// A shard that moves to a leader waits for the end of that leader's current fetch, so the wait is short.
constexpr DurationMs kShardFetchWait{500};
constexpr std::int32_t kShardFetchBytes = 1 * MiB;
constexpr std::int16_t kFirstFetchWithTopicId = 13;
// From this version on, a new leader returns no high watermark that is older than its predecessor's.
constexpr std::int16_t kFirstMonotonicListOffsets = 5;

// The response for one shard, or its error.
template <class Topic, class Entry>
Result<const Entry*> entry_for(PartitionId shard, const std::vector<Topic>& topics, std::vector<Entry> Topic::* entries,
                               std::int32_t Entry::* index) {
  for (const Topic& topic : topics) {
    const auto entry = std::ranges::find(topic.*entries, shard.value, index);
    if (entry == (topic.*entries).end()) continue;
    if (entry->error_code != ErrorCode::NONE) return shard_error(shard, entry->error_code);
    return &*entry;
  }
  return Error{Errc::io, fmt::format("the response lacks {}-{}", remote_log::kMetadataTopic, shard)};
}

Result<Offset> produced_offset(PartitionId shard, const Result<protocol::Reply<protocol::ProduceResponse>>& reply) {
  using Response = protocol::ProduceResponse;
  if (!reply) return reply.error();
  const Response::Partition* entry = TRY(
      entry_for(shard, reply->message.responses, &Response::Topic::partition_responses, &Response::Partition::index));
  return Offset{entry->base_offset};
}

Result<Offset> listed_offset(PartitionId shard, const Result<protocol::Reply<protocol::ListOffsetsResponse>>& reply) {
  using Response = protocol::ListOffsetsResponse;
  if (!reply) return reply.error();
  const Response::Partition* entry =
      TRY(entry_for(shard, reply->message.topics, &Response::Topic::partitions, &Response::Partition::partition_index));
  if (entry->offset < 0) return shard_error(shard, ErrorCode::OFFSET_NOT_AVAILABLE);
  return Offset{entry->offset};
}

Result<ByteVector> fetched_batches(PartitionId shard, const Result<protocol::Reply<protocol::FetchResponse>>& reply) {
  using Response = protocol::FetchResponse;
  if (!reply) return reply.error();
  if (reply->message.error_code != ErrorCode::NONE) return shard_error(shard, reply->message.error_code);
  const Response::Partition* entry = TRY(
      entry_for(shard, reply->message.responses, &Response::Topic::partitions, &Response::Partition::partition_index));
  return entry->records ? to_vector(entry->records->bytes) : ByteVector();
}

}  // namespace

RemoteShards::RemoteShards(const ServiceEnvironment& env, const ControlThread& control, protocol::ClientLoop& loop)
    : control_(control),
      request_timeout_(env.config.request_timeout_ms),
      channel_(env, loop, "remote-log-metadata", "Requests about remote log metadata") {}

void RemoteShards::append(const ShardAddress& address, ByteVector batch, OffsetDone done) {
  using protocol::ProduceRequest;
  const auto bytes = std::make_shared<const ByteVector>(std::move(batch));
  ProduceRequest request{.acks = -1, .timeout_ms = static_cast<std::int32_t>(request_timeout_.value)};
  request.topic_data.push_back(
      {.name = std::string(remote_log::kMetadataTopic),
       .topic_id = address.topic_id,
       .partition_data = {{.index = address.shard.value, .records = protocol::Records{.bytes = *bytes}}}});
  channel_.call<protocol::ProduceResponse>(
      address.leader, std::move(request), {ProduceRequest::kMinVersion, ProduceRequest::kMaxVersion},
      [bytes, shard = address.shard, respond = control_.callback<Result<Offset>>(std::move(done))](const auto& reply) {
        const Result<Offset> base = produced_offset(shard, reply);
        respond(base ? Result<Offset>(*base + OffsetDelta{record::BatchView(*bytes).record_count()}) : base);
      });
}

void RemoteShards::find_offset(const ShardAddress& address, ShardBound bound, OffsetDone done) {
  using protocol::ListOffsetsRequest;
  ListOffsetsRequest request{.replica_id = -1};
  request.topics.push_back({.name = std::string(remote_log::kMetadataTopic),
                            .partitions = {{.partition_index = address.shard.value,
                                            .current_leader_epoch = address.leader_epoch,
                                            .timestamp = static_cast<std::int64_t>(bound)}}});
  channel_.call<protocol::ListOffsetsResponse>(
      address.leader, std::move(request), {kFirstMonotonicListOffsets, ListOffsetsRequest::kMaxVersion},
      [shard = address.shard, respond = control_.callback<Result<Offset>>(std::move(done))](const auto& reply) {
        respond(listed_offset(shard, reply));
      });
}

void RemoteShards::fetch(std::vector<ShardRead> reads, FetchDone done) {
  using protocol::FetchRequest;
  using Results = std::vector<Result<ByteVector>>;
  const ShardAddress first = reads.front().address;
  FetchRequest request{
      .max_wait_ms = static_cast<std::int32_t>(std::min(kShardFetchWait.value, request_timeout_.value / 2)),
      .min_bytes = 1,
      .max_bytes = kShardFetchBytes};
  FetchRequest::Topic& topic = request.topics.emplace_back();
  topic.topic_id = first.topic_id;
  for (const ShardRead& read : reads) {
    topic.partitions.push_back({.partition = read.address.shard.value,
                                .current_leader_epoch = read.address.leader_epoch,
                                .fetch_offset = read.from.value,
                                .partition_max_bytes = kShardFetchBytes});
  }
  channel_.call<protocol::FetchResponse>(
      first.leader, std::move(request), {kFirstFetchWithTopicId, FetchRequest::kMaxVersion},
      [reads = std::move(reads), respond = control_.callback<Results>(std::move(done))](const auto& reply) {
        Results results;
        for (const ShardRead& read : reads) results.push_back(fetched_batches(read.address.shard, reply));
        respond(std::move(results));
      });
}

}  // namespace cordwood::broker::tiering
