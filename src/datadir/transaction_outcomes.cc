#include "datadir/transaction_outcomes.h"

#include <algorithm>
#include <deque>
#include <set>
#include <unordered_map>
#include <vector>

#include "base/mutex.h"
#include "datadir/indexed_start.h"
#include "datadir/record_walk.h"
#include "record/control_record.h"
#include "storage/health/lost_files.h"
#include "storage/index/txn_index.h"
#include "storage/index/txn_index_audit.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {

// Reads one partition forward, a piece at a time, and collects its markers.
class TransactionOutcomes::MarkerScan {
 public:
  MarkerScan(io::FileSystem& fs, const PartitionOnDisk& partition, std::optional<Offset> from,
             std::optional<TimestampMs> from_time, const std::atomic<bool>& interrupted)
      : fs_(fs), partition_(partition), from_(from), from_time_(from_time), interrupted_(interrupted) {}

  const PartitionOnDisk& partition() const { return partition_; }

  Result<TransactionOutcome> outcome_at(std::int64_t producer_id, Offset offset) {
    const MutexLock lock(mu_);
    if (!plan_) plan_.emplace(make_plan());
    PiecePlan& plan = *plan_;
    while (true) {
      const std::vector<Run>& runs = runs_[producer_id];
      const auto run = std::ranges::upper_bound(runs, offset, {}, &Run::end);
      if (run != runs.end()) return run->outcome;
      if (error_) return *error_;
      const std::optional<Piece> piece = plan.next();
      // A later marker would belong to another transaction if the right one is in the file that was skipped.
      if (!plan.is_complete()) {
        error_ = Error{Errc::io, plan.warnings().back()};
      } else if (!piece) {
        return TransactionOutcome::open;
      } else if (const Result<void> scanned = scan(*piece); !scanned) {
        error_ = scanned.error();
      }
    }
  }

 private:
  // Consecutive transactions of one producer that have the same outcome. A run starts where the previous one ends.
  struct Run {
    Offset end;  // exclusive
    TransactionOutcome outcome = TransactionOutcome::committed;
  };

  // A marker can be older than the records that it ends, so nothing is skipped after the first recent batch.
  PiecePlan make_plan() const {
    std::optional<Offset> from = from_;
    if (from_time_) from = std::max(from.value_or(Offset{0}), indexed_time_offset(fs_, partition_, *from_time_));
    PiecePlan plan(fs_, {&partition_}, OffsetRange{from, std::nullopt});
    plan.end_reads_when(interrupted_);
    return plan;
  }

  Result<void> scan(const Piece& piece) REQUIRES(mu_) {
    if (segment_ != piece.segment) {
      if (!has_corruption_ && end_offset_ < piece.on_disk().base_offset) pass_gap(piece.on_disk().base_offset);
      read_txn_index(piece);
    }
    FilePosition expected = piece.from;
    const auto visit = [&](BytesView entry, const record::EntryInfo& info, FilePosition position) {
      mu_.assert_held();
      has_corruption_ = has_corruption_ || position != expected;
      expected = position + info.size;
      add_entry(entry, info);
      return record::Walk::go_on;
    };
    const std::vector<Damage> damage =
        TRY(walk_entries(*piece.file, piece.from, piece.end, piece.on_disk().base_offset, visit));
    has_corruption_ = has_corruption_ || !damage.empty();
    if (piece.is_last_of_segment) add_lost_aborts_below(Offset{INT64_MAX});
    return {};
  }

  // A transaction that has ended in a lost segment must not share the outcome of its producer's next one. Compaction
  // leaves gaps too, but keeps a marker for as long as its records.
  void pass_gap(Offset base) REQUIRES(mu_) {
    if (unended_.empty()) return;
    const auto snapshot = storage::read_sound_snapshot(fs_, partition_.directory, base);
    std::set<std::int64_t> unknown = unended_;
    if (snapshot && *snapshot) {
      for (const storage::ProducerEntry& producer : **snapshot) {
        if (producer.current_txn_first_offset.value_or(base) < end_offset_) unknown.erase(producer.producer_id);
      }
    } else {
      std::set<Offset> bases;
      for (const SegmentOnDisk& segment : partition_.segments) bases.insert(segment.base_offset);
      const std::vector<storage::LostFile> lost = storage::compare_with_manifest(fs_, partition_.directory, bases);
      if (std::ranges::count(lost, base, &storage::LostFile::end) == 0) return;
    }
    for (const std::int64_t producer_id : unknown) end_run(producer_id, end_offset_, TransactionOutcome::open);
  }

  // The index is only consulted for markers that cannot be read, so a missing or corrupt index is not an error.
  void read_txn_index(const Piece& piece) REQUIRES(mu_) {
    segment_ = piece.segment;
    indexed_aborts_.clear();
    const std::string name = storage::segment_file_name(piece.on_disk().base_offset, storage::kTxnIndexSuffix);
    const auto index = storage::TxnIndex::open(fs_, io::join(piece.partition->directory, name), io::OpenMode::read);
    if (!index) return;
    if (const auto entries = (*index)->entries()) indexed_aborts_.assign(entries->begin(), entries->end());
  }

  void add_entry(BytesView entry, const record::EntryInfo& info) REQUIRES(mu_) {
    add_lost_aborts_below(info.base_offset);
    std::optional<storage::AbortedEntry> indexed;
    for (; !indexed_aborts_.empty() && indexed_aborts_.front().last_offset <= info.last_offset;
         indexed_aborts_.pop_front()) {
      indexed = indexed_aborts_.front();
    }
    end_offset_ = next(info.last_offset);
    if (info.header && info.header->is_transactional() && info.header->record_count > 0)
      unended_.insert(info.header->producer_id);
    if (!info.header || !info.header->is_control()) return;
    const auto marker = record::read_marker(record::BatchView(entry));
    if (!marker || !*marker) return;
    const std::int64_t producer_id = info.header->producer_id;
    if ((*marker)->type == record::ControlType::commit) {
      end_run(producer_id, info.base_offset, TransactionOutcome::committed);
    } else if ((*marker)->type == record::ControlType::abort && indexed && indexed->producer_id == producer_id) {
      add_abort(*indexed);
    } else if ((*marker)->type == record::ControlType::abort) {
      end_run(producer_id, info.base_offset, TransactionOutcome::aborted);
    }
  }

  // Applies the index entries whose markers the scan has passed without seeing them.
  void add_lost_aborts_below(Offset offset) REQUIRES(mu_) {
    for (; !indexed_aborts_.empty() && indexed_aborts_.front().last_offset < offset; indexed_aborts_.pop_front()) {
      if (has_corruption_) add_abort(indexed_aborts_.front());
    }
  }

  void add_abort(const storage::AbortedEntry& entry) REQUIRES(mu_) {
    // Earlier batches that no marker has ended lost their COMMIT: an ABORT would have had its own index entry.
    if (has_corruption_ && entry.first_offset < entry.last_offset) {
      end_run(entry.producer_id, entry.first_offset, TransactionOutcome::committed);
    }
    end_run(entry.producer_id, entry.last_offset, TransactionOutcome::aborted);
  }

  void end_run(std::int64_t producer_id, Offset end, TransactionOutcome outcome) REQUIRES(mu_) {
    unended_.erase(producer_id);
    std::vector<Run>& runs = runs_[producer_id];
    if (!runs.empty() && end <= runs.back().end) return;
    if (!runs.empty() && runs.back().outcome == outcome) {
      runs.back().end = end;
    } else {
      runs.push_back({end, outcome});
    }
  }

  io::FileSystem& fs_;
  const PartitionOnDisk& partition_;
  const std::optional<Offset> from_;
  const std::optional<TimestampMs> from_time_;
  const std::atomic<bool>& interrupted_;
  Mutex mu_;  // held while reading, since every waiting thread needs the result of that read
  std::optional<PiecePlan> plan_ GUARDED_BY(mu_);                            // made by the first lookup
  std::unordered_map<std::int64_t, std::vector<Run>> runs_ GUARDED_BY(mu_);  // by producer id, ascending
  std::optional<std::size_t> segment_ GUARDED_BY(mu_);
  std::deque<storage::AbortedEntry> indexed_aborts_ GUARDED_BY(mu_);  // of `segment_`, not yet reached
  std::set<std::int64_t> unended_ GUARDED_BY(mu_);  // the producers with records since their last marker
  Offset end_offset_ GUARDED_BY(mu_);               // of the last batch
  bool has_corruption_ GUARDED_BY(mu_) = false;
  std::optional<Error> error_ GUARDED_BY(mu_);
};

const char* to_string(TransactionOutcome outcome) {
  switch (outcome) {
    case TransactionOutcome::committed:
      return "committed";
    case TransactionOutcome::aborted:
      return "aborted";
    case TransactionOutcome::open:
      return "open";
    case TransactionOutcome::none:
      break;
  }
  return "none";
}

std::shared_ptr<TransactionOutcomes::MarkerScan> TransactionOutcomes::scan_of(const PartitionOnDisk& partition) {
  // Each scan holds a file open. Callers move through the partitions in order, so the old scans are not needed again.
  constexpr std::size_t kMaxScans = 32;
  const MutexLock lock(mu_);
  const auto found = std::ranges::find_if(scans_, [&](const auto& scan) { return &scan->partition() == &partition; });
  if (found != scans_.end()) return *found;
  if (scans_.size() == kMaxScans) scans_.pop_back();
  return scans_.emplace_front(std::make_shared<MarkerScan>(fs_, partition, from_, from_time_, interrupted_));
}

TransactionOutcome TransactionOutcomes::of(const PartitionOnDisk& partition, const record::BatchHeader* batch) {
  if (batch == nullptr || !batch->is_transactional() || batch->is_control()) return TransactionOutcome::none;
  const Result<TransactionOutcome> outcome = scan_of(partition)->outcome_at(batch->producer_id, batch->base_offset);
  if (outcome) return *outcome;
  const MutexLock lock(mu_);
  if (!error_ && !interrupted_) error_ = outcome.error();
  return TransactionOutcome::open;
}

std::optional<Error> TransactionOutcomes::error() const {
  const MutexLock lock(mu_);
  return error_;
}

}  // namespace cordwood::offline
