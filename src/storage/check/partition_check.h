// storage/check/partition_check.h — whether the files of a partition directory say what they should: an invariant checker for
// tools and tests. Reads only, goes on behind damage, and tells what the next start would do about each thing found.
//
// What is found and what is done are told in the words of storage/recovery/recovery_verdict.h, the broker's own; docs/contributing/formats/damage.md has
// the table of both.
// Threads: one per directory; directories are independent.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "storage/checkpoint_file.h"
#include "storage/log/partition_log.h"
#include "storage/recovery/recovery_verdict.h"
#include "storage/index/txn_index.h"

namespace cordwood::storage {

struct CheckFinding {
  enum class Weight : std::uint8_t {
    damage,  // something is lost, or wrong until the next start
    note,    // left over, or odd, and harmless
  };
  Weight weight = Weight::damage;
  std::string file;                       // its name in the directory
  RecoveryFinding finding = RecoveryFinding::torn_tail;
  std::optional<FilePosition> position;   // of the bad bytes
  ByteCount bytes;                        // how many; 0 when the file as a whole is meant
  std::optional<Offset> first_offset;     // offsets that cannot be read: from here
  std::optional<Offset> end_offset;       // to here, exclusive; absent: to the end
  std::string why;
  RecoveryAction at_next_start = RecoveryAction::passed_over;
  std::string kafka;                      // what Kafka 4.4.0 would do, where it differs; may be empty
  bool operator==(const CheckFinding&) const = default;
};

// One .log file as it was found.
struct CheckedSegment {
  Offset base;
  ByteCount size;
  Offset first_offset;    // of the first good batch; the base when there is none
  Offset end_offset;      // behind the last good batch
  std::int64_t batches = 0;
  std::int64_t records = 0;
  bool is_whole = false;  // good batches one behind the other, and nothing else
  // An index names this offset after the last batch, so the file has probably lost its end.
  std::optional<Offset> indexed_after_end;
  bool operator==(const CheckedSegment&) const = default;
};

struct PartitionCheck {
  std::vector<CheckFinding> findings;
  std::vector<CheckedSegment> checked;  // ascending
  std::vector<EpochEntry> epochs;       // as the good batches tell them
  std::int64_t segments = 0;
  std::int64_t batches = 0;
  std::int64_t records = 0;  // as the headers count them
  ByteCount bytes;           // of .log files
  Offset log_start{0};       // of the first segment
  Offset log_end{0};
  Offset served_from{0};  // the log start offset of the context
  // The log once reached this offset, according to the recovery point and the producer snapshots.
  Offset known_end{0};
  bool known_end_is_exact = false;  // a clean shutdown recorded it
  // The entries that each wrong or missing .txnindex must hold, by the base offset of its segment.
  std::map<Offset, std::vector<AbortedEntry>> right_txn_indexes;
  // Set if a missing segment held a transaction marker: the first offset of the first such segment.
  std::optional<Offset> first_lost_marker;
  bool is_tiered = false;  // the records from `served_from` up to `log_start` are in remote storage
  std::optional<Offset> unflushed_from = std::nullopt;  // that of the context

  bool is_damaged() const;
};

enum class CheckDepth {
  batches,  // checksums, offsets, epochs, indexes, transactions
  records,  // and every record's structure, for which compressed batches are inflated
};

// What is known of the log from outside of its directory.
struct CheckContext {
  Offset recovery_point{0};
  Offset log_start{0};  // what lies before it is served to nobody, and its epochs and transactions may be told no more
  StopKind last_stop = StopKind::clean;
  CheckDepth depth = CheckDepth::batches;
  bool is_in_use = false;  // a broker writes: what is not finished at the end is no damage
  std::atomic<std::int64_t>* bytes_done = nullptr;  // counted up while it goes on
  const std::atomic<bool>* interrupted = nullptr;   // ends it early
  // False if `last_stop` only sets the standard for the files, and no clean shutdown is known to have happened.
  bool last_stop_is_known = true;
  // Set if the topic is known not to be compacted: the cleaner has left no gaps at or above this offset.
  std::optional<Offset> gapless_from = std::nullopt;
  // The records from `log_start` up to the first segment are in remote storage, so they are not missing.
  bool is_tiered = false;
  // Set after a crash. A power cut may have taken the entries of a transaction index from this offset on.
  std::optional<Offset> unflushed_from = std::nullopt;
};

// What the files of `log_dir` tell the next start about a partition of it; what cannot be read tells nothing.
CheckContext context_at_next_start(io::FileSystem& fs, const io::Path& log_dir, const TopicPartition& partition);

// Errors: io, not_found (the directory or a file of it cannot be read), closed (it was interrupted).
Result<PartitionCheck> check_partition(io::FileSystem& fs, const io::Path& directory, const CheckContext& context);

// A small file beside the partitions: meta.properties, or an offset checkpoint by its name. Nothing when it is in order, or an
// optional one is not there. Errors: io.
Result<std::optional<CheckFinding>> check_file_of_log_dir(io::FileSystem& fs, const io::Path& log_dir, std::string_view name);

// Names what the next start does about the finding. That is `at_next_start`, or "not restored" for missing records.
const char* next_start_action(const CheckFinding& finding);

// One sentence: what was found, and with `Describe::all` what the next start would do about it.
enum class Describe { finding, all };
std::string describe(const CheckFinding& finding, Describe how_much = Describe::all);

}  // namespace cordwood::storage
