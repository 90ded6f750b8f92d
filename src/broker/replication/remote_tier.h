// What replication needs of tiered storage (KIP-405). broker/tiering/followers implements it.
//
// A LogHistory names the records that the caller means: after an unclean election, the store can hold two different
// records at one offset. All methods fail with Errc::locked while the partition's catalog is not ready.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "base/bytes.h"
#include "base/executor.h"
#include "base/mutex.h"
#include "base/result.h"
#include "base/types.h"
#include "remote_log/catalog/log_history.h"
#include "remote_log/remote_segment.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::broker {

// What a log needs to continue at an offset without the records before it.
struct RemoteStart {
  remote_log::LogHistory history;  // up to that offset
  storage::RemotePrefix prefix;
};

// The remote segments of one partition. Its calls wait for the store, and also fail like those of a SegmentStore.
// Errc::out_of_range says that no finished segment holds an offset.
class RemotePartition {
 public:
  virtual ~RemotePartition() = default;

  // The state at `next_offset` of a log whose record before that offset has the leader epoch `last_epoch`. If no
  // segment ends there, it reads the records since the end of an earlier one.
  virtual Result<RemoteStart> start_at(Offset next_offset, LeaderEpoch last_epoch, Offset log_start) = 0;
  // Intact batches, from the first one that reaches `from`. Empty if compaction has left none in `history`.
  virtual Result<ByteVector> read(const remote_log::LogHistory& history, Offset from) = 0;
};

// Thread safety: safe for all threads. No method waits.
class RemoteTier {
 public:
  virtual ~RemoteTier() = default;

  // Runs `task` on a thread that may wait for the store. At a stop, the task may be destroyed without running.
  virtual void post(const remote_log::TopicIdPartition& partition, std::function<void(RemotePartition&)> task) = 0;

  // The first offset from `from` on that no finished segment holds. It is at most the end of `history`.
  virtual Result<Offset> copied_end(const remote_log::TopicIdPartition& partition,
                                    const remote_log::LogHistory& history, Offset from) const = 0;
  // The newest epoch up to `limit` in which a finished segment holds `offset`. Errors: out_of_range if there is none.
  virtual Result<LeaderEpoch> epoch_at(const remote_log::TopicIdPartition& partition, Offset offset,
                                       LeaderEpoch limit) const = 0;
  // follower.fetch.last.tiered.offset.enable (KIP-1023)
  virtual bool starts_at_last_tiered_offset() const = 0;
};

// Runs tasks on a RemoteTier for an owner that lives on a loop, and passes their results back to that loop. The owner
// never waits for a task: one that has not begun when the owner is destroyed is skipped, and a late result is dropped.
//
// Thread safety: use it on the loop. Destroy it there, or after the loop has stopped.
class RemoteCalls {
 public:
  // `tier` may be null, and `loop` must outlive this object.
  RemoteCalls(RemoteTier* tier, Executor& loop) : tier_(tier), loop_(loop) {}
  ~RemoteCalls() {
    if (!route_) return;
    const MutexLock lock(route_->mu);
    route_->loop = nullptr;
  }
  RemoteCalls(const RemoteCalls&) = delete;
  RemoteCalls& operator=(const RemoteCalls&) = delete;

  // Null if the broker has no remote storage. run() must not be called then.
  RemoteTier* tier() const { return tier_; }

  // `task` must not refer to the owner. `done` may, and is destroyed on any thread.
  template <class T>
  void run(const remote_log::TopicIdPartition& partition, std::function<Result<T>(RemotePartition&)> task,
           std::function<void(Result<T>)> done) {
    if (!route_) route_ = std::make_shared<Route>(&loop_);
    tier_->post(partition, [route = route_, task = std::move(task), done = std::move(done)](RemotePartition& remote) {
      if (!route->is_open()) return;
      route->post([route, done, result = task(remote)]() mutable {
        if (route->is_open()) done(std::move(result));
      });
    });
  }

 private:
  struct Route {
    explicit Route(Executor* target) : loop(target) {}
    bool is_open() {
      const MutexLock lock(mu);
      return loop != nullptr;
    }
    void post(std::function<void()> function) {
      const MutexLock lock(mu);
      if (loop != nullptr) loop->post(std::move(function));
    }

    Mutex mu;
    Executor* loop GUARDED_BY(mu);
  };

  RemoteTier* const tier_;
  Executor& loop_;
  std::shared_ptr<Route> route_;  // null until the first task
};

}  // namespace cordwood::broker
