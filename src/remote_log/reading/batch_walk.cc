#include "remote_log/reading/batch_walk.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "record/control_record.h"
#include "remote_log/reading/batch_epochs.h"
#include "storage/directory_files.h"
#include "storage/index/index_check.h"
#include "storage/index/index_search.h"
#include "storage/segment/forward_reader.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::remote_log {
namespace {

using storage::BatchInfo;
using storage::LookupStepKind;

constexpr std::int64_t kOffsetEntryBytes = storage::OffsetIndex::kEntrySize;
constexpr std::int64_t kTimeEntryBytes = storage::TimeIndex::kEntrySize;

Error corrupt_stored_batch(FilePosition position, std::string_view fault) {
  return {Errc::corrupt, fmt::format("its .log file is corrupt at position {}: {}", position, fault)};
}

storage::IndexEntry stored_offset_entry(BytesView entry, Offset base) {
  return {storage::offset_of_entry(base, load_be<std::int32_t>(entry, 0)), {load_be<std::int32_t>(entry, 4)}};
}

storage::TimeEntry stored_time_entry(BytesView entry, Offset base) {
  return {{load_be<std::int64_t>(entry, 0)}, storage::offset_of_entry(base, load_be<std::int32_t>(entry, 8))};
}

}  // namespace

Result<void> BatchWalk::seek(Offset target) {
  const Offset base = log_.segment().base_offset;
  if (target > base) TRY(go_to_index_entry(target));
  if (trace_ != nullptr) {
    auto& step = trace_->add(LookupStepKind::start, base, storage::segment_file_name(base, storage::kLogSuffix));
    step.from = position_;
    step.why = position_.value > 0 ? storage::ScanStart::indexed : storage::ScanStart::no_entry;
  }
  while (const std::optional<BatchInfo> batch = TRY(peek())) {
    if (batch->last_offset >= target) break;
    if (trace_ != nullptr) trace_->scanned(base, batch, false);
    TRY(skip(*batch));
    log_.release_before(position_);
  }
  return {};
}

// The entry lies strictly before the target. Its batch is therefore never needed, and nothing precedes it that could
// confirm its base offset.
Result<void> BatchWalk::go_to_index_entry(Offset target) {
  const Offset base = log_.segment().base_offset;
  const PartPtr index = TRY(log_.index(PartKind::offset_index));
  const BytesView entries = index->bytes;
  const std::int64_t count = storage::count_entries_before(entries, kOffsetEntryBytes, [&](BytesView bytes) {
    const storage::IndexEntry entry = stored_offset_entry(bytes, base);
    if (trace_ != nullptr) {
      trace_->probe(LookupStepKind::offset_probe, base, storage::kOffsetIndexSuffix,
                    (bytes.data() - entries.data()) / kOffsetEntryBytes, entry.offset, {}, entry.position,
                    {kOffsetEntryBytes}, entry.offset < target);
    }
    return entry.offset < target;
  });
  if (count == 0) return {};
  const auto entry = stored_offset_entry(storage::index_entry(entries, kOffsetEntryBytes, count - 1), base);
  if (entry.position.value == 0) return {};

  if (entry.position.value > 0 && entry.position < log_.end()) {
    const Result<std::optional<BatchInfo>> batch = header_at(entry.position, base);
    if (!batch && batch.error().code != Errc::corrupt) return batch.error();
    if (batch && storage::fits(entry, **batch, base)) {
      position_ = entry.position;
      next_offset_ = (*batch)->base_offset;
      return {};
    }
  }
  return Error{Errc::corrupt, fmt::format("its offset index has offset {} at position {}, but its .log file does not",
                                          entry.offset, entry.position)};
}

Result<std::optional<storage::TimeEntry>> BatchWalk::time_floor(TimestampMs target) const {
  const Offset base = log_.segment().base_offset;
  const PartPtr index = TRY(log_.index(PartKind::time_index));
  const BytesView entries = index->bytes;
  const std::int64_t count = storage::count_entries_before(entries, kTimeEntryBytes, [&](BytesView bytes) {
    const storage::TimeEntry entry = stored_time_entry(bytes, base);
    if (trace_ != nullptr) {
      trace_->probe(LookupStepKind::time_probe, base, storage::kTimeIndexSuffix,
                    (bytes.data() - entries.data()) / kTimeEntryBytes, entry.offset, entry.timestamp, {},
                    {kTimeEntryBytes}, entry.timestamp <= target);
    }
    return entry.timestamp <= target;
  });
  if (count == 0) return std::optional<storage::TimeEntry>();
  return std::optional(stored_time_entry(storage::index_entry(entries, kTimeEntryBytes, count - 1), base));
}

Result<std::optional<BatchInfo>> BatchWalk::peek() {
  return header_at(position_, next_offset_);
}

Result<std::optional<BatchInfo>> BatchWalk::header_at(FilePosition position, Offset min_offset) {
  if (position == log_.end()) return std::optional<BatchInfo>();
  const ByteCount size = std::min(log_.end() - position, ByteCount{record::kHeaderSize});
  const BytesView header = TRY(log_.view(position, size));
  const Result<BatchInfo> batch = storage::describe_batch(header, position);
  if (!batch) return corrupt_stored_batch(position, batch.error().what);
  if (batch->end() > log_.end()) {
    return corrupt_stored_batch(position, fmt::format("a batch of {} bytes reaches beyond the end", batch->size));
  }
  const Offset max_offset = log_.segment().last_offset;
  if (batch->base_offset < min_offset || batch->last_offset < batch->base_offset || batch->last_offset > max_offset) {
    return corrupt_stored_batch(position, fmt::format("the batch has offsets {} to {}, which are not within {} to {}",
                                                      batch->base_offset, batch->last_offset, min_offset, max_offset));
  }
  return std::optional(*batch);
}

Result<CheckedBatch> BatchWalk::take(const BatchInfo& batch) {
  // A corrupt length must not fill the memory.
  if (const auto size = static_cast<std::size_t>(batch.size.value); size > storage::kMaxUncheckedEntryBytes) {
    const StoredLog scanner = log_.scanner();
    storage::ForwardReader reader(scanner, log_.end());
    const std::optional<std::string> fault = TRY(storage::find_fault_in_large_entry(reader, batch.position, size));
    if (fault) return corrupt_stored_batch(batch.position, *fault);
  }
  const BytesView bytes = TRY(log_.view(batch.position, batch.size));
  const Result<record::EntryInfo> entry = record::check_entry(bytes);
  if (!entry) return corrupt_stored_batch(batch.position, entry.error().what);
  CheckedBatch checked{*entry};
  if (entry->header && entry->header->is_control()) {
    const auto marker = record::read_marker(record::BatchView(bytes));
    checked.is_abort_marker = marker && *marker && (*marker)->type == record::ControlType::abort;
  }
  if (batch.base_offset > next_offset_) TRY(header_at(batch.end(), next(batch.last_offset)));
  if (has_unexpected_epoch(log_.segment(), batch)) {
    const std::optional<BatchInfo> successor = TRY(header_at(batch.end(), next(batch.last_offset)));
    const auto stored = TRY(log_.stored());
    TRY(check_batch_epoch(log_.segment(), *stored, batch, successor, log_.stop()));
  }
  move_past(batch);
  return checked;
}

// If the next batch continues where this one ends, the header was right and the records need not be read.
Result<void> BatchWalk::skip(const BatchInfo& batch) {
  const Result<std::optional<BatchInfo>> after = header_at(batch.end(), next(batch.last_offset));
  if (after && *after && (*after)->base_offset == next(batch.last_offset)) {
    move_past(batch);
  } else if (!after && after.error().code != Errc::corrupt) {
    return after.error();
  } else {
    TRY(take(batch));
  }
  return {};
}

void BatchWalk::move_past(const BatchInfo& batch) {
  position_ = batch.end();
  next_offset_ = next(batch.last_offset);
}

}  // namespace cordwood::remote_log
