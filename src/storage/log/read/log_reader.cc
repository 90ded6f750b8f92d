#include "storage/log/read/log_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <span>
#include <utility>

#include "storage/directory_files.h"
#include "storage/index/lookup_trace.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// The first offset that a read with this limit must not see.
Offset read_limit_offset(ReadLimit limit, const ReadResult& offsets) {
  if (limit == ReadLimit::log_end) return offsets.log_end_offset;
  return limit == ReadLimit::high_watermark ? offsets.high_watermark : offsets.last_stable_offset;
}

// Where a read that may see offsets below `limit` must stop in list[index].
Result<FilePosition> read_limit_position(const SegmentList& list, std::size_t index, const LogEnd& log_end,
                                         Offset limit, ReadMode mode) {
  const Segment& segment = *list[index];
  const FilePosition whole = log_end.position_in(segment);
  if (limit >= log_end.offset) return whole;
  if (index + 1 < list.size() && list[index + 1]->base_offset() <= limit) return whole;
  if (mode == ReadMode::cached_only) {
    if (const std::optional<FilePosition> position = segment.find_recent_append(limit))
      return std::min(*position, whole);
  }
  const std::optional<BatchInfo> first_hidden = TRY(segment.find_readable_batch(limit, whole, mode));
  return first_hidden ? first_hidden->position : whole;
}

// `range` must be in the page cache.
bool starts_with_batch_at(const FileRange& range, Offset base_offset) {
  std::array<std::byte, record::kHeaderSize> header{};
  const Result<std::size_t> size = range.source->read_at(range.position, header);
  if (!size) return false;
  const Result<BatchInfo> batch = describe_batch(BytesView(header).first(*size), range.position);
  return batch && batch->magic == 2 && batch->base_offset == base_offset && batch->last_offset >= base_offset &&
         batch->size <= range.size;
}

// Serves a read at the tail of the log without a search. Returns an empty range unless the read starts at one of the
// latest appends, everything up to `limit` fits, and the first header is intact. The search then reports a corrupt
// header, which clients cannot handle.
Result<FileRange> read_recent_appends(const SegmentList& list, std::size_t index, const LogEnd& log_end, Offset limit,
                                      const ReadOptions& options) {
  const std::optional<FilePosition> start = list[index]->find_recent_append(options.from);
  if (!start) return FileRange();
  const FilePosition end = TRY(read_limit_position(list, index, log_end, limit, ReadMode::cached_only));
  if (*start >= end || end - *start > options.max_bytes) return FileRange();
  FileRange range = TRY(list[index]->cached_range(*start, end));
  return starts_with_batch_at(range, options.from) ? std::move(range) : FileRange();
}

bool may_index_aborts(const std::shared_ptr<Segment>& segment) {
  // In this order, because a verification creates the index before it marks the segment as trusted.
  return !segment->txn_index_is_trusted() || segment->has_txn_index();
}

void trace_read_bounds(LookupTrace& trace, Offset from, const ReadResult& offsets, const Segment* holder) {
  LookupStep& step = trace.add(LookupStepKind::bounds);
  step.offset = from;
  step.log_start = offsets.log_start_offset;
  step.log_end = offsets.log_end_offset;
  step.hit = holder != nullptr;
  if (holder != nullptr) trace.add(LookupStepKind::segment, holder->base_offset()).hit = true;
}

void trace_first_batch(LookupTrace& trace, Offset segment_base, const BatchInfo& batch) {
  LookupStep& step = trace.add(LookupStepKind::answer, segment_base, segment_file_name(segment_base, kLogSuffix));
  step.offset = batch.base_offset;
  step.from = batch.position;
  step.to = batch.end();
  step.hit = true;
}

}  // namespace

Result<void> LogReader::read(const ReadOptions& options, ReadMode mode, LookupTrace* trace, LogRead& read) const {
  ReadResult& result = read.result;
  // LogSegments explains the order of these loads.
  result.high_watermark = segments_.high_watermark();
  result.last_stable_offset = segments_.last_stable(result.high_watermark);
  const LogEnd log_end = segments_.end();
  read.search.list = segments_.published();
  const SegmentList& list = *read.search.list;
  result.log_start_offset = segments_.log_start();
  result.log_end_offset = log_end.offset;
  // A truncation may have happened between the loads.
  result.high_watermark = std::min(result.high_watermark, log_end.offset);
  result.last_stable_offset = std::min(result.last_stable_offset, result.high_watermark);

  const Offset from = options.from;
  std::size_t index = floor_segment(list, from);
  const bool is_in_range = from <= log_end.offset && from >= result.log_start_offset && index != list.size();
  if (trace != nullptr) trace_read_bounds(*trace, from, result, is_in_range ? list[index].get() : nullptr);
  if (!is_in_range) {
    return Error{Errc::out_of_range, fmt::format("{}: offset {} is not in [{}, {}]", partition_.to_string(), from,
                                                 segments_.local_start(), log_end.offset)};
  }
  const Offset limit = read_limit_offset(options.limit, result);
  result.in_older_segment = list[index]->base_offset() < log_end.segment_base;
  if (from >= limit) return {};

  if (mode == ReadMode::cached_only && trace == nullptr) {
    result.range = TRY(read_recent_appends(list, index, log_end, limit, options));
    if (result.range.size.value > 0) return finish(options, index, mode, read);
  }

  // Batches may be missing at the end of a segment. A later segment then holds the first batch after `from`.
  std::optional<BatchInfo> first;
  for (; index < list.size(); ++index) {
    const Segment& segment = *list[index];
    first = TRY(segment.find_batch(from, log_end.position_in(segment), mode, trace));
    if (first) break;
    // A corrupt length that reaches beyond the file looks like its end. Kafka silently skips the rest of the segment.
    first = TRY(segment.find_readable_batch(from, log_end.position_in(segment), mode));
    if (!first) continue;
    read.skipped_to = first->base_offset;
    break;
  }
  if (!first) {
    if (trace != nullptr) trace->add(LookupStepKind::answer);
    return {};
  }
  const Segment& segment = *list[index];
  read.first_batch_is_unexpected =
      (first->magic == 2 && first->base_offset > from) || first->last_offset >= log_end.offset;
  if (trace != nullptr) trace_first_batch(*trace, segment.base_offset(), *first);
  result.in_older_segment = segment.base_offset() < log_end.segment_base;

  FilePosition range_end = TRY(read_limit_position(list, index, log_end, limit, mode));
  if (first->position >= range_end) return {};
  if (range_end - first->position > options.max_bytes) {
    if (first->size <= options.max_bytes) {
      range_end = TRY(segment.last_boundary(first->position, first->position + options.max_bytes, mode));
    } else if (options.at_least_one_batch) {
      range_end = first->end();
    } else {
      result.first_entry_incomplete = true;
      return {};
    }
  }
  result.range = TRY(segment.range_from(*first, range_end, mode));
  return finish(options, index, mode, read);
}

Result<void> LogReader::finish(const ReadOptions& options, std::size_t index, ReadMode mode, LogRead& read) const {
  const SegmentList& list = *read.search.list;
  const Segment& segment = *list[index];
  read.segment_index = index;
  if (options.limit == ReadLimit::last_stable &&
      std::ranges::any_of(std::span(list).subspan(index), may_index_aborts)) {
    // Kafka's rule: the end comes from the sparse index and may lie beyond the range. Extra transactions are allowed.
    const Offset segment_end = index + 1 < list.size() ? list[index + 1]->base_offset() : read.result.log_end_offset;
    const FilePosition range_end = read.result.range.position + read.result.range.size;
    read.search.end = TRY(segment.indexed_offset_at_or_after(range_end, mode)).value_or(segment_end);
    read.search.from = options.from;
    read.search.first = index;
    read.search.next = index;
    TRY(resume(read, mode));
  }
  read.index_is_suspect = segment.index_is_suspect();
  return {};
}

// Collects every aborted transaction that may overlap the range, from the markers after the start of the range.
Result<void> LogReader::resume(LogRead& read, ReadMode mode) const {
  LogRead::AbortedSearch& search = read.search;
  const SegmentList& list = *search.list;
  std::vector<AbortedTransaction>& aborted = read.result.aborted;
  read.unverified = nullptr;
  for (bool is_complete = false; !is_complete && search.next < list.size(); ++search.next) {
    Segment& segment = *list[search.next];
    if (!segment.txn_index_is_trusted()) {
      // If no transaction of the range is open at the end of the previous segment, no later marker concerns the range.
      if (search.next > search.first && list[search.next - 1]->first_open_at_end() >= search.end) break;
      read.unverified = &segment;
      return {};
    }
    const auto collect = [&](const AbortedEntry& entry) {
      if (entry.first_offset < search.end) aborted.push_back({entry.producer_id, entry.first_offset});
      is_complete = entry.last_stable_offset >= search.end;
      return !is_complete;
    };
    const std::size_t collected = aborted.size();
    Result<void> visited = segment.visit_aborted_from(search.from, mode, std::cref(collect));
    if (visited) continue;
    // The file has changed since it was verified.
    const bool is_corrupt = visited.error().code == Errc::corrupt || visited.error().code == Errc::unsupported;
    if (!is_corrupt || std::exchange(search.distrusted, &segment) == &segment) return visited;
    aborted.resize(collected);
    segment.distrust_txn_index();
    read.unverified = &segment;
    return {};
  }
  std::ranges::sort(aborted, {}, &AbortedTransaction::first_offset);
  return {};
}

}  // namespace cordwood::storage
