#include "broker/fetch/reading.h"

#include <algorithm>
#include <tuple>

#include "broker/api/partition_errors.h"
#include "broker/authorizer.h"
#include "broker/fetch/followers.h"
#include "broker/replication/leader/replica_selector.h"
#include "broker/storage_errors.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

Offset visible_end(const storage::ReadResult& result, storage::ReadLimit limit) {
  switch (limit) {
    case storage::ReadLimit::log_end:
      return result.log_end_offset;
    case storage::ReadLimit::high_watermark:
      return result.high_watermark;
    case storage::ReadLimit::last_stable:
      return result.last_stable_offset;
  }
  CHECK(false, "ReadLimit {}", static_cast<int>(limit));
}

// A follower was authorized for the whole request. A consumer is checked for every read, so it also applies to
// a fetch session or a waiting fetch whose principal has lost the right.
Verdict authorize_fetch_read(const FetchDependencies& deps, const Exchange& exchange, const FetchReader& reader,
                             const FetchKey& key, const Located& located) {
  if (reader.is_denied) return Verdict::denied;
  if (reader.is_follower()) return Verdict::allowed;
  return reader.by_topic_id ? deps.locator.authorize_by_topic_id(exchange, Operation::read, key.topic_id, located)
                            : authorise(exchange, Operation::read, Resource::topic, key.topic);
}

}  // namespace

Located locate_for_fetch(const FetchDependencies& deps, const FetchReader& reader, const FetchKey& key) {
  return reader.by_topic_id ? deps.locator.locate(key.topic_id, key.partition)
                            : deps.locator.locate(key.topic, key.partition);
}

ErrorCode check_fetch_role(const Partition& partition, const FetchReader& reader, const FetchPartition& asked) {
  const std::int32_t epoch = asked.current_leader_epoch;
  if (!reader.needs_leader()) return partition.check_replica(epoch);
  const ErrorCode error = partition.check_leader(epoch);
  if (error != ErrorCode::NONE || !reader.is_follower()) return error;
  if (!partition.is_remote_replica(NodeId{reader.replica_id})) {
    // A reassignment adds replicas without raising the leader epoch, so the follower's metadata may be the newer one.
    return epoch >= 0 ? ErrorCode::UNKNOWN_LEADER_EPOCH : ErrorCode::NOT_LEADER_OR_FOLLOWER;
  }
  return reader.has_stale_broker_epoch ? ErrorCode::NOT_LEADER_OR_FOLLOWER : ErrorCode::NONE;
}

ErrorCode check_fetch_divergence(const storage::PartitionLog& log, const FetchPartition& asked,
                                 std::optional<storage::EpochEndOffset>& divergence) {
  if (asked.last_fetched_epoch < 0) return ErrorCode::NONE;
  storage::EpochEndOffset ours = log.end_offset_for_epoch(asked.last_fetched_epoch);
  // An epoch that we never had: this reader knows more than we do.
  if (ours.epoch < 0 || ours.end_offset.value < 0) return ErrorCode::OFFSET_OUT_OF_RANGE;
  if (asked.fetch_offset < log.log_start_offset().value) return ErrorCode::OFFSET_OUT_OF_RANGE;
  if (ours.epoch < asked.last_fetched_epoch || ours.end_offset.value < asked.fetch_offset) divergence = ours;
  return ErrorCode::NONE;
}

std::optional<storage::ReadOptions> prepare_fetch_read(const FetchDependencies& deps, const Exchange& exchange,
                                                       const FetchReader& reader, const FetchPartition& asked,
                                                       FetchBudget budget, FetchReading& reading) {
  reading.error = preset_error(exchange, asked.key.topic, asked.key.topic_id, asked.key.partition);
  if (reading.error != ErrorCode::NONE) return std::nullopt;
  Located located = locate_for_fetch(deps, reader, asked.key);
  if (authorize_fetch_read(deps, exchange, reader, asked.key, located) == Verdict::denied) {
    reading.error = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    return std::nullopt;
  }
  reading.partition = std::move(located.partition);
  reading.error = located.error;
  if (!reading.partition) return std::nullopt;
  const Partition& partition = *reading.partition;
  // Kafka has no answer for a negative size but its code for "unknown".
  reading.error = asked.max_bytes < 0 ? ErrorCode::UNKNOWN_SERVER_ERROR : check_fetch_role(partition, reader, asked);
  if (reading.error != ErrorCode::NONE) return std::nullopt;

  const storage::PartitionLog& log = *partition.log();
  if (!reader.rack.empty()) {
    reading.preferred_replica =
        select_read_replica(partition.replica_status(), *deps.env.image(),
                            {reader.rack, exchange.peer().listener_name, Offset{asked.fetch_offset}});
    if (reading.preferred_replica) {
      reading.result = offsets_only(log);
      return std::nullopt;
    }
  }
  reading.error = check_fetch_divergence(log, asked, reading.divergence);
  if (reading.error != ErrorCode::NONE) return std::nullopt;

  storage::ReadOptions options;
  options.from = Offset{asked.fetch_offset};
  options.max_bytes = std::min(budget.max_bytes, ByteCount{asked.max_bytes});
  options.at_least_one_batch = budget.at_least_one_batch;
  options.range_file = storage::RangeFile::opened_on_demand;
  options.limit = reader.is_follower() || reader.is_repairing ? storage::ReadLimit::log_end
                  : reader.read_committed                     ? storage::ReadLimit::last_stable
                                                              : storage::ReadLimit::high_watermark;
  reading.is_throttled = reader.is_follower() && is_follower_throttled(deps, partition, NodeId{reader.replica_id});
  if (reading.is_throttled) {
    options.max_bytes = {};
    options.at_least_one_batch = false;
  }
  if (reading.divergence) {
    // Only the offsets are wanted, and the reader's own offset may lie beyond our end.
    options.from = log.log_end_offset();
    options.max_bytes = {};
    options.at_least_one_batch = false;
  }
  return options;
}

Result<storage::ReadResult> read_from_disk(const FetchDependencies& deps, const storage::PartitionLog& log,
                                           const storage::ReadOptions& options) {
  Result<storage::ReadResult> read = log.read(options);
  if (!read) {
    deps.failures.report(log, read.error());
  } else if (const FileRange& range = read->range; range.size.value > 0) {
    // If this fails, sending the range fails too and closes the connection.
    std::ignore = range.source->prefetch(range.position, range.size);
  }
  return read;
}

storage::ReadResult offsets_only(const storage::PartitionLog& log) {
  storage::ReadResult result;
  // In ascending order, so that a concurrent append cannot make one exceed the next.
  result.log_start_offset = log.log_start_offset();
  result.last_stable_offset = log.last_stable_offset();
  result.high_watermark = log.high_watermark();
  result.log_end_offset = log.log_end_offset();
  return result;
}

void finish_fetch_read(const FetchPartition& asked, storage::ReadLimit limit, Result<storage::ReadResult> read,
                       FetchReading& reading) {
  if (!read) {
    reading.error = error_code_of(read.error().code);
    return;
  }
  reading.result = std::move(*read);
  reading.visible_end = visible_end(reading.result, limit);
  reading.in_closed_segment =
      reading.result.in_older_segment && Offset{asked.fetch_offset} < reading.visible_end && !reading.is_throttled;
  // A follower's high watermark cannot pass its own log end.
  reading.has_newer_high_watermark =
      limit == storage::ReadLimit::log_end &&
      std::min(reading.result.high_watermark.value, asked.fetch_offset) > asked.high_watermark;
}

}  // namespace cordwood::broker
