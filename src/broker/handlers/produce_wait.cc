#include "broker/handlers/produce_wait.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/io_pool.h"
#include "base/threads/spares.h"
#include "broker/api/request_worker.h"
#include "broker/broker.h"
#include "broker/handlers/produce_merge.h"
#include "broker/handlers/produced_batch.h"
#include "broker/replication/delayed_operation.h"
#include "broker/replication/leader/forgotten_batches.h"
#include "broker/replication/partition_locator.h"

namespace cordwood::broker {

using protocol::ErrorCode;
using protocol::ProduceResponse;

namespace {

// The flushes go on if the client disconnects.
class DelayedProduce final : public DelayedOperation {
 public:
  DelayedProduce(Broker& broker, Exchange exchange, PendingProduce pending)
      : DelayedOperation(broker.delayed_operations(), exchange.peer()),
        broker_(broker),
        exchange_(std::move(exchange)),
        pending_(std::move(pending)) {}
  ~DelayedProduce() override { keep_spare(pending_.waits); }

  // On the event loop or the request worker.
  void begin() {
    for (const ProduceWait& entry : pending_.waits) running_ += entry.needs_flush || entry.search ? 1 : 0;
    const bool is_cluster_member = broker_.is_cluster_member();
    if (is_cluster_member) exchange_.release_frame();
    wait();
    for (ProduceWait& entry : pending_.waits) {
      if (entry.needs_flush) {
        start_flush(entry);
      } else if (entry.search) {
        start_search(entry);
      }
    }
    if (!is_cluster_member) return;
    if (RequestWorker::is_current_thread()) return wake();
    check();
  }

 private:
  void start_flush(ProduceWait& entry) {
    broker_.when_flushed(entry.partition, loop(), [this, weak = weak_from_this(), &entry](const Result<void>& flushed) {
      const auto alive = weak.lock();
      if (!alive) return;
      if (flushed) {
        entry.needs_flush = false;
      } else {
        entry.replicate_to.reset();
      }
      --running_;
      check();
    });
  }

  // The pool stops only at shutdown, which completes this operation.
  void start_search(ProduceWait& entry) {
    // The task may outlive this operation, so it uses `this` and `entry` only on the loop, after locking `weak`.
    broker_.io_pool().post(entry.partition->read_lane(), [this, weak = weak_from_this(), &loop = loop(), &entry,
                                                          partition = entry.partition, retry = entry.search] {
      if (weak.expired() || !retry) return;
      loop.post([this, weak, &entry, found = find_forgotten_batch(*partition->log(), *retry)] {
        const auto alive = weak.lock();
        if (!alive) return;
        take_search_result(entry, found);
        --running_;
        check();
      });
    });
  }

  void take_search_result(ProduceWait& entry, const Result<std::optional<storage::CachedBatch>>& found) {
    // The result is void if the log was a follower's meanwhile.
    const ErrorCode role = entry.partition->replication_outcome(entry.appended_in, Offset{0}).value_or(ErrorCode::NONE);
    if (role != ErrorCode::NONE) return fail(entry, role);
    if (!found) return fail(entry, ErrorCode::KAFKA_STORAGE_ERROR);
    entry.search.reset();
    const std::optional<storage::CachedBatch>& batch = *found;
    if (!batch) return;
    ProduceResponse::Partition& into = response_of(entry);
    into.error_code = ErrorCode::NONE;
    into.base_offset = batch->first_offset().value;
    into.log_append_time_ms = batch->timestamp.value;
    if (pending_.acks == -1) entry.replicate_to = next(batch->last_offset);
  }

  bool is_ready() override {
    const bool is_replicated = check_replication();
    if (running_ == 0 && (is_replicated || is_overdue_)) return true;
    if (broker_.is_cluster_member() && !std::exchange(has_deadline_, true)) {
      set_deadline(broker_.clock().monotonic() + to_ns(std::max(pending_.timeout, DurationMs{0})));
      if (pending_.may_overlap && pending_.acks != 0 && exchange_.min_pause().value == 0) exchange_.allow_pipelining();
    }
    return false;
  }

  // Returns whether no partition waits for its followers. The response needs all of them, so only one has a waiter.
  bool check_replication() {
    remove_waiter();
    for (ProduceWait& entry : pending_.waits) {
      if (!entry.replicate_to) continue;
      const Offset end = *entry.replicate_to;
      std::optional<ErrorCode> outcome = entry.partition->replication_outcome(entry.appended_in, end);
      if (!outcome && watched_ == nullptr) {
        watched_ = entry.partition.get();
        waiter_ = watched_->add_replication_waiter(end, waker());
        outcome = entry.partition->replication_outcome(entry.appended_in, end);
        if (outcome) remove_waiter();
      }
      if (!outcome) continue;
      entry.replicate_to.reset();
      if (*outcome != ErrorCode::NONE) fail(entry, *outcome);
    }
    return watched_ == nullptr;
  }

  void remove_waiter() {
    if (watched_ != nullptr) std::exchange(watched_, nullptr)->remove_waiter(waiter_);
  }

  bool on_deadline() override {
    is_overdue_ = true;
    return false;
  }

  void on_complete(Completion completion) override {
    remove_waiter();
    if (completion == Completion::disconnected) return exchange_.close("disconnected");
    const ErrorCode unfinished =
        completion == Completion::shut_down ? ErrorCode::NOT_LEADER_OR_FOLLOWER : ErrorCode::REQUEST_TIMED_OUT;
    for (const ProduceWait& entry : pending_.waits) {
      ProduceResponse::Partition& into = response_of(entry);
      if (entry.needs_flush) {
        // A flush also fails on a healthy disk, if the topic is deleted or the replica is moved away meanwhile.
        const bool is_gone = entry.partition->check_leader(-1) == ErrorCode::NOT_LEADER_OR_FOLLOWER;
        fail(entry, is_gone ? ErrorCode::NOT_LEADER_OR_FOLLOWER : ErrorCode::KAFKA_STORAGE_ERROR);
        into.base_offset = -1;
        into.log_append_time_ms = -1;
        into.log_start_offset = -1;
      } else if (entry.replicate_to || (entry.search && into.error_code == ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER)) {
        fail(entry, unfinished);
      }
    }
    respond_to_produce(exchange_, pending_.acks, *pending_.scratch, pending_.failed);
  }

  // As in Kafka, the response keeps the offset at which the batch was appended.
  void fail(const ProduceWait& entry, ErrorCode error) {
    ProduceResponse::Partition& into = response_of(entry);
    into.error_code = error;
    pending_.failed = error;
    if (error != ErrorCode::NOT_LEADER_OR_FOLLOWER || exchange_.version() < kLeaderHintProduceVersion) return;
    const LeaderHint leader = broker_.locator().leader_hint(entry.partition->name());
    into.current_leader = {leader.leader_id, leader.leader_epoch};
    broker_.locator().add_node_endpoint(exchange_.peer(), leader.leader_id, pending_.scratch->response.node_endpoints);
  }

  ProduceResponse::Partition& response_of(const ProduceWait& entry) {
    return pending_.scratch->response.responses[entry.topic].partition_responses[entry.index];
  }

  Broker& broker_;
  Exchange exchange_;
  PendingProduce pending_;
  std::size_t running_ = 0;  // flushes and searches without a result
  bool has_deadline_ = false;
  bool is_overdue_ = false;
  Partition* watched_ = nullptr;  // the partition that has waiter_
  Partition::WaiterId waiter_ = 0;
};

}  // namespace

void respond_to_produce(Exchange& exchange, std::int16_t acks, ProduceScratch& scratch,
                        std::optional<ErrorCode> failed) {
  if (exchange.request_count() > 1) return respond_to_merged_produces(exchange, scratch);
  if (acks != 0) return exchange.answer(scratch.response);
  if (!failed) return exchange.answer_nothing();
  exchange.close_instead_of(scratch.response,
                            "a Produce request with acks=0 failed: " + std::string(protocol::name_of(*failed)));
}

void respond_after_waits(Broker& broker, Exchange exchange, PendingProduce pending) {
  make_shared_reused<DelayedProduce>(broker, std::move(exchange), std::move(pending))->begin();
}

}  // namespace cordwood::broker
