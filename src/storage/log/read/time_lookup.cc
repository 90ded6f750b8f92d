#include "storage/log/read/time_lookup.h"

#include "record/legacy.h"
#include "record/record.h"
#include "record/stream/record_stream.h"
#include "storage/directory_files.h"
#include "storage/index/lookup_trace.h"
#include "storage/segment/resuming_scan.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {

Result<std::optional<FoundRecord>> first_record(const ByteSource& log, const BatchInfo& batch, Offset from,
                                                const record::DecompressionLimits& limits,
                                                const std::function<bool(TimestampMs)>& matches) {
  record::WorkMemory memory(limits);
  if (!memory.charge(static_cast<std::size_t>(batch.size.value))) return Error{Errc::limit, memory.shortage()->what};
  ByteVector bytes(static_cast<std::size_t>(batch.size.value));
  bytes.resize(TRY(log.read_at(batch.position, bytes)));
  std::optional<FoundRecord> found;
  const auto visit = [&](Offset offset, TimestampMs timestamp) {
    if (offset < from || !matches(timestamp)) return record::Walk::go_on;
    found = FoundRecord{offset, timestamp, {}};
    if (batch.leader_epoch >= 0) found->epoch = LeaderEpoch{batch.leader_epoch};
    return record::Walk::stop;
  };
  Result<void> walked;
  if (batch.magic < 2) {
    walked = record::for_each_legacy_record(
        bytes, [&](const record::LegacyRecord& record) { return visit(record.offset, record.timestamp); }, limits);
  } else {
    const record::BatchView view = TRY(record::BatchView::parse(bytes));
    const record::BatchHeader header = view.header();
    walked = record::for_each_shape(view, limits, [&](const record::RecordShape& shape) {
      return visit(record::offset_of(header, shape), record::timestamp_of(header, shape));
    });
  }
  if (walked) return found;
  return walked.error().code == Errc::locked ? Error{Errc::limit, walked.error().what} : walked.error();
}

namespace {

void trace_answer(LookupTrace& trace, std::optional<Offset> segment, const std::optional<FoundRecord>& found) {
  LookupStep& step = trace.add(LookupStepKind::answer, segment);
  if (!found) return;
  step.offset = found->offset;
  step.timestamp = found->timestamp;
  step.hit = true;
}

}  // namespace

TimeLookup::TimeLookup(const LogSegments& segments, const LogConfig& config, std::optional<ByteCount> max_batch_bytes)
    : log_end_(segments.end()), list_(segments.published()), log_start_(segments.log_start()) {
  limits_.largest_record = config.max_decompressed_message_bytes;
  if (max_batch_bytes) {
    limits_.largest_batch = *max_batch_bytes;
    // Many threads make such lookups, and each keeps a buffer of this size.
    limits_.max_whole_batch = {512 * KiB};
    limits_.when_memory_is_short = record::WhenMemoryIsShort::fail;
  }
}

Result<std::optional<FoundRecord>> TimeLookup::scan_segment(const Segment& segment, const ByteSource& log,
                                                            FilePosition start, TimestampMs target,
                                                            LookupTrace* trace) const {
  const Offset base = segment.base_offset();
  ResumingScan scan(log, start, log_end_.position_in(segment), base);
  while (const std::optional<BatchInfo> batch = TRY(scan.next())) {
    const bool is_candidate = batch->max_timestamp >= target;
    if (trace != nullptr) trace->scanned(base, batch, is_candidate);
    if (!is_candidate) continue;
    std::int64_t compared = 0;
    const auto is_late_enough = [&](TimestampMs timestamp) {
      ++compared;
      return timestamp >= target;
    };
    const std::optional<FoundRecord> found = TRY(first_record(log, *batch, log_start_, limits_, is_late_enough));
    if (trace != nullptr) {
      LookupStep& step = trace->add(LookupStepKind::records, base, segment_file_name(base, kLogSuffix));
      step.from = batch->position;
      step.to = batch->end();
      step.records = compared;
      step.hit = found.has_value();
      if (found) step.offset = found->offset;
    }
    if (found) return found;
  }
  return std::optional<FoundRecord>();
}

Result<std::optional<FoundRecord>> TimeLookup::first_at_or_after(TimestampMs target, LookupTrace* trace) {
  if (trace != nullptr) {
    LookupStep& step = trace->add(LookupStepKind::bounds);
    step.timestamp = target;
    step.log_start = log_start_;
    step.log_end = log_end_.offset;
    step.hit = true;
  }
  std::int64_t skipped = 0;
  for (const auto& segment : *list_) {
    const TimestampMs largest = TRY(segment->largest_timestamp());
    met_suspect_index_ |= segment->index_is_suspect();
    if (largest < target || segment->is_missing()) {
      ++skipped;
      continue;
    }
    if (trace != nullptr) {
      LookupStep& step = trace->add(LookupStepKind::segment, segment->base_offset());
      step.timestamp = largest;
      step.batches = skipped;
      step.hit = true;
    }
    // Like Kafka, search only this segment, even if its matching records all lie below the log start.
    const FilePosition start = TRY(segment->search_start(target, log_start_, trace));
    met_suspect_index_ |= segment->index_is_suspect();
    const std::shared_ptr<io::File> log = TRY(segment->file());
    if (trace == nullptr) return scan_segment(*segment, *log, start, target, nullptr);
    const CountedSource counted(*log);
    Result<std::optional<FoundRecord>> found = scan_segment(*segment, counted, start, target, trace);
    trace->note_reads(counted);
    if (found) trace_answer(*trace, segment->base_offset(), *found);
    return found;
  }
  if (trace != nullptr) {
    LookupStep& step = trace->add(LookupStepKind::segment);
    step.timestamp = target;
    step.batches = skipped;
    trace_answer(*trace, {}, {});
  }
  return std::optional<FoundRecord>();
}

Result<std::optional<FoundRecord>> TimeLookup::with_max_timestamp() const {
  const Segment* newest = nullptr;
  MaxTimestamp max{kNoTimestamp, Offset{0}};
  for (const auto& segment : *list_) {
    const MaxTimestamp candidate = TRY(segment->max_timestamp());
    if (newest != nullptr && candidate.timestamp <= max.timestamp) continue;
    newest = segment.get();
    max = candidate;
  }
  if (newest == nullptr) return std::optional<FoundRecord>();
  const FilePosition end = log_end_.position_in(*newest);
  const std::optional<BatchInfo> start = TRY(newest->find_readable_batch(max.offset, end));
  if (!start) return std::optional<FoundRecord>();
  const std::shared_ptr<io::File> log = TRY(newest->file());
  BatchScan scan(*log, start->position, end);
  while (const std::optional<BatchInfo> batch = TRY(scan.next())) {
    if (batch->max_timestamp != max.timestamp) continue;
    if (batch->magic == 0) return std::optional<FoundRecord>();  // Magic 0 has no timestamps.
    return first_record(*log, *batch, Offset{INT64_MIN}, limits_,
                        [&](TimestampMs timestamp) { return timestamp == max.timestamp; });
  }
  return std::optional<FoundRecord>();
}

}  // namespace cordwood::storage
