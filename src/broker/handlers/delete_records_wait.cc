#include "broker/handlers/delete_records_wait.h"

#include <algorithm>
#include <utility>

#include "broker/broker.h"
#include "broker/handlers/partition_lookup.h"
#include "broker/replication/delayed_operation.h"

namespace cordwood::broker {

using protocol::DeleteRecordsResponse;
using protocol::ErrorCode;

namespace {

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
  DelayedDeleteRecords(Broker& broker, Exchange exchange, DeleteRecordsResponse response,
                       std::vector<LowWatermarkWait> waits, MonotonicNs deadline)
      : DelayedOperation(broker.delayed_operations(), exchange.peer()),
        broker_(broker),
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

  bool has_ended(const LowWatermarkWait& wait) {
    DeleteRecordsResponse::Partition& into = response_of(wait);
    if (into.error_code != ErrorCode::NONE) return true;
    const Offset low_watermark = low_watermark_of(*wait.partition, *broker_.image());
    into.error_code = recheck_leader(broker_, *wait.partition, -1);
    into.low_watermark = into.error_code == ErrorCode::NONE ? low_watermark.value : -1;
    return into.error_code != ErrorCode::NONE || low_watermark >= wait.offset;
  }

  void on_complete(Completion completion) override {
    remove_waiter();
    if (completion == Completion::disconnected) return exchange_.close("disconnected");
    for (const LowWatermarkWait& wait : waits_) {
      if (has_ended(wait)) continue;
      response_of(wait).error_code =
          completion == Completion::shut_down ? ErrorCode::NOT_LEADER_OR_FOLLOWER : ErrorCode::REQUEST_TIMED_OUT;
    }
    exchange_.answer(response_);
  }

  void remove_waiter() {
    if (watched_) std::exchange(watched_, nullptr)->remove_waiter(waiter_);
  }

  DeleteRecordsResponse::Partition& response_of(const LowWatermarkWait& wait) {
    return response_.topics[wait.topic].partitions[wait.index];
  }

  Broker& broker_;
  Exchange exchange_;
  DeleteRecordsResponse response_;
  std::vector<LowWatermarkWait> waits_;  // those that have not ended
  const MonotonicNs deadline_;
  bool has_deadline_ = false;
  std::shared_ptr<Partition> watched_;  // the partition that has waiter_
  Partition::WaiterId waiter_ = 0;
};

}  // namespace

void respond_after_low_watermarks(Broker& broker, Exchange exchange, DeleteRecordsResponse response,
                                  std::vector<LowWatermarkWait> waits, MonotonicNs deadline) {
  const auto operation = std::make_shared<DelayedDeleteRecords>(broker, std::move(exchange), std::move(response),
                                                                std::move(waits), deadline);
  operation->wait();
  operation->wake();
}

}  // namespace cordwood::broker
