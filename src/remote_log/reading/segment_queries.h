// The questions that RemoteReader asks of one stored segment. Its header documents them.
//
// Each takes a StoredLog that keeps its blocks until they are released. An error with Errc::corrupt does not name the
// segment.
#pragma once

#include <optional>
#include <vector>

#include "remote_log/reading/remote_reader.h"
#include "remote_log/reading/stored_log.h"

namespace cordwood::remote_log {

struct BatchesRead {
  StoredBatches batches;
  bool ends_at_corruption = false;
};

// The batches that reach `end` do not belong to the reader's history.
Result<BatchesRead> read_stored_batches(StoredLog& log, Offset end, const BatchQuery& query);
Result<std::optional<storage::FoundRecord>> find_stored_record(StoredLog& log, Offset end, TimestampMs target,
                                                               const TimeQuery& query);
// Reads every batch from `query.from` on.
Result<TimestampMs> scan_for_max_timestamp(StoredLog& log, Offset end, const TimeQuery& query);
Result<std::vector<storage::AbortedEntry>> read_stored_aborts(const StoredLog& log);

}  // namespace cordwood::remote_log
