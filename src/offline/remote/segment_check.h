// Compares the objects of one remote segment with the catalog and with each other, for `verify`.
//
// Thread safety: safe for all threads.
#pragma once

#include <cstdint>

#include "base/result.h"
#include "datadir/remote/read_only_store.h"
#include "remote_log/remote_segment.h"

namespace cordwood::offline {

enum class RemoteDepth : std::uint8_t {
  sizes,    // the manifest, and the size of the log
  batches,  // also checksums, offsets, indexes, the producer snapshot and the epochs
  records,  // also the structure of every record
};

// `log_object_size` is what the store lists for the .log object. Returns the number of batches that were read.
// Fails with Errc::corrupt for the first fault, and otherwise like the store.
Result<std::int64_t> check_remote_segment(const ReadOnlyStore& store, const remote_log::RemoteSegment& segment,
                                          ByteCount log_object_size, RemoteDepth depth);

}  // namespace cordwood::offline
