#include "broker/replication/repair/held_replica_requests.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/io_pool.h"
#include "broker/authorizer.h"
#include "broker/configs/topic_configs.h"
#include "broker/replication/repair/repair_rules.h"
#include "broker/replication/special_offsets.h"
#include "remote_log/catalog/log_history.h"
#include "storage/manager/held_logs.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

struct HeldReplica {
  std::shared_ptr<storage::HeldLog> log;  // null if the request is not for a held log
  ErrorCode error = ErrorCode::NONE;
};

HeldReplica find_held_replica(const ServiceEnvironment& env, storage::LogManager& logs, const Exchange& exchange,
                              const TopicPartition& partition, Operation operation, std::int32_t leader_epoch) {
  HeldReplica held{logs.held_logs().find(partition)};
  const std::shared_ptr<const metadata::Image> image = env.image();
  const metadata::PartitionState* const state = image->partition(partition);
  if (!held.log || state == nullptr) return {};
  if (authorise(exchange, operation, Resource::topic, partition.topic) == Verdict::denied) {
    held.error = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
  } else if (leader_epoch >= 0 && leader_epoch != state->leader_epoch) {
    held.error = leader_epoch < state->leader_epoch ? ErrorCode::FENCED_LEADER_EPOCH : ErrorCode::UNKNOWN_LEADER_EPOCH;
  } else if (leader_epoch >= 0 && state->leader == env.config.node_id && !state->directories.empty()) {
    // The other replica would trust a leader's log to be complete. This one is about to lose the leadership.
    held.error = ErrorCode::NOT_LEADER_OR_FOLLOWER;
  }
  return held;
}

template <class Respond>
void respond_from_pool(const ServiceEnvironment& env, Exchange& exchange, const HeldReplica& held, Respond respond) {
  env.io_pool.post(held.log.get(), [&env, held, respond = std::move(respond),
                                    waiting = std::make_shared<Exchange>(std::move(exchange))] {
    const std::shared_ptr<const metadata::Image> image = env.image();
    if (const metadata::PartitionState* const state = image->partition(held.log->partition())) {
      held.log->configure(configs::make_log_config(env.config, *image, held.log->partition().topic),
                          LeaderEpoch{state->leader_epoch});
    }
    respond(*waiting, held);
  });
}

Result<void> read_held_log(storage::HeldLog& log, Offset from, ByteVector& batches,
                           protocol::FetchResponse::Partition& into) {
  const Offset start = TRY(log.log_start());
  const Offset end = std::max(start, TRY(log.tip()).end);
  if (from < start || from > end) {
    into.error_code = ErrorCode::OFFSET_OUT_OF_RANGE;
    return {};
  }
  if (from < TRY(log.local_start())) {
    into.error_code = ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE;
    return {};
  }
  storage::HeldLog::Read read = TRY(log.read(from));
  // It may exceed the log end. The other replica learns from it how much was committed.
  // The reader takes our batches below it for committed.
  const storage::ReplicaHealth health = log.health();
  into.high_watermark =
      std::max(log.checkpoints().high_watermark, health.may_diverge ? Offset{0} : health.committed_end).value;
  into.log_start_offset = start.value;
  if (read.hole_end && (from < end || !read.batches.empty())) {
    into.error_code = ErrorCode::CORRUPT_MESSAGE;
    into.last_stable_offset = read.hole_end->value;
  }
  batches = std::move(read.batches);
  into.records->bytes = batches;
  return {};
}

}  // namespace

bool fetch_from_held_replica(const ServiceEnvironment& env, storage::LogManager& logs, Exchange& exchange,
                             const protocol::FetchRequest& request, std::int32_t replica_id) {
  if (replica_id != kRepairingFetcher || request.topics.size() != 1) return false;
  const protocol::FetchRequest::Topic& topic = request.topics.front();
  if (topic.partitions.size() != 1) return false;
  const protocol::FetchRequest::Partition asked = topic.partitions.front();
  const auto known = env.image()->topic(topic.topic_id);
  const HeldReplica found =
      find_held_replica(env, logs, exchange, {known ? known->name : topic.topic, PartitionId{asked.partition}},
                        Operation::read, asked.current_leader_epoch);
  if (!found.log) return false;
  respond_from_pool(
      env, exchange, found,
      [asked, name = topic.topic, id = topic.topic_id](Exchange& waiting, const HeldReplica& held) {
        protocol::FetchResponse response;
        auto& into =
            response.responses.emplace_back(protocol::FetchResponse::Topic{name, id}).partitions.emplace_back();
        into = {.partition_index = asked.partition,
                .error_code = held.error,
                .high_watermark = -1,
                .records = protocol::Records()};
        ByteVector batches;
        if (held.error == ErrorCode::NONE && !read_held_log(*held.log, Offset{asked.fetch_offset}, batches, into)) {
          into.error_code = ErrorCode::KAFKA_STORAGE_ERROR;
        }
        waiting.answer(response);
      });
  return true;
}

bool list_offsets_of_held_replica(const ServiceEnvironment& env, storage::LogManager& logs, Exchange& exchange,
                                  const protocol::ListOffsetsRequest& request) {
  constexpr std::int32_t kDebuggingReplica = -2;
  using special_offsets::kEarliest, special_offsets::kEarliestLocal, special_offsets::kLatest;
  if (request.replica_id != kDebuggingReplica || request.topics.size() != 1) return false;
  const protocol::ListOffsetsRequest::Topic& topic = request.topics.front();
  if (topic.partitions.size() != 1) return false;
  const protocol::ListOffsetsRequest::Partition asked = topic.partitions.front();
  if (asked.timestamp != kLatest && asked.timestamp != kEarliest && asked.timestamp != kEarliestLocal) return false;
  const HeldReplica found = find_held_replica(env, logs, exchange, {topic.name, PartitionId{asked.partition_index}},
                                              Operation::describe, asked.current_leader_epoch);
  if (!found.log) return false;
  respond_from_pool(env, exchange, found, [asked](Exchange& waiting, const HeldReplica& held) {
    const auto look_up = [&]() -> Result<Offset> {
      if (asked.timestamp == kEarliestLocal) return held.log->local_start();
      const Offset start = TRY(held.log->log_start());
      return asked.timestamp == kEarliest ? start : std::max(start, TRY(held.log->tip()).end);
    };
    protocol::ListOffsetsResponse response;
    auto& topic_result = response.topics.emplace_back();
    topic_result.name = held.log->partition().topic;
    auto& into = topic_result.partitions.emplace_back();
    into.partition_index = asked.partition_index;
    into.error_code = held.error;
    if (held.error == ErrorCode::NONE) {
      const Result<Offset> offset = look_up();
      into.error_code = offset ? ErrorCode::NONE : ErrorCode::KAFKA_STORAGE_ERROR;
      if (offset) into.offset = offset->value;
      if (offset && asked.timestamp == kEarliestLocal) {
        into.leader_epoch =
            remote_log::LogHistory(held.log->epochs(), next(*offset)).epoch_of(*offset).value_or(LeaderEpoch{-1}).value;
      }
    }
    waiting.answer(response);
  });
  return true;
}

}  // namespace cordwood::broker
