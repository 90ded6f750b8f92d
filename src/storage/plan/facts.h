// What is known about a faulty log and about its other copies. These values are the only input of plan().
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/types.h"
#include "storage/checkpoint_file.h"

namespace cordwood::storage {

struct LogTip {
  std::int32_t epoch = -1;  // of the last batch
  Offset end;
  auto operator<=>(const LogTip&) const = default;
};

namespace recovery {

inline constexpr Offset kNoEnd{INT64_MAX};

// What a read from an offset in [from, end) finds first.
struct Sample {
  enum class Kind : std::uint8_t {
    batch,        // An intact batch at [base, end). The offsets from `from` to `base` are a gap.
    unconfirmed,  // The same, but no neighbour confirms its offset, which its checksum does not cover.
    corrupt,      // Nothing can be read before `end`.
    absent,       // The copy does not reach these offsets, or has deleted them.
  };
  Kind kind = Kind::absent;
  Offset from;
  Offset base;
  Offset end = kNoEnd;
  std::int32_t epoch = -1;
  bool is_legacy = false;  // Its header has no epoch.
};

// One copy of the partition: ours, a peer's, or the remote tier. A peer may be Kafka, so this is only what ListOffsets
// and Fetch reveal.
struct Copy {
  bool is_leader = false;
  bool is_remote = false;
  Offset log_start{0};
  Offset local_start{0};  // The records from log_start up to here are only in remote storage.
  Offset high_watermark{0};
  LogTip tip;
  bool has_failed = false;           // It has stopped responding.
  bool is_incomplete = false;        // An attempt to copy all of it has met a hole.
  bool has_forked = false;           // It has another batch in place of one that was copied.
  std::map<Offset, Sample> samples;  // by their ends

  bool has_only_remotely(Offset offset) const { return log_start <= offset && offset < local_start; }
};

// Offsets that our log lacks.
struct MissingRange {
  Offset from;
  Offset to = kNoEnd;  // kNoEnd stands for whatever may have followed our last batch
  ByteCount bytes;     // that stand in their place
  std::int32_t epoch_after = INT32_MAX;
  bool precedes_segments = false;
  bool is_in_compacted_part = false;
  bool was_cleaned = false;     // Our cleaner has finished it.
  bool is_unordered = false;    // Leader epochs need not ascend here.
  bool is_unwritten = false;    // It was never flushed, and looks like a write that a power cut has dropped.
  bool is_in_flight = false;    // Idempotent producers may still be retrying it and all later batches.
  std::vector<Sample> doubted;  // If only the order of the leader epochs is wrong: the first two batches.
};

// How far the range has been filled.
struct Progress {
  Offset cursor;
  Offset batches_end;       // of the last batch before the cursor
  std::int32_t epoch = -1;  // of that batch
  ByteCount bytes;
  bool shows_compaction = false;  // Records are missing between the copied batches, or inside one.
  // Whether a transaction may have ended at the cursor, with an outcome that nothing shows. Absent until it is asked.
  std::optional<bool> hides_outcome;
};

// The index of our own log in Facts::copies.
inline constexpr std::size_t kOurs = 0;

struct Facts {
  // Ours, the leader, the other peers that respond by descending tip, and then the remote tier.
  std::vector<Copy> copies;
  bool has_silent_peer = false;

  // --- our log ---
  std::optional<MissingRange> missing;  // absent if the whole log is stale
  Progress progress;
  std::vector<EpochEntry> epochs;     // The leader epoch file. It may lack the latest epochs, or outlast the batches.
  std::map<Offset, Offset> given_up;  // by `repair --accept-loss`
  Offset committed_end{0};            // The records below it are known to have been committed,
  Offset flushed_end{0};              // and to have been on our disk.
  Offset compacted_below{0};
  bool has_evidence = false;  // of a loss, beyond the doubt that any crash raises

  // --- the partition ---
  std::int32_t leader_epoch = 0;
  bool has_leader = false;   // other than this broker, whether it responds or not
  bool is_alone = false;     // There is no other replica.
  bool must_lead = false;    // The controller counts on our log.
  bool is_complete = false;  // The same, and nothing shows that the log comes from a backup or another replica.
  bool led_alone = false;    // When this broker stopped, it was the only member of the ISR, and could commit.
  bool is_compacted = false;
  bool needs_unbroken_history = false;
  bool accepts_loss = false;  // by the operator's command, or by unclean.leader.election.enable
  bool has_waited = false;    // for as long as the controller waits for a silent broker
};

}  // namespace recovery
}  // namespace cordwood::storage
