#include "remote_log/reading/segment_queries.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "remote_log/reading/batch_walk.h"
#include "storage/directory_files.h"
#include "storage/index/index_check.h"
#include "storage/log/read/time_lookup.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::remote_log {
namespace {

using storage::BatchInfo;
using storage::FoundRecord;
using storage::LookupStepKind;

storage::LookupStep& trace_stored_batch(storage::LookupTrace& trace, LookupStepKind kind, Offset base,
                                        const BatchInfo& batch) {
  storage::LookupStep& step = trace.add(kind, base, storage::segment_file_name(base, storage::kLogSuffix));
  step.from = batch.position;
  step.to = batch.end();
  return step;
}

// Collects the batches of one read, and what they say about transactions.
class BatchCollector {
 public:
  BatchCollector(StoredLog& log, Offset end, const BatchQuery& query)
      : log_(log), walk_(log, query.trace), query_(query), end_(std::min(end, query.end)) {
    batches_.segment_base = log.segment().base_offset;
    batches_.next_offset = query.from;
  }

  Result<BatchesRead> read() && {
    if (query_.resume_at) {
      walk_.resume(*query_.resume_at, query_.from);
    } else {
      TRY(walk_.seek(query_.from));
    }
    start_ = walk_.position();
    const std::optional<BatchInfo> first = TRY(walk_.peek());
    if (query_.trace != nullptr) trace_first(*query_.trace, first);
    // Even a batch that is left out is verified, because a wrong header would make the reader skip it.
    CheckedBatch checked;
    if (first) checked = TRY(walk_.take(*first));
    if (!first || first->last_offset >= end_) {
      batches_.next_offset = std::max(query_.from, first ? std::min(first->base_offset, end_) : end_);
      return BatchesRead{std::move(batches_)};
    }
    add(checked);

    // An error after the first batch ends the result. The next read starts there, and reports it.
    log_.read_only_what_fits();
    const Result<void> rest = add_the_rest();
    batches_.range = log_.range(start_, walk_.position());
    log_.release_before(walk_.position());
    return BatchesRead{std::move(batches_), !rest && rest.error().code == Errc::corrupt};
  }

 private:
  Result<void> add_the_rest() {
    while (walk_.position() - start_ < query_.max_bytes) {
      const std::optional<BatchInfo> batch = TRY(walk_.peek());
      if (!batch || batch->last_offset >= end_ || batch->end() - start_ > query_.max_bytes) break;
      const CheckedBatch checked = TRY(walk_.take(*batch));
      add(checked);
    }
    return {};
  }

  void add(const CheckedBatch& batch) {
    const record::EntryInfo& entry = batch.entry;
    batches_.next_offset = next(entry.last_offset);
    if (!entry.header || !entry.header->is_transactional()) return;
    batches_.has_transactions = true;
    const ProducerId producer{entry.header->producer_id};
    if (!entry.header->is_control()) {
      open_producers_.insert(producer);
    } else if (open_producers_.erase(producer) > 0 && batch.is_abort_marker) {
      batches_.aborted_here.push_back(producer);
    }
  }

  void trace_first(storage::LookupTrace& trace, const std::optional<BatchInfo>& first) const {
    trace.scanned(batches_.segment_base, first, first.has_value());
    if (!first) return;
    storage::LookupStep& step = trace_stored_batch(trace, LookupStepKind::answer, batches_.segment_base, *first);
    step.offset = first->base_offset;
    step.hit = true;
  }

  StoredLog& log_;
  BatchWalk walk_;
  const BatchQuery& query_;
  const Offset end_;
  FilePosition start_;
  StoredBatches batches_;
  std::set<ProducerId> open_producers_;
};

Result<std::optional<FoundRecord>> search_stored_batch(const StoredLog& log, const BatchInfo& batch, TimestampMs target,
                                                       const TimeQuery& query) {
  std::int64_t compared = 0;
  const auto is_late_enough = [&](TimestampMs timestamp) {
    ++compared;
    return timestamp >= target;
  };
  const std::optional<FoundRecord> found =
      TRY(storage::first_record(log, batch, query.from, query.limits, is_late_enough));
  if (query.trace == nullptr) return found;
  const Offset base = log.segment().base_offset;
  storage::LookupStep& step = trace_stored_batch(*query.trace, LookupStepKind::records, base, batch);
  step.records = compared;
  step.hit = found.has_value();
  if (!found) return found;
  step.offset = found->offset;
  storage::LookupStep& answer = query.trace->add(LookupStepKind::answer, base);
  answer.offset = found->offset;
  answer.timestamp = found->timestamp;
  answer.hit = true;
  return found;
}

Error wrong_time_entry(const storage::TimeEntry& entry) {
  return {Errc::corrupt, fmt::format("its time index has timestamp {} at offset {}, but its .log file does not",
                                     entry.timestamp, entry.offset)};
}

}  // namespace

Result<BatchesRead> read_stored_batches(StoredLog& log, Offset end, const BatchQuery& query) {
  return BatchCollector(log, end, query).read();
}

Result<std::optional<FoundRecord>> find_stored_record(StoredLog& log, Offset end, TimestampMs target,
                                                      const TimeQuery& query) {
  BatchWalk walk(log, query.trace);
  std::optional<storage::TimeEntry> unconfirmed = TRY(walk.time_floor(target));
  if (unconfirmed && (unconfirmed->timestamp.value < 0 || unconfirmed->offset <= query.from)) unconfirmed.reset();
  TRY(walk.seek(unconfirmed ? unconfirmed->offset : query.from));
  while (const std::optional<BatchInfo> batch = TRY(walk.peek())) {
    TRY(walk.take(*batch));
    if (unconfirmed && !storage::fits(*unconfirmed, *batch)) break;
    unconfirmed.reset();
    if (batch->last_offset >= end) break;
    const bool is_candidate = batch->max_timestamp >= target;
    if (query.trace != nullptr) query.trace->scanned(log.segment().base_offset, batch, is_candidate);
    if (is_candidate) {
      const std::optional<FoundRecord> found = TRY(search_stored_batch(log, *batch, target, query));
      if (found) return found;
    }
    log.release_before(walk.position());
  }
  if (unconfirmed) return wrong_time_entry(*unconfirmed);
  return std::optional<FoundRecord>();
}

Result<TimestampMs> scan_for_max_timestamp(StoredLog& log, Offset end, const TimeQuery& query) {
  BatchWalk walk(log, nullptr);
  TRY(walk.seek(query.from));
  TimestampMs max = kNoTimestamp;
  const auto note = [&max](TimestampMs timestamp) {
    max = std::max(max, timestamp);
    return false;
  };
  while (const std::optional<BatchInfo> batch = TRY(walk.peek())) {
    TRY(walk.take(*batch));
    if (batch->last_offset >= end) break;
    if (batch->base_offset < query.from) {
      TRY(storage::first_record(log, *batch, query.from, query.limits, note));
    } else {
      note(batch->max_timestamp);
    }
    log.release_before(walk.position());
  }
  return max;
}

Result<std::vector<storage::AbortedEntry>> read_stored_aborts(const StoredLog& log) {
  const RemoteSegment& segment = log.segment();
  if (segment.txn_index_empty) return std::vector<storage::AbortedEntry>();
  const PartPtr index = TRY(log.index(PartKind::txn_index));
  TRY(check_txn_index_crc(segment, index->bytes));
  Result<std::vector<storage::AbortedEntry>> entries = storage::decode_txn_index(index->bytes);
  if (!entries) return Error{Errc::corrupt, "its transaction index is corrupt: " + entries.error().what};
  Offset min_marker = segment.base_offset;
  for (const storage::AbortedEntry& entry : *entries) {
    if (entry.last_offset < min_marker || entry.last_offset > segment.last_offset ||
        entry.first_offset > entry.last_offset || entry.last_stable_offset > next(entry.last_offset)) {
      return Error{Errc::corrupt, fmt::format("its transaction index has an impossible entry for offsets {} to {}",
                                              entry.first_offset, entry.last_offset)};
    }
    min_marker = next(entry.last_offset);
  }
  return entries;
}

}  // namespace cordwood::remote_log
