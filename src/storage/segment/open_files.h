// storage/segment/open_files.h — a bound on how many segments hold descriptors and mappings.
//
// A segment opens what it needs when it needs it, and reports itself here. When there are more than the bound allows, the
// ones that were not used lately are closed again (as a clock does it: a hand goes round, and who was used since its last
// visit is passed over once). What is closed is opened again by its next use; whoever still reads from it keeps what
// they hold.
//
// Records that no fsync has seen are synced before their file is closed: the kernel may tell of a failed write-back only
// to those who had the file open when it happened. So segments without such records go first.
//
// The bound counts one for each open segment, each open .txnindex, each file in keep() and each descriptor in lend().
//
// Threads: safe for all. Lock order: the log's, then this, then the segment's.
#pragma once

#include <atomic>
#include <cstddef>
#include <deque>
#include <memory>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"

namespace cordwood::storage {

class OpenFiles {
 public:
  // Something that opens on demand: at most two descriptors and two mappings.
  class Holder {
   public:
    virtual ~Holder() = default;
    virtual bool take_used() = 0;        // whether it was used since the last call
    virtual bool has_unsynced() const = 0;
    virtual bool close_files() = 0;      // false when it could not; it then stays open
  };

  explicit OpenFiles(std::size_t at_most) : at_most_(at_most) {}

  // It holds something now. Not while a lock of its own is held.
  void opened(std::weak_ptr<Holder> holder);
  // A segment has opened or closed its second descriptor. The first call may close other files, like opened().
  void opened_second_file();
  void closed_second_file() { second_files_.fetch_sub(1, std::memory_order_relaxed); }
  // Counts a file that cannot be opened again, until `holder` is destroyed. Such files are not closed for being idle.
  // If they take more than a quarter of the bound, the oldest is closed. This call never syncs a file.
  void keep(std::weak_ptr<Holder> holder);
  // Lowers the bound by `wanted` in all, or by less if open files need the descriptors, and returns by how much. A
  // quarter of the bound is never lent. It closes nothing and does not wait.
  std::size_t lend(std::size_t wanted);
  // The process ran out of descriptors or mappings: closes an eighth of all, used or not. False when nothing was closed.
  bool make_room();
  // Closes what was not used since the last call. Of those with unsynced records, whose closing costs an fsync each, no more
  // than `at_most_syncs`: the next call comes to the others.
  void close_idle(std::size_t at_most_syncs);
  std::size_t count() const;

 private:
  enum class Visit { spare_used, take_any };
  // Takes the next one to be closed out of the ring. Null when a dead one made room, or none is left.
  std::shared_ptr<Holder> pick(Visit visit) REQUIRES(mu_);
  void take_out(std::size_t place) REQUIRES(mu_);
  bool close(const std::shared_ptr<Holder>& holder);
  void close_excess();
  std::size_t used() const REQUIRES(mu_);
  void forget_released() REQUIRES(mu_);

  const std::size_t at_most_;
  mutable Mutex mu_;
  std::vector<std::weak_ptr<Holder>> ring_ GUARDED_BY(mu_);
  std::size_t hand_ GUARDED_BY(mu_) = 0;
  std::size_t entering_ GUARDED_BY(mu_) = 0;                // holders inside opened()
  std::deque<std::weak_ptr<Holder>> kept_ GUARDED_BY(mu_);  // the oldest first
  std::size_t lent_ GUARDED_BY(mu_) = 0;
  std::atomic<std::size_t> second_files_{0};
};

// EMFILE, ENFILE and, of a mapping, ENOMEM: no fault of the disk, and over when something is closed.
bool is_out_of_descriptors(const Error& error);
// Whether the call lacked descriptors, mappings or disk space, so that it may succeed later.
inline bool is_shortage(const Error& error) { return error.code == Errc::no_space || is_out_of_descriptors(error); }

// Runs `action`, and once more when it ran out of descriptors and room could be made.
template <class Action>
auto with_room(OpenFiles* files, Action action) {
  auto result = action();
  if (!result && files != nullptr && is_out_of_descriptors(result.error()) && files->make_room()) return action();
  return result;
}

}  // namespace cordwood::storage
