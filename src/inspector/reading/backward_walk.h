// Reads a partition's batches from the newest to the oldest, although logs and Fetch can only be read forwards.
//
// Each step reads a window of offsets that ends where the last one began, and visits its batches in reverse. The window
// grows fourfold while it finds little. If it holds too many bytes, it is abandoned and bisected. A gap of N offsets
// therefore takes O(log N) small reads. Thread safety: a plain value, which only remembers how dense the log is.
#pragma once

#include <cstdint>
#include <optional>

#include "base/result.h"
#include "base/types.h"
#include "inspector/reading/partition_reader.h"

namespace cordwood::inspector {

class BackwardWalk {
 public:
  // Visits some of the last batches that reach into [from, end), and holds about 2 MiB and one batch to do so.
  // [from, BatchWalk::next) is left. A step may cover nothing, but the following ones then will.
  Result<BatchWalk> read(PartitionReader& reader, Offset from, Offset end, const BatchVisitor& visit);

 private:
  Offset window_start(Offset from, Offset end) const;

  std::int64_t span_ = 64;          // the offsets in the next window
  bool knows_density_ = false;      // whether `span_` was computed from a window that had batches
  std::optional<Offset> overflow_;  // where the last abandoned window had become too large
};

}  // namespace cordwood::inspector
