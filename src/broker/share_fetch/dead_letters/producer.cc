#include "broker/share_fetch/dead_letters/producer.h"

#include <utility>

#include "broker/coordinator/remote/broker_channel.h"
#include "broker/share_fetch/dependencies.h"
#include "broker/share_state/coordinator.h"
#include "broker/storage_errors.h"
#include "protocol/messages/produce.h"
#include "record/validation.h"

namespace cordwood::broker::share_fetch {
namespace {

constexpr DurationMs kDeadLetterProduceTimeout{30'000};

record::ValidationRules dead_letter_validation_rules(const Partition& partition, const storage::LogConfig& config,
                                                     TimestampMs now) {
  return {.topic_partition = partition.name().to_string(),
          .compacted = config.cleanup_compact,
          .timestamp_type = config.message_timestamp_type,
          .timestamp_before_max = config.message_timestamp_before_max_ms,
          .timestamp_after_max = config.message_timestamp_after_max_ms,
          .max_message_bytes = config.max_message_bytes,
          .target_compression = config.compression,
          .gzip_level = config.gzip_level,
          .limits = {.largest_record = config.max_decompressed_message_bytes, .memory = partition.log()->large_work()},
          .now = now,
          .max_record_faults = 1};
}

}  // namespace

DeadLetterProducer::DeadLetterProducer(const Dependencies& deps) : deps_(deps), waits_(deps.env.timers) {}

void DeadLetterProducer::produce(const DeadLetterTarget& target, ByteVector batch, Done done) {
  using protocol::ErrorCode;
  if (!target.leader) return done({ErrorCode::LEADER_NOT_AVAILABLE, {}});
  if (deps_.role.is_remote(*target.leader)) {
    return send(target, std::move(batch), std::move(done));
  }
  const std::shared_ptr<Partition> partition = deps_.partitions.find(target.name);
  if (!partition || partition->topic_id() != target.topic_id) return done({ErrorCode::NOT_LEADER_OR_FOLLOWER, {}});
  append(partition, std::move(batch), std::move(done));
}

void DeadLetterProducer::append(const std::shared_ptr<Partition>& partition, ByteVector batch, Done done) {
  using protocol::ErrorCode;
  if (const ErrorCode error = partition->check_leader(-1); error != ErrorCode::NONE) return done({error, {}});
  const storage::LogConfig config = partition->log()->config();
  if (!partition->has_enough_replicas(config.min_insync_replicas)) return done({ErrorCode::NOT_ENOUGH_REPLICAS, {}});
  const record::ValidatedBatch validated =
      record::validate_produce(batch, dead_letter_validation_rules(*partition, config, deps_.env.clock.now()));
  if (validated.fault != record::ProduceFault::none) return done({error_code_of(validated.fault), validated.message});

  const Partition::Appended appended = partition->append(validated.batch, storage::AppendOrigin::client);
  if (appended.code != ErrorCode::NONE) {
    if (appended.code == ErrorCode::KAFKA_STORAGE_ERROR && appended.error) {
      deps_.failures.report(*partition->log(), *appended.error);
    }
    return done({appended.code, {}});
  }
  const Offset end = next(appended.last_offset);
  if (const auto outcome = partition->replication_outcome(appended.leader_epoch, end)) return done({*outcome, {}});
  waits_.wait(partition, appended.leader_epoch, end, deps_.env.clock.monotonic() + to_ns(kDeadLetterProduceTimeout),
              [done = std::move(done)](ErrorCode error) { done({error, {}}); });
}

void DeadLetterProducer::send(const DeadLetterTarget& target, ByteVector batch, Done done) {
  using protocol::ErrorCode;
  using protocol::ProduceRequest;
  using protocol::ProduceResponse;
  const auto bytes = std::make_shared<const ByteVector>(std::move(batch));
  ProduceRequest request{.acks = -1, .timeout_ms = static_cast<std::int32_t>(kDeadLetterProduceTimeout.value)};
  request.topic_data.push_back(
      {.name = target.name.topic,
       .topic_id = *target.topic_id,
       .partition_data = {{.index = target.name.partition.value, .records = protocol::Records{.bytes = *bytes}}}});
  deps_.share_coordinator.other_brokers().call<ProduceResponse>(
      *target.leader, std::move(request), {ProduceRequest::kMinVersion, ProduceRequest::kMaxVersion},
      [bytes, done = std::move(done)](Result<protocol::Reply<ProduceResponse>> reply) {
        if (!reply) return done({ErrorCode::NETWORK_EXCEPTION, reply.error().message()});
        const auto& topics = reply->message.responses;
        if (topics.empty() || topics.front().partition_responses.empty()) {
          return done({ErrorCode::UNKNOWN_SERVER_ERROR, "the response is empty"});
        }
        const ProduceResponse::Partition& result = topics.front().partition_responses.front();
        done({result.error_code, result.error_message});
      });
}

}  // namespace cordwood::broker::share_fetch
