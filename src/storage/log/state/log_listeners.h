// The callbacks through which a log asks its owner for background work. PartitionLog documents each of them.
//
// Thread safety: all methods may be called from any thread. A callback runs on the notifying thread, without this
// object's mutex.
#pragma once

#include <atomic>
#include <functional>

#include "base/mutex.h"
#include "base/result.h"
#include "base/types.h"
#include "storage/log/state/log_locks.h"

namespace cordwood::storage {

class LogListeners {
 public:
  void on_roll(std::function<void(Offset)> callback);
  void on_failure(std::function<void(const Error&)> callback);
  void on_repair_request(std::function<void()> callback);

  // These two callbacks may call the log.
  void notify_roll(Offset new_base) const EXCLUDES(kFilesLock, kAppendLock);
  void notify_failure(const Error& why) const EXCLUDES(kFilesLock, kAppendLock);

  // Asks for an index repair. Further requests are dropped until repair_finished().
  void request_repair();
  void repair_finished() { repair_requested_.store(false, std::memory_order_relaxed); }

 private:
  mutable Mutex mu_;
  std::function<void(Offset)> roll_ GUARDED_BY(mu_);
  std::function<void(const Error&)> failure_ GUARDED_BY(mu_);
  std::function<void()> repair_ GUARDED_BY(mu_);
  std::atomic<bool> repair_requested_{false};
};

}  // namespace cordwood::storage
