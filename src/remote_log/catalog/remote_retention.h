// Which remote segments a leader deletes, and why: the one rule behind the deletions, their log lines and the
// explanations. It is pure.
//
// Finished segments are judged from the oldest on, and the first valid one that must stay keeps all later ones. The
// comparisons are Kafka's. Unlike in Kafka, retention.ms and retention.bytes apply only if cleanup.policy has `delete`,
// an abandoned copy is deleted as soon as other copies hold its records, overlapping copies count once, and the copies
// of records that the only replica has lost stay until retention.ms expires them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "remote_log/catalog/catalog_access.h"
#include "remote_log/catalog/log_history.h"
#include "remote_log/catalog/partition_catalog.h"
#include "remote_log/remote_segment.h"
#include "storage/log/retention.h"

namespace cordwood::remote_log {

// Why a segment is deleted.
enum class RemoteRule : std::uint8_t {
  none,
  unfinished_deletion,  // it is in DELETE_SEGMENT_STARTED
  abandoned_copy,       // its upload never finished, and other segments hold its records
  log_start,            // it ends below the log start
  time,                 // retention.ms
  size,                 // retention.bytes
  old_epochs,           // an unclean election abandoned it, and all its epochs precede the leader's oldest
  switched_off,         // the topic is not tiered any more
};

// Why a segment stays.
enum class RemoteHold : std::uint8_t {
  none,
  unlimited,      // neither retention.ms nor retention.bytes is set
  policy,         // cleanup.policy has no `delete`
  within_limits,  // it is young enough, and does not fit into the excess over retention.bytes
  after_older,    // it has expired, but an older segment stays
  copying,        // its upload has not finished, and may still do so
  other_history,  // it is not valid in the leader's history, so the limits do not apply to it
  newer_leader,   // the catalog has an epoch that this replica does not know yet, so it deletes nothing
};

// What the rule needs to know of the leader's log.
struct RetainedLog {
  LogHistory history;
  storage::RetentionLimits limits;  // retention.ms and retention.bytes, not the local limits
  Offset log_start;
  ByteCount local_only_size;  // of the local segments that start above the highest remote offset
  TimestampMs now;
  bool is_switched_off = false;  // the log start must have been raised to the local start
  // Where those local segments begin. A copy from here on does not add to the size, because its records count already.
  // Such copies are those that a restored broker has inherited, and those after a gap.
  Offset local_only_start{INT64_MAX};
  // No election can have abandoned records of such a log. A segment of another history has records that the disk lost.
  bool is_only_replica = false;
};

// The limits for RetainedLog.
storage::RetentionLimits total_limits_of(storage::LogConfig config);

struct RemoteVerdict {
  RemoteSegment segment;
  RemoteRule rule = RemoteRule::none;
  RemoteHold hold = RemoteHold::none;
  // For a valid segment that stays: when retention.ms deletes it, and how many more bytes must be appended for
  // retention.bytes to do so. Absent means never.
  std::optional<TimestampMs> expires_at = {};
  std::optional<ByteCount> expires_after = {};

  bool is_deleted() const { return rule != RemoteRule::none; }
  // Whether the limits delete no later segment either.
  bool keeps_later_ones() const { return !is_deleted() && hold != RemoteHold::other_history; }
};

struct RetentionPlan {
  // The log start must be raised to this offset, durably, before a segment is deleted.
  Offset log_start;
  std::vector<RemoteVerdict> deletions;
};

// Selects at most `max_deletions` segments. The time that it takes does not depend on how many segments stay.
RetentionPlan plan_retention(const PartitionCatalog& catalog, const RetainedLog& log, std::size_t max_deletions);
// Judges every segment until `visit` returns false: first the unfinished ones, and then the others by base offset.
void explain_retention(const PartitionCatalog& catalog, const RetainedLog& log,
                       const std::function<bool(const RemoteVerdict&)>& visit);
// The same for the finished segments of a catalog that others wait for: `visit` runs between short queries. Returns the
// log start after the deletions that it has visited.
Result<Offset> forecast_retention(const CatalogAccess& access, const RetainedLog& log,
                                  const std::function<bool(const RemoteVerdict&)>& visit);

// The reason as a clause, such as "its newest record is older than retention.ms=1000 (topic)".
std::string describe_reason(const RemoteVerdict& verdict, const RetainedLog& log);
// The name of the enumerator.
const char* to_string(RemoteRule rule);
const char* to_string(RemoteHold hold);

}  // namespace cordwood::remote_log
