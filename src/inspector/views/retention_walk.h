// inspector/views/retention_walk.h — the engine's rule of retention over the segments of a view, bounded in what it reads.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "base/types.h"
#include "inspector/sources/partition_at.h"
#include "inspector/views/partition_files.h"
#include "storage/log/retention.h"

namespace cordwood::inspector {

// Which settings are not those of the topic, but a question's.
struct WhatIf {
  bool retention_ms = false;
  bool retention_bytes = false;
  bool cleanup_policy = false;
};

struct JudgedSegments {
  std::vector<storage::RetentionVerdict> verdicts;  // of the segments in [from, end) of the extent
  std::int64_t goes_segments = 0;                   // of all
  ByteCount goes_bytes;
  std::int64_t goes_records = 0;
  Offset uploaded_end{0};  // remote storage has the records below it
  bool complete = true;  // false: of some segments nobody knows the largest timestamp yet; the next look knows more
  // Segments whose files cannot be read, with the reason. A check of the broker fails there, so that they stay.
  std::map<Offset, std::string> unreadable;
  // In plain words: "This segment stays: its newest record is 3 h old, retention.ms is 7 days, from the broker default."
  std::string says(const storage::RetentionVerdict& verdict, TimestampMs now, const WhatIf& what_if = {}) const;
};

// Segments whose largest timestamp is not known are looked at in their files, at most so many a call. `sizes` go with the
// extent's segments. The local limits apply if `config` uploads segments.
inline constexpr int kMostTimestampsRead = 4000;
JudgedSegments judge_segments(const PartitionAt& at, const ExtentAt& extent, const std::vector<ByteCount>& sizes,
                              const storage::LogConfig& config, TimestampMs now, std::size_t from, std::size_t end);

// Of every segment of the extent, by the log or by a look at the file.
std::vector<ByteCount> sizes_of(const PartitionAt& at, const ExtentAt& extent);

}  // namespace cordwood::inspector
