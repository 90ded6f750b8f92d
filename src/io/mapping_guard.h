// io/mapping_guard.h — keeps the process alive when a mapped file cannot back a page.
//
// The kernel raises SIGBUS when a thread touches a mapped page beyond the end of the file, or one that cannot be read
// or allocated. No check beforehand can rule this out, because another process may truncate the file at any time.
//
// The first guard installs a process-wide SIGBUS handler, as the JVM does for Kafka's indexes. For an address in a
// guarded mapping the handler sets the owner's flag and replaces the mapping with zero-filled private memory, and the
// interrupted access continues. Every other SIGBUS goes to the previous handler. Ordinary accesses cost nothing extra.
//
// Thread safety: guards may be created and destroyed on any thread.
#pragma once

#include <atomic>
#include <cstddef>

#include "base/bytes.h"

namespace cordwood::io {

class MappingGuard {
 public:
  // `mapping` is a whole, non-empty mapping. Both it and `faulted` must outlive the guard.
  MappingGuard(MutableBytesView mapping, std::atomic<bool>& faulted);
  ~MappingGuard();
  MappingGuard(const MappingGuard&) = delete;
  MappingGuard& operator=(const MappingGuard&) = delete;

 private:
  std::byte* start_;
};

// The unit in which a write through a mapping needs disk space.
std::size_t page_size();

}  // namespace cordwood::io
