#include "storage/segment/segment_search.h"

#include <memory>
#include <utility>

#include "storage/directory_files.h"
#include "storage/index/index_check.h"
#include "storage/index/lookup_trace.h"
#include "storage/segment/resuming_scan.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage::segment_parts {
namespace {

constexpr FilePosition kSegmentStart{0};
// BatchScan reads this much at once. For a shorter search the index would cost more than it saves.
constexpr FilePosition kOneWindow{8 * KiB};

// Makes the reads of a scan fail with would_wait() instead of waiting for the disk.
class CachedOnlySource final : public ByteSource {
 public:
  explicit CachedOnlySource(const ByteSource& source) : source_(source) {}
  int native_fd() const override { return -1; }
  Result<std::size_t> read_at(FilePosition position, MutableBytesView into) const override {
    return source_.read_at_if_cached(position, into);
  }

 private:
  const ByteSource& source_;
};

}  // namespace

template <class Found, class Search>
Result<Found> SegmentSearch::with_log(Search search) const {
  const std::shared_ptr<io::File> file = TRY(files_.log_file(mode_));
  const CachedOnlySource cached(*file);
  const ByteSource& log = mode_ == ReadMode::cached_only ? static_cast<const ByteSource&>(cached) : *file;
  if (trace_ == nullptr) return search(log);
  const CountedSource counted(log);
  Result<Found> found = search(counted);
  trace_->note_reads(counted);
  return found;
}

void SegmentSearch::trace_start(FilePosition position, ScanStart why) const {
  if (trace_ == nullptr) return;
  const Offset base = files_.base_offset();
  LookupStep& step = trace_->add(LookupStepKind::start, base, segment_file_name(base, kLogSuffix));
  step.from = position;
  step.why = why;
}

Result<std::optional<BatchInfo>> SegmentSearch::read_indexed_batch(BatchScan& scan, const IndexEntry& entry) const {
  Result<std::optional<BatchInfo>> batch = scan.next();
  if (batch ? *batch && fits(entry, **batch, files_.base_offset()) : is_would_wait(batch.error())) return batch;
  indexes_.suspect();
  return std::optional<BatchInfo>();
}

Result<std::optional<BatchInfo>> SegmentSearch::seek(BatchScan& scan, Offset target, FilePosition end) const {
  const IndexEntry entry = TRY(indexes_.floor(target, mode_, trace_));
  if (entry.position == kSegmentStart) {
    trace_start(kSegmentStart, indexes_.has_offset_index() ? ScanStart::no_entry : ScanStart::no_index);
    return std::optional<BatchInfo>();
  }
  if (entry.position < end) {
    scan.go_to(entry.position);
    if (const std::optional<BatchInfo> batch = TRY(read_indexed_batch(scan, entry))) {
      trace_start(entry.position, ScanStart::indexed);
      return batch;
    }
    scan.restart_at(kSegmentStart);
  } else if (entry.position >= files_.end()) {
    indexes_.suspect();
  }
  trace_start(kSegmentStart, ScanStart::entry_is_wrong);
  return std::optional<BatchInfo>();
}

Result<FilePosition> SegmentSearch::start_for(const ByteSource& log, Offset target, FilePosition end) const {
  BatchScan scan(log, kSegmentStart, end);
  const std::optional<BatchInfo> indexed = TRY(seek(scan, target, end));
  return indexed ? indexed->position : kSegmentStart;
}

Result<std::optional<BatchInfo>> SegmentSearch::find_batch(Offset target, FilePosition end) const {
  return with_log<std::optional<BatchInfo>>([&](const ByteSource& log) -> Result<std::optional<BatchInfo>> {
    BatchScan scan(log, kSegmentStart, end);
    std::optional<BatchInfo> batch;
    if (end > kOneWindow) {
      batch = TRY(seek(scan, target, end));
    } else {
      trace_start(kSegmentStart, ScanStart::one_window);
    }
    const FilePosition start = batch ? batch->position : kSegmentStart;
    if (!batch) batch = TRY(scan.next());
    while (true) {
      const bool is_found = batch && batch->last_offset >= target;
      if (trace_ != nullptr) trace_->scanned(files_.base_offset(), batch, is_found);
      if (is_found) indexes_.note_scan(batch->position - start);
      if (is_found || !batch) return batch;
      batch = TRY(scan.next());
    }
  });
}

Result<std::optional<BatchInfo>> SegmentSearch::find_readable_batch(Offset target, FilePosition end) const {
  return with_log<std::optional<BatchInfo>>([&](const ByteSource& log) -> Result<std::optional<BatchInfo>> {
    const FilePosition start = end > kOneWindow ? TRY(start_for(log, target, end)) : kSegmentStart;
    ResumingScan scan(log, start, end, files_.base_offset());
    while (true) {
      const std::optional<BatchInfo> batch = TRY(scan.next());
      if (!batch || batch->last_offset >= target) return batch;
    }
  });
}

Result<FilePosition> SegmentSearch::last_boundary(FilePosition from, FilePosition limit) const {
  return with_log<FilePosition>([&](const ByteSource& log) -> Result<FilePosition> {
    BatchScan scan(log, from, files_.end());
    const std::optional<IndexEntry> entry = TRY(indexes_.neighbors_of(limit, mode_)).at_or_before;
    if (entry && entry->position > from) {
      scan.go_to(entry->position);
      const std::optional<BatchInfo> indexed = TRY(read_indexed_batch(scan, *entry));
      if (indexed && indexed->end() > limit) return entry->position;
      if (!indexed) scan.restart_at(from);
    }
    scan.set_end(limit);
    while (TRY(scan.next())) {
    }
    return scan.position();
  });
}

Result<std::optional<Offset>> SegmentSearch::indexed_offset_at_or_after(FilePosition position) const {
  const std::optional<Offset> none;
  const std::optional<IndexEntry> entry = TRY(indexes_.neighbors_of({position.value - 1}, mode_)).after;
  if (!entry || entry->offset < files_.base_offset() || entry->position < position) return none;
  if (indexes_.is_unpublished(*entry)) return none;
  // The entry must be checked, because a result that is too low would hide aborted transactions.
  const Result<bool> matches = with_log<bool>([&](const ByteSource& log) -> Result<bool> {
    BatchScan scan(log, entry->position, files_.end());
    return TRY(read_indexed_batch(scan, *entry)).has_value();
  });
  if (!matches && is_would_wait(matches.error())) return matches.error();
  return matches && *matches ? std::optional(entry->offset) : none;
}

Result<FileRange> SegmentSearch::range_from(const BatchInfo& first, FilePosition end) const {
  FileRange range{TRY(files_.log_file(mode_)), first.position, end - first.position};
  if (mode_ == ReadMode::may_wait) return range;
  // The caller has just read the header of `first`, so a range inside that page needs no system call.
  constexpr std::int64_t kMinPageBytes = 4 * KiB;
  const bool is_in_header_page = first.position.value / kMinPageBytes == (end.value - 1) / kMinPageBytes;
  if (!is_in_header_page && !range.source->is_cached(range.position, range.size)) return would_wait();
  return range;
}

Result<FileRange> SegmentSearch::cached_range(FilePosition from, FilePosition end) const {
  FileRange range{TRY(files_.log_file(ReadMode::cached_only)), from, end - from};
  if (!range.source->is_cached(range.position, range.size)) return would_wait();
  return range;
}

Result<FilePosition> SegmentSearch::search_start(TimestampMs target, Offset from) const {
  if (files_.size() == ByteCount{0}) return kSegmentStart;
  const TimeEntry entry = TRY(indexes_.time_floor(target, trace_));
  return with_log<FilePosition>([&](const ByteSource& log) -> Result<FilePosition> {
    const FilePosition end = files_.valid_end();
    if (entry.timestamp >= TimestampMs{0} && entry.offset >= from) {
      const FilePosition start = TRY(start_for(log, entry.offset, end));
      const Result<std::optional<BatchInfo>> batch = first_batch_reaching(log, entry.offset, start, end);
      if (!batch && batch.error().code != Errc::corrupt) return batch.error();
      if (batch && *batch && fits(entry, **batch)) return start;
      indexes_.suspect();
    }
    return start_for(log, from, end);
  });
}

Result<SegmentSearch::End> SegmentSearch::find_end() const {
  End end{files_.base_offset(), kSegmentStart, {}, {}};
  const FilePosition file_end = files_.end();
  if (file_end == kSegmentStart) return end;
  return with_log<End>([&](const ByteSource& log) -> Result<End> {
    const FilePosition from = file_end > kOneWindow ? TRY(start_for(log, Offset{INT64_MAX}, file_end)) : kSegmentStart;
    BatchScan scan(log, from, file_end);
    while (true) {
      const Result<std::optional<BatchInfo>> batch = scan.next();
      if (!batch) {
        if (batch.error().code != Errc::corrupt) return batch.error();
        end.fault = batch.error().what;
        break;
      }
      if (!*batch) break;
      end.next_offset = next((*batch)->last_offset);
      end.last = *batch;
    }
    end.valid_end = scan.position();
    return std::move(end);
  });
}

}  // namespace cordwood::storage::segment_parts
