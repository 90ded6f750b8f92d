// Finds records of a log by timestamp.
//
// One object serves one lookup. It sees the log as it was at construction, changes no file and takes neither of the
// log's locks. Errors of both lookups: io, corrupt, limit; not_found if a file is being renamed or is gone.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "record/record.h"
#include "storage/log/partition_log.h"
#include "storage/log/state/log_segments.h"

namespace cordwood::storage {

// The first record of `batch` in `log` that is at or after `from`, and whose timestamp matches. Errors: io, corrupt,
// limit.
Result<std::optional<FoundRecord>> first_record(const ByteSource& log, const BatchInfo& batch, Offset from,
                                                const record::DecompressionLimits& limits,
                                                const std::function<bool(TimestampMs)>& matches);

class TimeLookup {
 public:
  // `max_batch_bytes` replaces the default limit on the decompressed size of a batch.
  TimeLookup(const LogSegments& segments, const LogConfig& config, std::optional<ByteCount> max_batch_bytes = {});

  // Large batches then count against `memory`, which may be null. With `max_batch_bytes`, a lookup fails with
  // Errc::limit rather than exceed it.
  TimeLookup& reserve_from(MemoryPool* memory) {
    limits_.memory = memory;
    return *this;
  }

  // The first record at or after the log start whose timestamp is at least `target`. `trace` may be null.
  Result<std::optional<FoundRecord>> first_at_or_after(TimestampMs target, LookupTrace* trace);
  // The record with the largest timestamp. Of several it returns the first, as Kafka does.
  Result<std::optional<FoundRecord>> with_max_timestamp() const;

  // Whether first_at_or_after() met an index that does not match its batches. Its result is right nevertheless.
  bool met_suspect_index() const { return met_suspect_index_; }

 private:
  Result<std::optional<FoundRecord>> scan_segment(const Segment& segment, const ByteSource& log, FilePosition start,
                                                  TimestampMs target, LookupTrace* trace) const;

  // These three are loaded in this order. See LogSegments.
  const LogEnd log_end_;
  const std::shared_ptr<const SegmentList> list_;
  const Offset log_start_;
  record::DecompressionLimits limits_;
  bool met_suspect_index_ = false;
};

}  // namespace cordwood::storage
