// The remote segments of one partition, with Kafka's state machine.
//
// Only applying a record changes it. An update or a lookup takes time logarithmic in the number of segments. Lookups
// return only segments in COPY_SEGMENT_FINISHED.
// Thread safety: const methods may run concurrently.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/types.h"
#include "remote_log/catalog/log_history.h"
#include "remote_log/catalog/metadata_record.h"
#include "remote_log/remote_segment.h"

namespace cordwood::remote_log {

// A segment, and how much of it belongs to the history of a lookup.
struct FoundSegment {
  RemoteSegment segment;
  // Records and abort markers from this offset on must be ignored. It is `segment.last_offset + 1`, unless an unclean
  // election has abandoned the rest or the replica's log ends earlier. Continue with a lookup of this offset.
  Offset end_offset;

  bool operator==(const FoundSegment&) const = default;
};

struct CatalogTotals {
  std::int64_t segments = 0;  // in COPY_SEGMENT_FINISHED, of any history
  ByteCount size;             // of those
  std::int64_t copying_segments = 0;
  std::int64_t deleting_segments = 0;
  ByteCount deleting_size;

  bool operator==(const CatalogTotals&) const = default;
};

// The size of the records of `segment` from `offset` on, if all its offsets take the same space.
ByteCount size_from(const RemoteSegment& segment, Offset offset);

class PartitionCatalog {
 public:
  // Returns false to end the walk. It must not change the catalog.
  using Visitor = std::function<bool(const RemoteSegment&)>;

  explicit PartitionCatalog(TopicIdPartition partition);
  PartitionCatalog(PartitionCatalog&&) noexcept;
  PartitionCatalog& operator=(PartitionCatalog&&) noexcept;
  ~PartitionCatalog();

  // These return false, and change nothing, for a record that Kafka skips: a transition that is not allowed, or an
  // update of an unknown segment.
  bool add(const RemoteSegment& segment);
  bool update(const SegmentUpdate& update);

  const TopicIdPartition& partition() const;
  CatalogTotals totals() const;
  // Whether it has no segment in any state.
  bool empty() const;
  // In any state.
  std::optional<RemoteSegment> segment(Uuid id) const;
  // All segments in any state, by base offset. This takes linear time.
  std::vector<RemoteSegment> segments() const;
  // Visits the finished segments that end at or after `from`, by base offset.
  void visit_finished(Offset from, const Visitor& visit) const;
  // Visits the finished segments that have an epoch older than `epoch`, by base offset.
  void visit_finished_before(LeaderEpoch epoch, const Visitor& visit) const;
  // Visits the finished segments that are not valid in `history`, by base offset.
  void visit_invalid(const LogHistory& history, const Visitor& visit) const;
  // Visits the segments that are being copied or deleted, by base offset.
  void visit_unfinished(const Visitor& visit) const;

  // The segment that holds `offset` in `epoch`. Of overlapping copies, it is the one that reaches furthest.
  std::optional<RemoteSegment> find(LeaderEpoch epoch, Offset offset) const;
  // The segment that holds `offset` in `history`. A segment of a formerly compacted log may have no record at or after
  // the offset; the next segment is the one that holds its `end_offset`.
  std::optional<FoundSegment> find(const LogHistory& history, Offset offset) const;

  // These three return the first segment that has offsets of `history` at or after `from`. It may start after `from`,
  // so a caller that must not skip records also asks first_missing().
  std::optional<FoundSegment> find_next(const LogHistory& history, Offset from) const;
  // Only a segment that may have a transaction index.
  std::optional<FoundSegment> find_next_with_txn_index(const LogHistory& history, Offset from) const;
  // Only a segment whose largest timestamp is at least `timestamp`. The record with that timestamp may lie before
  // `from`. If the segment has no match, repeat the lookup from its `end_offset`.
  std::optional<FoundSegment> find_by_time(const LogHistory& history, TimestampMs timestamp, Offset from) const;
  // Of those segments, the first with the largest timestamp.
  std::optional<FoundSegment> find_max_timestamp(const LogHistory& history, Offset from) const;

  // The first offset in [from, end) that no segment holds in `history`. Absent if they hold all.
  std::optional<Offset> first_missing(const LogHistory& history, Offset from, Offset end) const;
  // The highest offset of the newest epoch that has any copy, capped at that epoch's last offset. As in Kafka,
  // deletions do not lower it. Unlike in Kafka, it stays below any offset from `local_start` on that has no copy, so a
  // local segment up to it can be deleted. Absent if nothing of `history` was ever copied. `known` is an earlier result
  // for this history; without it, the time grows with the number of segments that are also local.
  std::optional<Offset> highest_offset(const LogHistory& history, Offset local_start,
                                       std::optional<Offset> known = {}) const;
  // `log_start`, raised past the remote segments that are known to have been deleted. A leader may have deleted them
  // without this replica learning its log start. Unlike in Kafka, offsets that the catalog merely lacks do not count.
  Offset retained_start(const LogHistory& history, Offset log_start, Offset local_start) const;
  // The size of the finished segments that are valid in `history` and start before `end`. Where copies overlap, the
  // later one counts only with size_from() the end of the earlier ones.
  ByteCount valid_size(const LogHistory& history, Offset end = Offset{INT64_MAX}) const;
  // For each epoch that any finished segment has had, the lowest offset that was copied in it or in a later epoch. A
  // record of an earlier epoch from that offset on was abandoned. Ascending. Deletions do not change it.
  std::vector<storage::EpochEntry> copied_epochs() const;
  // The newest epoch of any segment that has been finished.
  std::optional<LeaderEpoch> newest_epoch() const;
  // The entry with the newest epoch up to `limit` that a finished segment has for `offset`.
  std::optional<storage::EpochEntry> newest_entry_at(Offset offset, LeaderEpoch limit) const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace cordwood::remote_log
