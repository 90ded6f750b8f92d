#include "broker/replication/leader/record_deletion.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/io_pool.h"
#include "broker/metadata/topic_name.h"
#include "broker/request_meter.h"
#include "broker/storage_errors.h"
#include "storage/manager/maintenance/log_start_saving.h"

namespace cordwood::broker {
namespace {

using protocol::DeleteRecordsResponse;
using protocol::ErrorCode;

constexpr std::int64_t kToHighWatermark = -1;

// May wait for the disk.
ErrorCode move_log_start(const DeletionDependencies& deps, Partition& partition, std::int64_t offset,
                         std::int64_t& low_watermark) {
  if (metadata::is_internal_topic(partition.name().topic)) return ErrorCode::INVALID_TOPIC_EXCEPTION;
  if (ErrorCode error = deps.locator.recheck_leader(partition, -1); error != ErrorCode::NONE) return error;
  storage::PartitionLog& log = *partition.log();
  storage::LogConfig config = log.config();
  if (config.cleanup_compact && !config.cleanup_delete) return ErrorCode::POLICY_VIOLATION;
  Offset to = offset == kToHighWatermark ? log.high_watermark() : Offset{offset};
  if (to.value < 0) return ErrorCode::OFFSET_OUT_OF_RANGE;
  if (Result<void> moved = log.advance_log_start(to); !moved) {
    deps.failures.report(log, moved.error());
    const ErrorCode role =
        moved.error().code == Errc::closed ? deps.locator.recheck_leader(partition, -1) : ErrorCode::NONE;
    return role != ErrorCode::NONE ? role : error_code_of(moved.error().code);
  }
  low_watermark = log.log_start_offset().value;
  partition.wake_all();
  return ErrorCode::NONE;
}

// A failed checkpoint takes its directory offline. The records are back when the directory is.
void fail_offline_partitions(const DeletionDependencies& deps, DeleteRecordsResponse& response) {
  for (auto& topic : response.topics) {
    for (auto& result : topic.partitions) {
      if (result.error_code != ErrorCode::NONE || deps.logs.find({topic.name, {result.partition_index}})) continue;
      // The log is also gone if its topic was deleted meanwhile.
      const Located located = deps.locator.locate(topic.name, PartitionId{result.partition_index});
      result.error_code = located.partition ? ErrorCode::KAFKA_STORAGE_ERROR : located.error;
      result.low_watermark = -1;
    }
  }
}

// It is -1 until every live follower has fetched in this leader epoch, and if this broker does not lead.
Offset low_watermark_of(const Partition& partition, const metadata::Image& image) {
  const std::vector<ReplicaStatus> replicas = partition.replica_status();
  Offset lowest{replicas.empty() ? -1 : INT64_MAX};
  for (const ReplicaStatus& replica : replicas) {
    const auto registration = image.brokers.find(replica.id);
    const bool is_alive = registration != image.brokers.end() && !registration->second.fenced;
    if (replica.is_leader || is_alive) lowest = std::min(lowest, replica.log_start_offset.value_or(Offset{-1}));
  }
  return lowest;
}

class DelayedDeleteRecords final : public DelayedOperation {
 public:
  DelayedDeleteRecords(const DeletionDependencies& deps, Exchange exchange, DeleteRecordsResponse response,
                       std::vector<RecordDeletion> waits, MonotonicNs deadline)
      : DelayedOperation(deps.delayed_operations, exchange.peer()),
        deps_(deps),
        exchange_(std::move(exchange)),
        response_(std::move(response)),
        waits_(std::move(waits)),
        deadline_(deadline) {}

 private:
  // The response needs all partitions, so only one has a waiter.
  bool is_ready() override {
    remove_waiter();
    while (!waits_.empty()) {
      watched_ = waits_.back().partition;
      waiter_ = watched_->add_waiter({.low_watermark = true}, [weak = weak_from_this()] {
        if (const auto alive = weak.lock()) alive->wake();
      });
      if (!has_ended(waits_.back())) break;
      remove_waiter();
      waits_.pop_back();
    }
    if (!waits_.empty() && !std::exchange(has_deadline_, true)) set_deadline(deadline_);
    return waits_.empty();
  }

  bool has_ended(const RecordDeletion& wait) {
    DeleteRecordsResponse::Partition& into = response_of(wait);
    if (into.error_code != ErrorCode::NONE) return true;
    const Offset low_watermark = low_watermark_of(*wait.partition, *deps_.env.image());
    into.error_code = deps_.locator.recheck_leader(*wait.partition, -1);
    into.low_watermark = into.error_code == ErrorCode::NONE ? low_watermark.value : -1;
    return into.error_code != ErrorCode::NONE || low_watermark >= wait.offset;
  }

  void on_complete(Completion completion) override {
    remove_waiter();
    if (completion == Completion::disconnected) return exchange_.close("disconnected");
    for (const RecordDeletion& wait : waits_) {
      if (has_ended(wait)) continue;
      response_of(wait).error_code =
          completion == Completion::shut_down ? ErrorCode::NOT_LEADER_OR_FOLLOWER : ErrorCode::REQUEST_TIMED_OUT;
    }
    exchange_.answer(response_);
  }

  void remove_waiter() {
    if (watched_) std::exchange(watched_, nullptr)->remove_waiter(waiter_);
  }

  DeleteRecordsResponse::Partition& response_of(const RecordDeletion& wait) {
    return response_.topics[wait.topic].partitions[wait.index];
  }

  const DeletionDependencies deps_;
  Exchange exchange_;
  DeleteRecordsResponse response_;
  std::vector<RecordDeletion> waits_;  // those that have not ended
  const MonotonicNs deadline_;
  bool has_deadline_ = false;
  std::shared_ptr<Partition> watched_;  // the partition that has waiter_
  Partition::WaiterId waiter_ = 0;
};

struct DeleteRecordsCall {
  DeleteRecordsResponse::Partition& result_of(const RecordDeletion& deletion) {
    return response.topics[deletion.topic].partitions[deletion.index];
  }

  DeletionDependencies deps;
  Exchange exchange;
  DeleteRecordsResponse response;
  std::vector<RecordDeletion> deletions;
  MonotonicNs deadline;
};

void respond_after_saving(DeleteRecordsCall& call, const Result<void>& written) {
  // The records are deleted in any case, and on a full disk that frees the space.
  if (!written) {
    call.deps.env.logger.warn(
        "cannot checkpoint the log start offsets, so deleted records may reappear after a crash: {}",
        written.error().message());
    fail_offline_partitions(call.deps, call.response);
  }
  if (call.deletions.empty() || !call.deps.role.has_followers()) return call.exchange.answer(call.response);
  for (RecordDeletion& deletion : call.deletions) {
    if (deletion.offset.value == kToHighWatermark) deletion.offset = Offset{call.result_of(deletion).low_watermark};
  }
  const auto operation = std::make_shared<DelayedDeleteRecords>(
      call.deps, std::move(call.exchange), std::move(call.response), std::move(call.deletions), call.deadline);
  operation->wait();
  operation->wake();
}

}  // namespace

void delete_records(const DeletionDependencies& deps, Exchange exchange, DeleteRecordsResponse response,
                    std::vector<RecordDeletion> deletions, DurationMs timeout) {
  const auto call = std::make_shared<DeleteRecordsCall>(DeleteRecordsCall{deps, std::move(exchange),
                                                                          std::move(response), std::move(deletions),
                                                                          deps.env.clock.monotonic() + to_ns(timeout)});
  std::vector<IoPool::Task> tasks;
  for (const RecordDeletion& deletion : call->deletions) {
    auto task = [call, &deletion] {
      const MeteredWork work(call->exchange.meter());
      DeleteRecordsResponse::Partition& result = call->result_of(deletion);
      result.error_code = move_log_start(call->deps, *deletion.partition, deletion.offset.value, result.low_watermark);
    };
    tasks.push_back({deletion.partition->write_lane(), std::move(task)});
  }
  deps.env.io_pool.post_all(std::move(tasks), [call] {
    std::vector<std::shared_ptr<storage::PartitionLog>> logs;
    for (const RecordDeletion& deletion : call->deletions) {
      if (call->result_of(deletion).error_code == ErrorCode::NONE) logs.push_back(deletion.partition->log());
    }
    storage::save_log_starts_later(call->deps.env.io_pool, call->deps.logs, logs,
                                   [call](const Result<void>& written) { respond_after_saving(*call, written); });
  });
}

}  // namespace cordwood::broker
