// Reads and writes that bypass the page cache, for bulk data that will not be needed again soon.
//
// They cost a fraction of the CPU time, because the kernel neither allocates pages nor copies. Small transfers, and all
// on a file system without direct I/O, go through the page cache. No other thread may use the file meanwhile.
#pragma once

#include <cstddef>

#include "io/file_system.h"

namespace cordwood::io {

inline constexpr std::size_t kDirectAlignment = 4096;

// Like File::write_at(). It bypasses the cache only if `position` and the address of `bytes` are aligned.
Result<void> write_direct(File& file, FilePosition position, BytesView bytes);

// Like File::read_at(). Nothing has to be aligned. A range that is cached is read from the cache.
Result<std::size_t> read_direct(File& file, FilePosition position, MutableBytesView into);

}  // namespace cordwood::io
