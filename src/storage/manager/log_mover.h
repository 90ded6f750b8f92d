// storage/manager/log_mover.h — moves logs between log directories, beside everything else (AlterReplicaLogDirs).
//
// One thread copies chunk by chunk, taking turns between the moves that are under way, and lets a log change over once its
// copy has caught up (LogManager::relocate). A copy whose move was given up is removed. After a restart the copies that are
// found are begun anew.
//
// Threads: safe for all.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <thread>
#include <vector>

#include "base/executor.h"
#include "base/mutex.h"
#include "base/result.h"
#include "storage/manager/log_manager.h"
#include "storage/manager/log_move.h"

namespace cordwood::storage {

class LogMover {
 public:
  // Called on the mover's thread after a log has moved.
  using Moved = std::function<void(const TopicPartition& partition, Uuid directory)>;
  struct Options {
    // If set, a log changes over only after this function, called once its copy has caught up, has called `proceed`.
    // `proceed` may run on any thread while the mover exists.
    std::function<void(const TopicPartition& partition, Uuid directory, std::function<void()> proceed)> announce;
    // Called for a move that was announced and then failed or was cancelled.
    std::function<void(const TopicPartition& partition)> abandoned;
    // If set, the mover starts no thread and works here. It must run nothing once the mover is destroyed.
    Executor* executor = nullptr;
  };
  // All must outlive the mover. Its thread starts with the first move.
  LogMover(LogEnvironment environment, LogManager& logs, Moved moved);
  LogMover(LogEnvironment environment, LogManager& logs, Moved moved, Options options);
  ~LogMover();  // as stop()

  // Begins to move the log to the directory with this index, in the place of an earlier move of the same log. Where it
  // lies already nothing is moved, and an earlier move is given up. Errors: not_found; limit when the name of the copy's
  // directory would be too long.
  Result<void> move(const TopicPartition& partition, std::size_t directory);
  // Those that a restart interrupted.
  void go_on(const std::vector<LogManager::UnfinishedMove>& moves);
  // The log has been opened, or never will be: a move of it that waits for that goes on.
  void log_loaded(const TopicPartition& partition);

  // replica.alter.log.dirs.io.max.bytes.per.second, for all moves together. nullopt removes the limit.
  void set_max_rate(std::optional<std::int64_t> bytes_per_second);

  struct Status {
    TopicPartition partition;
    std::size_t directory = 0;
    ByteCount copied;
    OffsetDelta lag;  // log end of the log less that of the copy, counted in whole segments
    bool is_announced = false;  // see Options::announce
  };
  std::vector<Status> moves() const;

  // Ends the thread; copies stay where they are, for the next start. Idempotent.
  void stop();

 private:
  struct Move {
    TopicPartition partition;
    std::size_t directory = 0;
    LogCopy copy;
    ByteCount copied;
    OffsetDelta lag;
    bool given_up = false;
    bool awaits_log = false;  // until log_loaded()
    bool is_announced = false;
    bool is_approved = false;
    bool has_moved = false;
    bool may_advance() const { return given_up || (!awaits_log && is_announced == is_approved); }
  };

  void begin(const TopicPartition& partition, std::size_t directory, io::Path future) REQUIRES(mu_);
  void wake() REQUIRES(mu_);
  void work();
  // How long the throttle delays the next turn. A long pause comes in parts, so that a new rate applies soon.
  DurationNs pause() const REQUIRES(mu_);
  void throttle(ByteCount copied) REQUIRES(mu_);
  // Advances the next move that can advance, if there is one.
  void take_turn();
  // Returns whether the log may change over. If not, the move rests until it may.
  bool request_approval(const std::shared_ptr<Move>& move);
  // False: it is over.
  bool advance(const std::shared_ptr<Move>& shared_move);
  // The log to move, null when there is none (any more). Nothing while it is loading; then the move is marked as waiting for it.
  std::optional<std::shared_ptr<PartitionLog>> find_log(Move& move);
  void drop(Move& move);

  const LogEnvironment env_;
  LogManager& logs_;
  const Moved moved_;
  const Options options_;
  Mutex turn_mu_;  // held during a turn; before mu_
  std::size_t turn_ GUARDED_BY(turn_mu_) = 0;
  mutable Mutex mu_;
  ConditionVariable wake_;
  std::vector<std::shared_ptr<Move>> moves_ GUARDED_BY(mu_);  // their copies belong to the thread
  std::optional<std::thread> thread_ GUARDED_BY(mu_);
  std::optional<std::int64_t> max_rate_ GUARDED_BY(mu_);
  MonotonicNs throttled_until_ GUARDED_BY(mu_){0};
  bool is_turn_posted_ GUARDED_BY(mu_) = false;
  bool stopping_ GUARDED_BY(mu_) = false;
};

}  // namespace cordwood::storage
