// The local side of tiered storage (KIP-405) for one log. Reach it through PartitionLog::tiering().
//
//   log start        local start         highest remote offset         log end
//       |  only remote    |   local and remote    |       only local       |
//
// The log never talks to the store. It offers closed segments, and the broker sets its highest remote offset. Local
// retention then deletes the copied segments, and keeps the log start, the leader epochs and the producers.
//
// Thread safety: safe for all threads. Methods that return a Result may wait for the disk, and so may truncations() and
// set_highest_remote_offset(). An event loop may call the others.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <stop_token>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "storage/checkpoint_file.h"
#include "storage/log/partition_log.h"
#include "storage/log/tiering/closed_segment.h"

namespace cordwood::storage {

struct LogParts;

struct UploadCandidate {
  Offset base_offset;
  Offset next_offset;  // the base offset of the next segment
  ByteCount size;
  bool operator==(const UploadCandidate&) const = default;
};

struct SegmentTotals {
  std::int64_t segments = 0;
  ByteCount bytes;
  bool operator==(const SegmentTotals&) const = default;
};

struct LocalAborts {
  // The base offset of the first local segment. The markers before it are in remote segments.
  Offset searched_from;
  std::vector<AbortedTransaction> aborted;  // ascending by first offset
};

// The part of a leader's log that a follower leaves in remote storage.
struct RemotePrefix {
  Offset log_start;              // the leader's
  Offset next_offset;            // after the last remote segment of the prefix
  ByteVector leader_epochs;      // that segment's companion, in the format of leader-epoch-checkpoint
  ByteVector producer_snapshot;  // that segment's companion
};

class LogTiering {
 public:
  explicit LogTiering(LogParts& parts) : parts_(parts) {}

  // --- positions ---

  // True if remote.storage.enable is set. A log that starts before its local segments also stays tiered under settings
  // that do not mention tiering: its retention then never moves the log start. LogConfig::is_tiering_switched_off()
  // ends that, and moves the log start to the local start as soon as the log gets those settings.
  bool is_tiered() const;
  // The first offset that can be read from the disk. It is never below the log start.
  Offset local_start_offset() const;
  // Whether `offset` is at or above the log start, and below the local start. Ask again when PartitionLog::read() has
  // failed with out_of_range, because retention may have deleted the segment meanwhile.
  bool is_only_remote(Offset offset) const;
  std::optional<LeaderEpoch> epoch_of(Offset offset) const;

  // Absent until it is set, and again after a truncation that removes it. Local retention deletes nothing above it.
  std::optional<Offset> highest_remote_offset() const;
  // Counts the truncations of this log. Read it before the epochs or the segment on which a result will rest.
  std::uint64_t truncations() const;
  // Every record from the log start up to `offset` must be in a finished remote segment of this log's history. The
  // value may go down, and is capped at the last offset of the log. Returns false and changes nothing if the log is not
  // tiered, or if truncations() has changed.
  bool set_highest_remote_offset(std::optional<Offset> offset, std::uint64_t truncations);

  // The local segments that start above the highest remote offset, including the active one. Remote retention adds
  // their size to that of the remote segments.
  SegmentTotals local_only() const;
  // The closed segments with records above the highest remote offset and the log start.
  SegmentTotals copy_lag() const;

  // --- uploading ---

  // The segments that may be uploaded at `now`, oldest first (copy_rule.h). The first one holds the offset after the
  // highest remote offset, or else the local start. There are none while copying is disabled. Errors: io, closed.
  Result<std::vector<UploadCandidate>> upload_candidates(TimestampMs now) const;
  // Flushes the segment and checks the header of every batch; the caller must verify the checksums as it copies. The
  // indexes are built from the batches, and a missing or corrupt producer snapshot is rebuilt. A truncation can still
  // shorten `log` later, so compare truncations() before the copy counts.
  // Errors: not_found if the log no longer has that segment; corrupt if the segment is damaged or has lost records;
  // unsupported if its messages have no leader epoch; closed, also after `stop`; io, no_space.
  Result<ClosedSegment> closed_segment(const UploadCandidate& candidate, const std::stop_token& stop = {});

  // --- reading ---

  // The transactions that have records in [from, end) and whose ABORT markers are local. Call this before searching
  // the remote segments, which must then be searched up to LocalAborts::searched_from. Errors: io, closed, no_space.
  Result<LocalAborts> aborted_transactions(Offset from, Offset end);

  // --- repairs ---

  // True if leader-epoch-checkpoint was lost together with its local copy. The epochs then begin at the local start,
  // and say nothing about which remote segments are valid. No remote segment may be deleted on their evidence.
  bool lacks_remote_epochs() const;
  // Puts the entries of `epochs` that start before the local start in front of the log's own, durably. They come from
  // the remote segments that lead up to the local start. Errors: invalid if they do not ascend or do not fit the local
  // epochs; io, no_space, closed.
  Result<void> restore_remote_epochs(std::span<const EpochEntry> epochs);

  // Fails with Errc::locked from a load without the producer snapshot at the local start until
  // restore_remote_producers(). The log may not know that remote records were aborted. Other errors: io.
  Result<void> require_remote_producers() const;
  // Rebuilds the producers, the snapshots and the transaction indexes from the snapshot of `prefix`, which must end at
  // the first local segment. Null accepts the loss. Errors: corrupt, invalid; io, no_space, closed.
  Result<void> restore_remote_producers(const RemotePrefix* prefix);

  // Brings both files with leader epochs up to date. They stand in for a lost checkpoint of the log start.
  // Errors: io, no_space, closed.
  Result<void> save_epochs();

  // Deletes the local segments before the one at `base_offset`, whatever the local limits say. Errors: invalid unless
  // that segment exists and all earlier ones are uploaded; io, no_space, closed.
  Result<void> delete_local_before(Offset base_offset);

  // Empties the log and continues it at `prefix.next_offset`, with the epochs, producers and open transactions of that
  // offset. A crash leaves a part of the old log, an empty log, or the complete result. Call it through
  // LogManager::restart_after_remote(). Errors: corrupt for a companion and invalid for the offsets or for a log that
  // is not tiered, which change nothing; those of PartitionLog::truncate_fully_and_start_at().
  Result<void> restart_after(const RemotePrefix& prefix);

 private:
  LogParts& parts_;
};

}  // namespace cordwood::storage
