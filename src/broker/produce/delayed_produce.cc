#include "broker/produce/delayed_produce.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "base/threads/spares.h"
#include "broker/replication/leader/forgotten_batches.h"
#include "broker/replication/remote_tier.h"

namespace cordwood::broker {

using protocol::ErrorCode;

namespace {

// As in Kafka, a result that fails while it waits for followers keeps the offset at which its batch was appended.
class DelayedProduce final : public DelayedOperation {
 public:
  DelayedProduce(ProduceCall& call, std::span<ProduceWait> waits, BoundFunction respond)
      : DelayedOperation(call.context().delayed_operations, call.exchange().peer()),
        call_(call),
        waits_(waits),
        respond_(std::move(respond)),
        deadline_(call.context().env.clock.monotonic() + to_ns(DurationMs{std::max(call.request().timeout_ms, 0)})) {}

  void begin() {
    for (const ProduceWait& each : waits_) running_ += each.needs_flush || each.needs_search ? 1 : 0;
    wait();
    for (ProduceWait& each : waits_) {
      if (each.needs_flush) {
        start_flush(each);
      } else if (each.needs_search) {
        start_search(each);
      }
    }
    if (RequestWorker::is_current_thread()) return wake();
    check();
  }

 private:
  enum class Deadline : std::uint8_t { not_set, set, passed };

  void fail(const ProduceWait& wait, ErrorCode error) { call_.fail(*wait.entry, error); }

  void start_flush(ProduceWait& wait) {
    const auto flushed = [this, weak = weak_from_this(), &wait](const Result<void>& result) {
      const auto alive = weak.lock();
      if (!alive) return;
      if (result) {
        wait.needs_flush = false;
      } else {
        wait.replicate_to.reset();
      }
      --running_;
      check();
    };
    call_.context().flusher.when_flushed(wait.entry->partition, loop(), flushed);
  }

  // The pool stops only at shutdown, which completes this operation.
  void start_search(ProduceWait& wait) {
    const std::shared_ptr<Partition>& partition = wait.entry->partition;
    // The task may outlive this operation, so it uses `this` and `wait` only on the loop, after locking `weak`.
    const auto search = [this, weak = weak_from_this(), &loop = loop(), &wait, partition, retry = wait.batch] {
      if (weak.expired()) return;
      loop.post([this, weak, &wait, found = find_forgotten_batch(*partition->log(), retry)] {
        const auto alive = weak.lock();
        if (!alive) return;
        if (!found && found.error().code == Errc::out_of_range && call_.context().remote_tier != nullptr) {
          start_remote_search(wait);
        } else {
          take_search_result(wait, found);
        }
        --running_;
        check();
      });
    };
    call_.context().env.io_pool.post(partition->read_lane(), search);
  }

  // The store may hang, so the response waits for this search only until the request's timeout.
  void start_remote_search(ProduceWait& wait) {
    ++remote_searches_;
    const std::shared_ptr<Partition>& partition = wait.entry->partition;
    const auto search = [this, weak = weak_from_this(), &loop = loop(), &wait, partition,
                         retry = wait.batch](RemotePartition& remote) {
      if (weak.expired()) return;
      loop.post([this, weak, &wait, found = find_forgotten_remote_batch(*partition->log(), remote, retry)] {
        const auto alive = weak.lock();
        if (!alive || deadline_state_ == Deadline::passed) return;
        take_search_result(wait, found);
        --remote_searches_;
        check();
      });
    };
    call_.context().remote_tier->post({partition->topic_id(), partition->name()}, search);
  }

  void take_search_result(ProduceWait& wait, const Result<std::optional<storage::CachedBatch>>& found) {
    const ProduceEntry& entry = *wait.entry;
    // The result is void if the log was a follower's meanwhile.
    const ErrorCode role = entry.partition->replication_outcome(wait.appended_in, Offset{0}).value_or(ErrorCode::NONE);
    if (role != ErrorCode::NONE) return fail(wait, role);
    if (!found) return fail(wait, ErrorCode::KAFKA_STORAGE_ERROR);
    wait.needs_search = false;
    const std::optional<storage::CachedBatch>& batch = *found;
    if (!batch) return;
    entry.result->error_code = ErrorCode::NONE;
    entry.result->base_offset = batch->first_offset().value;
    entry.result->log_append_time_ms = batch->timestamp.value;
    if (call_.acks() == ProduceCall::kAcksAll) wait.replicate_to = next(batch->last_offset);
  }

  bool is_ready() override {
    const bool is_replicated = check_replication() && remote_searches_ == 0;
    if (!is_replicated && deadline_state_ == Deadline::not_set) {
      deadline_state_ = Deadline::set;
      set_deadline(deadline_);
    }
    return running_ == 0 && (is_replicated || deadline_state_ == Deadline::passed);
  }

  // Returns whether no partition waits for its followers. The response needs all of them, so only one has a waiter.
  bool check_replication() {
    remove_waiter();
    for (ProduceWait& each : waits_) {
      if (!each.replicate_to) continue;
      Partition& partition = *each.entry->partition;
      const Offset end = *each.replicate_to;
      std::optional<ErrorCode> outcome = partition.replication_outcome(each.appended_in, end);
      if (!outcome && watched_ == nullptr) {
        watched_ = &partition;
        waiter_ = partition.add_replication_waiter(end, waker());
        outcome = partition.replication_outcome(each.appended_in, end);
        if (outcome) remove_waiter();
      }
      if (!outcome) continue;
      each.replicate_to.reset();
      if (*outcome != ErrorCode::NONE) fail(each, *outcome);
    }
    return watched_ == nullptr;
  }

  void remove_waiter() {
    if (watched_ != nullptr) std::exchange(watched_, nullptr)->remove_waiter(waiter_);
  }

  bool on_deadline() override {
    deadline_state_ = Deadline::passed;
    return false;
  }

  void on_complete(Completion completion) override {
    remove_waiter();
    if (completion == Completion::disconnected) return call_.exchange().close("disconnected");
    const ErrorCode unfinished =
        completion == Completion::shut_down ? ErrorCode::NOT_LEADER_OR_FOLLOWER : ErrorCode::REQUEST_TIMED_OUT;
    for (const ProduceWait& each : waits_) {
      const ProduceEntry& entry = *each.entry;
      protocol::ProduceResponse::Partition& result = *entry.result;
      if (each.needs_flush) {
        // A flush also fails on a healthy disk, if the topic is deleted or the replica is moved away meanwhile.
        const bool is_gone = entry.partition->check_leader(-1) == ErrorCode::NOT_LEADER_OR_FOLLOWER;
        fail(each, is_gone ? ErrorCode::NOT_LEADER_OR_FOLLOWER : ErrorCode::KAFKA_STORAGE_ERROR);
        result.base_offset = -1;
        result.log_append_time_ms = -1;
        result.log_start_offset = -1;
      } else if (each.replicate_to ||
                 (each.needs_search && result.error_code == ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER)) {
        fail(each, unfinished);
      }
    }
    respond_();
  }

  ProduceCall& call_;
  const std::span<ProduceWait> waits_;
  const BoundFunction respond_;
  const MonotonicNs deadline_;  // for the followers only
  Deadline deadline_state_ = Deadline::not_set;
  std::size_t remote_searches_ = 0;  // without a result; they do not count as running
  std::size_t running_ = 0;          // flushes and searches without a result
  Partition* watched_ = nullptr;     // the partition that has waiter_
  Partition::WaiterId waiter_ = 0;
};

}  // namespace

void wait_for_appends(ProduceCall& call, std::span<ProduceWait> waits, BoundFunction respond) {
  make_shared_reused<DelayedProduce>(call, waits, std::move(respond))->begin();
}

}  // namespace cordwood::broker
