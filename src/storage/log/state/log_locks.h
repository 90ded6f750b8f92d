// The two locks that order the changes to one partition log.
//
//   files lock    Held by flushes, truncation, retention, the cleaner's swap, moves, renames and index repairs.
//                 While it is held, the log does not rename, delete or shorten a segment. Appends and rolls go on.
//   append lock   Held by everything that changes the segment list, the offsets or the producer state.
//
// Lock order: the files lock, the append lock, then the private mutex of any one part. Readers take neither lock.
#pragma once

#include <atomic>

#include "base/mutex.h"

namespace cordwood::storage {

// Names a lock for GUARDED_BY and REQUIRES. Clang cannot tell that two parts of a log refer to the same mutex, but a
// thread locks only one log at a time, so one name serves all logs.
class CAPABILITY("mutex") LogLockName {};
inline constexpr LogLockName kFilesLock;
inline constexpr LogLockName kAppendLock;

class LogLocks {
 public:
  void lock_files() ACQUIRE(kFilesLock) EXCLUDES(kAppendLock) NO_THREAD_SAFETY_ANALYSIS { files_.lock(); }
  void unlock_files() RELEASE(kFilesLock) NO_THREAD_SAFETY_ANALYSIS { files_.unlock(); }

  void lock_append() ACQUIRE(kAppendLock) NO_THREAD_SAFETY_ANALYSIS { append_.lock(); }
  bool try_lock_append() TRY_ACQUIRE(true, kAppendLock) NO_THREAD_SAFETY_ANALYSIS { return append_.try_lock(); }
  void unlock_append() RELEASE(kAppendLock) NO_THREAD_SAFETY_ANALYSIS {
    held_across_io_.store(false, std::memory_order_relaxed);
    append_.unlock();
  }

  // The holder of the append lock calls this before any disk I/O other than a write to the page cache. The mark lasts
  // until the lock is released.
  void expect_io() REQUIRES(kAppendLock) { held_across_io_.store(true, std::memory_order_relaxed); }
  bool is_append_lock_held_across_io() const { return held_across_io_.load(std::memory_order_relaxed); }

 private:
  Mutex files_;
  Mutex append_;
  std::atomic<bool> held_across_io_{false};
};

class SCOPED_CAPABILITY FilesLock {
 public:
  explicit FilesLock(LogLocks& locks) ACQUIRE(kFilesLock) EXCLUDES(kAppendLock) : locks_(locks) { locks_.lock_files(); }
  ~FilesLock() RELEASE() { locks_.unlock_files(); }
  FilesLock(const FilesLock&) = delete;
  FilesLock& operator=(const FilesLock&) = delete;

 private:
  LogLocks& locks_;
};

enum class LockHold { briefly, across_io };

class SCOPED_CAPABILITY AppendLock {
 public:
  explicit AppendLock(LogLocks& locks, LockHold hold = LockHold::briefly) ACQUIRE(kAppendLock) : locks_(locks) {
    locks_.lock_append();
    if (hold == LockHold::across_io) locks_.expect_io();
  }
  ~AppendLock() RELEASE() { locks_.unlock_append(); }
  AppendLock(const AppendLock&) = delete;
  AppendLock& operator=(const AppendLock&) = delete;

 private:
  LogLocks& locks_;
};

}  // namespace cordwood::storage
