// Tells which records of a log retention is about to delete, so that an alert can warn before a consumer loses them.
//
// A segment is expiring if retention.h's rule would delete it with expiring_limits(). Local retention of a tiered log
// loses no record, so it does not count. broker/tiering/log_views.h adds remote retention.
//
// Thread safety: safe for all threads.
#pragma once

#include "base/types.h"
#include "storage/log/partition_log.h"
#include "storage/log/retention.h"

namespace cordwood::storage {

// Returns nine tenths of retention.ms and retention.bytes.
RetentionLimits expiring_limits(RetentionLimits limits);

// Returns the offset after the last expiring segment, or the log start if there is none. It reads only memory, and
// stops at a segment whose largest timestamp has not been read since the start.
Offset expiring_end_offset(const PartitionLog& log, TimestampMs now);

// Reads the timestamps that expiring_end_offset() lacks, except that of the oldest segment, which the retention check
// reads. It touches only segments that follow an expiring one, each of them once, and may wait for the disk.
void load_expiring_timestamps(const PartitionLog& log, TimestampMs now);

}  // namespace cordwood::storage
