// A large value that every request reads and that changes in small steps, such as the index of ACLs.
//
// There are two copies. A writer changes the one that nobody reads, points the readers to it, and then changes the
// other. So a change copies nothing, readers see it completely or not at all, and they never wait for it to be made.
// A reader writes only to its own thread's counter (read_mostly_mutex.h).
//
// Thread safety: any thread may read, and one at a time may update.
#pragma once

#include <array>
#include <cstddef>
#include <mutex>
#include <shared_mutex>

#include "base/threads/read_mostly_mutex.h"

namespace cordwood {

template <class Value>
class LeftRight {
 public:
  // Returns `reader(value)`, which must not point into the value. `reader` must neither block nor call this object.
  template <class Reader>
  auto read(const Reader& reader) const {
    const std::shared_lock lock(mu_);
    return reader(copies_[readable_]);
  }

  // Calls `change(value)` once for each copy. Both calls must have the same effect.
  template <class Change>
  void update(const Change& change) {
    change(copies_[1 - readable_]);
    {
      const std::unique_lock lock(mu_);
      readable_ = 1 - readable_;
    }
    change(copies_[1 - readable_]);
  }

 private:
  mutable ReadMostlyMutex mu_;
  std::size_t readable_ = 0;  // written under mu_
  std::array<Value, 2> copies_;
};

}  // namespace cordwood
