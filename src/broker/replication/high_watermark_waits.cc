#include "broker/replication/high_watermark_waits.h"

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/mutex.h"

namespace cordwood::broker {

using protocol::ErrorCode;

namespace {

// Returns nullopt while the wait has to go on. Leadership comes first: after it is lost, the log may be truncated and
// the high watermark may pass the offset with other records.
std::optional<ErrorCode> outcome_of_wait(const Partition& partition, Offset end_offset) {
  const bool has_passed = partition.log()->high_watermark() >= end_offset;
  const ErrorCode error = partition.check_leader(-1);
  return has_passed || error != ErrorCode::NONE ? std::optional(error) : std::nullopt;
}

}  // namespace

class HighWatermarkWaits::Table : public std::enable_shared_from_this<Table> {
 public:
  explicit Table(Executor& timers) : timers_(timers) {}

  void add(const std::shared_ptr<Partition>& partition, Offset end_offset, MonotonicNs deadline, Done done) {
    std::uint64_t id = 0;
    {
      MutexLock lock(mu_);
      if (!is_stopped_) {
        id = ++last_id_;
        const TimerId timer = timers_.schedule(deadline, [weak = weak_from_this(), id] {
          if (const auto self = weak.lock()) self->end(id, ErrorCode::REQUEST_TIMED_OUT);
        });
        waits_.emplace(id, Wait{partition, end_offset, std::exchange(done, {}), timer});
      }
    }
    if (id == 0) return done(ErrorCode::NOT_LEADER_OR_FOLLOWER);
    check(id);
  }

  // Removes all waits, and returns their callbacks.
  std::vector<Done> stop() {
    std::vector<Done> callbacks;
    MutexLock lock(mu_);
    is_stopped_ = true;
    for (auto& [id, wait] : std::exchange(waits_, {})) callbacks.push_back(release(wait));
    return callbacks;
  }

 private:
  struct Wait {
    std::shared_ptr<Partition> partition;
    Offset end_offset;
    Done done;
    TimerId timer = 0;
    Partition::WaiterId waiter = 0;
  };

  // A waiter runs once, so it is added again, and before the test, so that no change is missed.
  void check(std::uint64_t id) {
    std::optional<ErrorCode> outcome;
    {
      MutexLock lock(mu_);
      const auto found = waits_.find(id);
      if (found == waits_.end()) return;
      Wait& wait = found->second;
      wait.waiter = wait.partition->add_waiter([weak = weak_from_this(), id] {
        if (const auto self = weak.lock()) self->check(id);
      });
      outcome = outcome_of_wait(*wait.partition, wait.end_offset);
    }
    if (outcome) end(id, *outcome);
  }

  void end(std::uint64_t id, ErrorCode outcome) {
    Done done;
    {
      MutexLock lock(mu_);
      const auto node = waits_.extract(id);
      if (node.empty()) return;
      done = release(node.mapped());
    }
    done(outcome);
  }

  Done release(Wait& wait) {
    timers_.cancel(wait.timer);
    wait.partition->remove_waiter(wait.waiter);
    return std::move(wait.done);
  }

  Executor& timers_;
  Mutex mu_;
  std::map<std::uint64_t, Wait> waits_ GUARDED_BY(mu_);
  std::uint64_t last_id_ GUARDED_BY(mu_) = 0;
  bool is_stopped_ GUARDED_BY(mu_) = false;
};

HighWatermarkWaits::HighWatermarkWaits(Executor& timers) : table_(std::make_shared<Table>(timers)) {}

HighWatermarkWaits::~HighWatermarkWaits() {
  table_->stop();
}

void HighWatermarkWaits::wait(const std::shared_ptr<Partition>& partition, Offset end_offset, MonotonicNs deadline,
                              Done done) {
  if (const std::optional<ErrorCode> outcome = outcome_of_wait(*partition, end_offset)) return done(*outcome);
  table_->add(partition, end_offset, deadline, std::move(done));
}

void HighWatermarkWaits::stop() {
  for (const Done& done : table_->stop()) done(ErrorCode::NOT_LEADER_OR_FOLLOWER);
}

}  // namespace cordwood::broker
