// The appends of one partition that wait for a thread which may block on the disk.
//
// An entry counts as unwritten until its batches are in the log. Any other append must let the queue be written first
// while has_unwritten() is true, so that nothing overtakes a queued batch.
//
// Thread safety: safe for all threads, but calls of write_all() must not overlap.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/mutex.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker::partition_detail {

// `Appended` is the result for one batch.
template <class Appended>
class AppendQueue {
 public:
  struct Entry {
    std::vector<MutableBytesView> batches;
    storage::AppendOrigin origin;
    std::vector<storage::TransactionRules> rules;
    std::function<void(std::vector<Appended>)> done;
    std::vector<Appended> results = {};
  };

  bool has_unwritten() const { return unwritten_ > 0; }

  void push(Entry entry) {
    const MutexLock lock(mu_);
    entries_.push_back(std::move(entry));
    ++unwritten_;
  }

  // Calls `write` for each entry in order, and returns the entries with the results of those calls. The caller runs
  // their `done`, without a lock.
  template <class Write>
  std::vector<Entry> write_all(const Write& write) {
    std::vector<Entry> taken;
    {
      const MutexLock lock(mu_);
      taken.swap(entries_);
    }
    for (Entry& entry : taken) entry.results = write(entry);
    unwritten_ -= taken.size();
    return taken;
  }

 private:
  Mutex mu_;
  std::vector<Entry> entries_ GUARDED_BY(mu_);
  std::atomic<std::size_t> unwritten_ = 0;  // entries that are queued or being written
};

}  // namespace cordwood::broker::partition_detail
