// The mark of a log directory that is a copy of another, such as a restored backup, and shares its remote store.
//
// The copy's catalog lists the original's segments. The original may still need them, or may have deleted them. So a
// marked broker removes none of their objects, and does not give up its local records for them. It recognizes them by
// the time of their last record, which therefore never changes. An operator lifts the mark by deleting the file.
// Thread safety: immutable.
#pragma once

#include <optional>
#include <span>

#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "remote_log/catalog/partition_catalog.h"

namespace cordwood::remote_log {

// It has one line: the time of the copy, in milliseconds since 1970.
inline constexpr const char* kSharedStoreFile = ".cordwood_shared_store";

class SharedStoreMark {
 public:
  // Takes the latest mark in the directories. One that cannot be read counts as written at `now`.
  static SharedStoreMark read(io::FileSystem& fs, std::span<const io::Path> log_dirs, TimestampMs now);
  // `copied_at` must not be before any record in the copy's catalog. It is durable. Errors: io, no_space.
  static Result<void> write(io::FileSystem& fs, const io::Path& log_dir, TimestampMs copied_at);

  bool is_set() const { return copied_at_.has_value(); }
  bool is_inherited(const RemoteSegment& segment) const { return segment.event_time <= copied_at_; }
  // The time for a record about a segment that is not inherited. It is after the mark even if the clock is not.
  TimestampMs own_event_time(TimestampMs now) const;
  // The first offset from `from` on that no segment of `history` holds, if inherited ones do not count.
  Offset own_end(const PartitionCatalog& catalog, const LogHistory& history, Offset from) const;

 private:
  std::optional<TimestampMs> copied_at_;
};

}  // namespace cordwood::remote_log
