// DeleteRecords (key 21), versions 0-2: v2 flexible.
//
// Moves the log start offset; data leaves the disk when whole segments lie below it. -1 is the high watermark. A cluster
// member waits until the followers have done the same (delete_records_wait.h). On a single node TimeoutMs never matters.
// The answer waits for the checkpoint of the log starts: no crash brings the records back.
#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/io_pool.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/handlers/delete_records_wait.h"
#include "broker/handlers/partition_lookup.h"
#include "broker/metadata/topic_name.h"
#include "broker/request_meter.h"
#include "broker/role/cluster_role.h"
#include "broker/storage_errors.h"
#include "protocol/messages/delete_records.h"

namespace cordwood::broker {
namespace {

using protocol::DeleteRecordsRequest;
using protocol::DeleteRecordsResponse;
using protocol::ErrorCode;

constexpr std::int64_t kToHighWatermark = -1;
// Its address is the lane of the I/O pool that writes the checkpoints.
constexpr char kLogStartCheckpointLane = 0;

// May wait for the disk.
ErrorCode delete_records(Broker& broker, Partition& partition, std::int64_t offset, std::int64_t& low_watermark) {
  if (metadata::is_internal_topic(partition.name().topic)) return ErrorCode::INVALID_TOPIC_EXCEPTION;
  if (ErrorCode error = recheck_leader(broker, partition, -1); error != ErrorCode::NONE) return error;
  storage::PartitionLog& log = *partition.log();
  storage::LogConfig config = log.config();
  if (config.cleanup_compact && !config.cleanup_delete) return ErrorCode::POLICY_VIOLATION;
  Offset to = offset == kToHighWatermark ? log.high_watermark() : Offset{offset};
  if (to.value < 0) return ErrorCode::OFFSET_OUT_OF_RANGE;
  if (Result<void> moved = log.advance_log_start(to); !moved) {
    broker.log_failed(log, moved.error());
    const ErrorCode role = moved.error().code == Errc::closed ? recheck_leader(broker, partition, -1) : ErrorCode::NONE;
    return role != ErrorCode::NONE ? role : error_code_of(moved.error().code);
  }
  low_watermark = log.log_start_offset().value;
  partition.wake_all();
  return ErrorCode::NONE;
}

// Their checkpoint has failed, and taken their directory along: the records are back when that is.
void refuse_those_offline(Broker& broker, DeleteRecordsResponse& response) {
  for (auto& topic : response.topics) {
    for (auto& answer : topic.partitions) {
      if (answer.error_code != ErrorCode::NONE || broker.logs().find({topic.name, {answer.partition_index}})) continue;
      // The log is also gone if its topic was deleted meanwhile.
      const Located located = locate(broker, topic.name, PartitionId{answer.partition_index});
      answer.error_code = located.partition ? ErrorCode::KAFKA_STORAGE_ERROR : located.error;
      answer.low_watermark = -1;
    }
  }
}

struct DeleteRecordsCall {
  Exchange exchange;
  DeleteRecordsResponse response;
  MonotonicNs deadline;
  std::vector<LowWatermarkWait> waits;  // empty without followers
};

void checkpoint_and_respond(Broker& broker, DeleteRecordsCall& call) {
  // The records are gone in any case, and on a full disk that is what makes room.
  if (const Result<void> written = broker.logs().write_checkpoints(); !written) {
    broker.logger().warn("cannot checkpoint the log start offsets, so deleted records may reappear after a crash: {}",
                         written.error().message());
    refuse_those_offline(broker, call.response);
  }
  if (call.waits.empty()) return call.exchange.answer(call.response);
  for (LowWatermarkWait& wait : call.waits) {
    if (wait.offset.value != kToHighWatermark) continue;
    wait.offset = Offset{call.response.topics[wait.topic].partitions[wait.index].low_watermark};
  }
  respond_after_low_watermarks(broker, std::move(call.exchange), std::move(call.response), std::move(call.waits),
                               call.deadline);
}

}  // namespace

void handle_delete_records(Broker& broker, Exchange exchange) {
  DeleteRecordsRequest request;
  if (!exchange.decode(request)) return;
  // Of a partition that is named twice the last one counts; each is answered once.
  std::map<std::string, std::map<std::int32_t, std::int64_t>> asked;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) asked[topic.name][partition.partition_index] = partition.offset;
  }
  const MonotonicNs deadline = broker.clock().monotonic() + to_ns(DurationMs{std::max(0, request.timeout_ms)});
  const auto call = std::make_shared<DeleteRecordsCall>(DeleteRecordsCall{std::move(exchange), {}, deadline, {}});
  std::vector<IoPool::Task> deletions;
  // Reserved, because the deletions keep references to the entries of the response.
  call->response.topics.reserve(asked.size());
  for (const auto& [topic, partitions] : asked) {
    auto& answers = call->response.topics.emplace_back();
    answers.name = topic;
    answers.partitions.reserve(partitions.size());
    const bool denied = authorise(call->exchange, Operation::remove, Resource::topic, topic) == Verdict::denied;
    for (const auto& [index, offset] : partitions) {
      auto& answer = answers.partitions.emplace_back();
      answer.partition_index = index;
      answer.low_watermark = -1;
      const Located located =
          denied ? Located{nullptr, ErrorCode::TOPIC_AUTHORIZATION_FAILED} : locate(broker, topic, PartitionId{index});
      answer.error_code = located.error;
      if (!located.partition) continue;
      if (broker.cluster_role().has_followers()) {
        call->waits.push_back(
            {located.partition, call->response.topics.size() - 1, answers.partitions.size() - 1, Offset{offset}});
      }
      deletions.push_back({located.partition->write_lane(), [&broker, call, &answer, held = located.partition, to = offset] {
                             const MeteredWork work(call->exchange.meter());
                             answer.error_code = delete_records(broker, *held, to, answer.low_watermark);
                           }});
    }
  }
  broker.io_pool().post_all(std::move(deletions), [&broker, call] {
    broker.io_pool().post(&kLogStartCheckpointLane, [&broker, call] { checkpoint_and_respond(broker, *call); });
  });
}

}  // namespace cordwood::broker
