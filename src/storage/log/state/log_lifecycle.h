// The life cycle of a partition log.
//
//   open <-> short_of_space -> closed -> closed_cleanly -> renamed -> failed
//
// A log can skip states. Apart from the first two, it never returns to an earlier one.
// Thread safety: all methods may be called from any thread, and none waits for the disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "base/log.h"
#include "base/mutex.h"
#include "base/result.h"
#include "base/types.h"
#include "storage/log/state/log_locks.h"

namespace cordwood::storage {

enum class LogState : std::uint8_t {
  open,
  short_of_space,  // Open, but the disk is nearly full. A leader rejects the records of clients.
  closed,          // Takes no appends. It can be read and flushed.
  closed_cleanly,  // Closed, and the records, indexes and producer snapshot are durable.
  renamed,         // The directory was renamed for deletion. It can be read, and a flush does nothing.
  failed,          // A write or an fsync failed, so the page cache cannot be trusted. Reads and writes are rejected.
};

class LogLifecycle {
 public:
  // Both arguments must outlive this object.
  LogLifecycle(const TopicPartition& partition, Logger& logger) : partition_(partition), logger_(logger) {}

  LogState state() const { return state_.load(std::memory_order_acquire); }
  // True in LogState::closed and every later state.
  bool is_closed() const { return state() >= LogState::closed; }
  bool has_failed() const { return state() == LogState::failed; }

  // Errors: closed, with the first failure as the reason.
  Result<void> check_not_failed() const { return has_failed() ? Result<void>(rejection()) : Result<void>(); }
  // Errors: closed.
  Result<void> check_open() const { return is_closed() ? Result<void>(rejection()) : Result<void>(); }
  // The Errc::closed error for an operation that the current state does not allow.
  Error rejection() const;

  // Has no effect on a closed log.
  void set_short_of_space(bool is_short);
  // `next` is closed, closed_cleanly or renamed. Has no effect if the log is in a later state. The lock makes sure that
  // no append is under way.
  void advance_to(LogState next) REQUIRES(kAppendLock);
  // Only the first failure is kept.
  void fail(const Error& why);

 private:
  std::atomic<LogState> state_{LogState::open};
  const TopicPartition& partition_;
  Logger& logger_;
  mutable Mutex mu_;
  std::unique_ptr<const Error> failure_ GUARDED_BY(mu_);
};

}  // namespace cordwood::storage
