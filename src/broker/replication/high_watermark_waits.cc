#include "broker/replication/high_watermark_waits.h"

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/mutex.h"

namespace cordwood::broker {

using protocol::ErrorCode;

class HighWatermarkWaits::Table : public std::enable_shared_from_this<Table> {
 public:
  explicit Table(Executor& timers) : timers_(timers) {}

  struct Wait {
    std::shared_ptr<Partition> partition;
    LeaderEpoch appended_in;
    Offset end_offset;
    Done done;
    bool runs_inline = false;
    TimerId timer = 0;
    Partition::WaiterId waiter = 0;
  };

  void add(Wait wait, MonotonicNs deadline) {
    const std::optional<ErrorCode> known = wait.partition->replication_outcome(wait.appended_in, wait.end_offset);
    if (known && wait.runs_inline) return wait.done(*known);
    const bool runs_inline = wait.runs_inline;
    std::uint64_t id = 0;
    Done rejected;
    {
      MutexLock lock(mu_);
      if (is_stopped_) {
        rejected = std::move(wait.done);
      } else {
        id = ++last_id_;
        wait.timer = timers_.schedule(deadline, [weak = weak_from_this(), id] {
          if (const auto self = weak.lock()) self->end(id, ErrorCode::REQUEST_TIMED_OUT);
        });
        waits_.emplace(id, std::move(wait));
      }
    }
    if (id != 0) return check(id);
    const ErrorCode outcome = known.value_or(ErrorCode::NOT_LEADER_OR_FOLLOWER);
    if (runs_inline) return rejected(outcome);
    timers_.post([rejected = std::move(rejected), outcome] { rejected(outcome); });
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
  // A waiter runs once, so it is added again, and before the test, so that no change is missed.
  void check(std::uint64_t id) {
    std::optional<ErrorCode> outcome;
    {
      MutexLock lock(mu_);
      const auto found = waits_.find(id);
      if (found == waits_.end()) return;
      Wait& wait = found->second;
      wait.waiter = wait.partition->add_replication_waiter(wait.end_offset, [weak = weak_from_this(), id] {
        if (const auto self = weak.lock()) self->check(id);
      });
      outcome = wait.partition->replication_outcome(wait.appended_in, wait.end_offset);
      if (outcome && !wait.runs_inline) {
        // The wait stays in the table, so that stop() ends it if the executor runs nothing more.
        wait.partition->remove_waiter(wait.waiter);
        return timers_.post([weak = weak_from_this(), id, code = *outcome] {
          if (const auto self = weak.lock()) self->end(id, code);
        });
      }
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
  const LeaderEpoch epoch{partition->leadership().leader_epoch};
  table_->add({partition, epoch, end_offset, std::move(done), true}, deadline);
}

void HighWatermarkWaits::wait(const std::shared_ptr<Partition>& partition, LeaderEpoch appended_in, Offset end_offset,
                              MonotonicNs deadline, Done done) {
  table_->add({partition, appended_in, end_offset, std::move(done)}, deadline);
}

void HighWatermarkWaits::stop() {
  for (const Done& done : table_->stop()) done(ErrorCode::NOT_LEADER_OR_FOLLOWER);
}

}  // namespace cordwood::broker
