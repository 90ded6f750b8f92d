// Decides which entries a .txnindex must hold. The broker, `cordwood verify` and `cordwood repair` all use this class.
//
// An audit follows a log from the start of a segment onwards:
//   1. begin_segment() with the content of the segment's .txnindex,
//   2. see_snapshot() if there is a producer snapshot at that offset,
//   3. see() for every batch of magic 2,
//   4. end_segment(), which returns the verdict. Then continue with the next segment.
//
// An entry is right if it hides every readable record of its transaction and no other record. It need not equal the
// entry that a replay of the batches would produce, because the index can know more than the batches do:
//   - Retention, compaction or corruption may have removed the first batches of the transaction.
//   - Corruption may have removed the ABORT marker, or the marker of the producer's previous transaction.
//   - A log that rebuilds its producer state starts at the log start offset and forgets what was open before it
//     (Kafka 4.4.0: tests/golden/histories/truncation-forgets-*).
// Therefore the index is believed about offsets that are missing from the log, and the batches about all others.
// Snapshots are also believed only about missing offsets.
//
// Thread safety: none. The class does no I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "record/batch.h"
#include "storage/index/index_fault.h"
#include "storage/index/txn_index.h"
#include "storage/producer/producer_state.h"

namespace cordwood::storage {

// The content of a .txnindex that may be corrupt.
struct TxnIndexContent {
  std::vector<AbortedEntry> entries;  // the well-formed ones, in file order
  std::optional<IndexFault> fault;    // set if the file holds anything else, or if the entries do not ascend
};

// A missing file has no entries. Errors: io.
Result<TxnIndexContent> read_txn_index(io::FileSystem& fs, const io::Path& path);

// The producer snapshot at `offset`, or nothing if it is missing or corrupt. Errors: io.
Result<std::optional<std::vector<ProducerEntry>>> read_sound_snapshot(io::FileSystem& fs, const io::Path& directory,
                                                                      Offset offset);

struct TxnIndexVerdict {
  std::vector<AbortedEntry> entries;  // what the file must hold
  std::optional<IndexFault> fault;    // set if the file differs from that
  // The verdict depends on batches before the audit's first segment. Start a new audit further back.
  bool needs_earlier_batches = false;
};

// A transaction that is known to have ended at an offset that is missing from the log.
struct LostMarker {
  std::int64_t producer_id = -1;
  std::int16_t producer_epoch = 0;
  Offset first_possible;  // the marker was in [first_possible, end_possible)
  Offset end_possible;
  bool is_indexed_abort = false;  // a .txnindex has its entry, so the range is a single offset
  bool has_transaction = true;    // false if neither a batch nor a snapshot of the transaction is left
  // A consumer can still read records of the transaction, so compaction cannot have removed the marker.
  bool has_readable_records = false;
};

class TxnIndexAudit {
 public:
  // `first_base` is the base offset of the log's first segment, `from` that of the first segment the audit will see.
  // If they differ, the audit needs the snapshot at `from`.
  TxnIndexAudit(Offset first_base, Offset log_start, Offset from);

  // For a tiered log, before the first segment: the records from `log_start` up to the first segment can still be read.
  // The snapshot at the first base offset then stands for their batches.
  void keep_remote_records(Offset log_start) { log_start_ = log_start; }

  // Whether the audit takes notice of a snapshot at `offset`. Loading a log deletes those at or below the log start.
  bool uses_snapshot_at(Offset offset) const { return offset > log_start_; }

  // `end` is the base offset of the next segment, or the log end offset. Without it the segment ends with its last
  // batch.
  void begin_segment(Offset base, std::optional<Offset> end, TxnIndexContent content);
  // Call this after the batches below `offset` and before all others.
  void see_snapshot(Offset offset, std::span<const ProducerEntry> producers);
  // `bytes` is the whole batch. It is read only for control batches.
  void see(const record::BatchHeader& header, BytesView bytes);
  // Reports that bytes of the segment were skipped. The batches that remain then cannot refute any entry.
  void see_corruption() { segment_.is_corrupt = true; }
  TxnIndexVerdict end_segment();

  // A lower bound for the first offset of every transaction that may still be open.
  std::optional<Offset> first_open_offset() const;
  // Every value that the last stable offset can have because of the open transactions, with or without snapshots.
  std::set<Offset> open_transaction_starts() const;
  std::vector<LostMarker> lost_markers() const;

 private:
  // Batches of one producer with neither its marker nor a missing offset between them.
  struct Stretch {
    Offset first;  // lower than first_batch if a snapshot says so
    Offset last;
    std::optional<Offset> first_batch;
    std::optional<Offset> first_readable;  // the first batch that reaches the log start
    Offset open_until;                     // a snapshot shows the transaction as open at this offset
    std::int16_t producer_epoch = 0;
    bool follows_lost_marker = false;  // proven by a snapshot or by the producer epoch
    bool has_readable_records = false;
  };
  // Everything a producer wrote since its last marker that was seen. Lost markers make this several transactions.
  struct Pending {
    std::vector<Stretch> stretches;      // never empty
    std::optional<Offset> ended_before;  // a snapshot at this offset shows no open transaction
    Offset certainly_open_from;          // its key in certainly_open_
    bool has_unseen_batches = false;     // it began before `from`
    bool begins_in_log = false;          // it cannot have begun below the first segment
    // The index of the stretch with which the newest transaction begins; the size if that has ended too.
    std::size_t newest() const;
  };
  struct Gap {
    Offset first;
    Offset end;
  };
  struct SegmentState {
    Offset base;
    std::optional<Offset> end;
    std::vector<std::pair<AbortedEntry, std::size_t>> found;  // by marker offset, with the slot in the file
    std::size_t judged = 0;                                   // how many of `found`
    TxnIndexVerdict verdict;
    std::optional<IndexFault> refuted;  // the first entry that the batches contradict
    bool is_corrupt = false;
  };
  enum class Outcome { commit, abort, unknown };

  void skip_to(Offset offset);
  void see_data(const record::BatchHeader& header);
  void see_marker(std::int64_t producer_id, Offset marker, Outcome outcome);
  void see_open_in_snapshot(Offset offset, const ProducerEntry& producer);
  bool accept(AbortedEntry entry, std::size_t slot);
  void add_omitted(std::int64_t producer_id, const Pending& pending, Offset marker);
  void refute(const AbortedEntry& entry, std::size_t slot);
  void refute_up_to(Offset end);
  bool can_begin(const AbortedEntry& entry, const Pending* pending, const Stretch* stretch);
  void close(std::int64_t producer_id, std::size_t stretch, std::optional<Offset> first_offset);
  void keep_found_entries();
  static void add_lost_markers(std::int64_t producer_id, const Pending& pending, std::size_t newest,
                               std::optional<Offset> first_offset, std::vector<LostMarker>& lost);

  bool is_missing(Offset offset) const;
  bool has_gap_after(const Stretch& stretch) const { return last_gap_end_ > next(stretch.last); }
  bool is_unseen(Offset offset) const { return offset < from_ && from_ > first_base_; }
  Offset highest_stable_offset(std::int64_t producer_id, Offset marker) const;
  Offset replayed_stable_offset(std::int64_t producer_id, Offset marker) const;

  const Offset first_base_;
  Offset log_start_;
  const Offset from_;
  Offset next_offset_;
  SegmentState segment_;

  std::deque<Gap> gaps_;  // ascending; only the newest are kept
  Offset gaps_known_from_;
  Offset last_gap_end_;

  std::map<std::int64_t, Pending> pending_;
  // Transactions with a readable batch after the last gap, so that their marker cannot have been missed.
  std::set<std::pair<Offset, std::int64_t>> certainly_open_;
  std::unordered_map<std::int64_t, Offset> last_markers_;
  std::optional<std::unordered_set<std::int64_t>> idle_in_snapshot_;  // producers without an open transaction
  std::vector<LostMarker> lost_markers_;
};

}  // namespace cordwood::storage
