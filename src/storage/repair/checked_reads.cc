#include "storage/repair/checked_reads.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <memory>

#include "storage/health/compaction_gaps.h"

namespace cordwood::storage {
namespace {

Offset visible_end_of(const ReadOptions& options, const ReadResult& result) {
  if (options.limit == ReadLimit::log_end) return result.log_end_offset;
  return options.limit == ReadLimit::high_watermark ? result.high_watermark : result.last_stable_offset;
}

// The read has found nothing from `from` on in the segments before `index`. Compaction explains that, unless an index
// says otherwise.
std::optional<BatchFault> check_skipped_segments(io::FileSystem& fs, const SegmentList& segments, std::size_t index,
                                                 Offset from) {
  for (std::size_t i = floor_segment(segments, from); i < index; ++i) {
    const std::optional<Offset> indexed = last_time_indexed_offset(fs, *segments[i]);
    if (indexed && *indexed >= std::max(from, segments[i]->base_offset()) &&
        *indexed < segments[i + 1]->base_offset()) {
      return BatchFault{*indexed, fmt::format("offset {} is in an index, but not in its segment", *indexed)};
    }
  }
  return std::nullopt;
}

// The first offset after segment number `index`.
Offset checked_end_of(const SegmentList& segments, std::size_t index, Offset log_end) {
  return index + 1 < segments.size() ? std::min(segments[index + 1]->base_offset(), log_end) : log_end;
}

// `range` lies in `segment`, which ends at `end_offset`, and should begin with the batch that holds `from`.
Result<std::optional<BatchFault>> verify_batch_range(const Segment& segment, const FileRange& range, Offset from,
                                                     Offset end_offset, SequenceRules rules) {
  BatchVerifier verifier(rules, from, end_offset);
  FilePosition position = range.position;
  const FilePosition end = range.position + range.size;
  Offset reached = from;
  const auto visit = [&](const BatchInfo& batch, BytesView /*bytes*/) { reached = next(batch.last_offset); };
  if (std::optional<BatchFault> fault = TRY(verifier.verify(*range.source, position, end, end, visit))) return fault;

  // Only what follows the last batch can show that its offset is wrong.
  if (reached >= end_offset) return std::optional<BatchFault>();
  const Result<std::optional<BatchInfo>> following = BatchScan(*range.source, end, segment.valid_end()).next();
  if (!following && following.error().code != Errc::corrupt) return following.error();
  return following && *following ? verifier.check_header(**following) : verifier.finish();
}

// `start` is 0, or the position of a batch whose offset the caller has confirmed.
Result<std::optional<BatchFault>> verify_searched_bytes(const Segment& segment, FilePosition start, FilePosition end,
                                                        Offset end_offset, SequenceRules rules) {
  const std::shared_ptr<io::File> file = TRY(segment.file());
  std::optional<BatchInfo> first;
  if (start > FilePosition{0}) first = TRY(BatchScan(*file, start, segment.valid_end()).next());
  return verify_batch_range(segment, {file, start, std::max(start, end) - start},
                            first ? first->base_offset : segment.base_offset(), end_offset, rules);
}

Result<TimestampMs> max_timestamp_in(const SegmentList& segments) {
  TimestampMs max = kNoTimestamp;
  for (const auto& segment : segments) max = std::max(max, TRY(segment->max_timestamp()).timestamp);
  return max;
}

}  // namespace

bool needs_verification(const ReadOptions& options, const ReadResult& result, Offset fresh_from) {
  return options.from < std::min(fresh_from, visible_end_of(options, result)) && !result.first_entry_incomplete;
}

Result<std::optional<BatchFault>> verify_read(io::FileSystem& fs, const ReadOptions& options, const LogRead& read,
                                              SequenceRules rules) {
  const FileRange& range = read.result.range;
  if (range.size == ByteCount{0})
    return BatchVerifier(rules, options.from, visible_end_of(options, read.result)).finish();

  const SegmentList& segments = *read.search.list;
  const Segment& segment = *segments[read.segment_index];
  if (std::optional<BatchFault> gap = BatchVerifier(rules, options.from, segment.base_offset()).finish()) return gap;
  if (auto lost = check_skipped_segments(fs, segments, read.segment_index, options.from)) return lost;
  return verify_batch_range(segment, range, std::max(options.from, segment.base_offset()),
                            checked_end_of(segments, read.segment_index, read.result.log_end_offset), rules);
}

Result<std::optional<BatchFault>> verify_time_search(const LogSegments& segments, const TimeSearch& search,
                                                     TimeSearchPart part, SequenceRules rules) {
  const LogEnd log_end = segments.end();
  const std::shared_ptr<const SegmentList> list = segments.published();
  const auto verify = [&](std::size_t index, FilePosition start, FilePosition end) {
    return verify_searched_bytes(*(*list)[index], start, end, checked_end_of(*list, index, log_end.offset), rules);
  };
  for (std::size_t i = 0; part == TimeSearchPart::all && i < list->size(); ++i) {
    if (!(*list)[i]->index_is_suspect()) continue;
    if (auto fault = TRY(verify(i, FilePosition{0}, log_end.position_in(*(*list)[i])))) return fault;
  }
  const TimestampMs target = search.target ? *search.target : TRY(max_timestamp_in(*list));
  for (std::size_t i = 0; i < list->size(); ++i) {
    const Segment& segment = *(*list)[i];
    if (segment.is_missing() || segment.empty() || TRY(segment.largest_timestamp()) < target) continue;
    const FilePosition end = log_end.position_in(segment);
    std::optional<BatchInfo> found;
    if (search.found) found = TRY(segment.find_readable_batch(search.found->offset, end));
    if (found && part == TimeSearchPart::result) return verify(i, found->position, found->end());
    const FilePosition start = TRY(segment.search_start(target, segments.log_start()));
    return found ? verify(i, std::min(start, found->position), found->end()) : verify(i, start, end);
  }
  return std::optional<BatchFault>();
}

}  // namespace cordwood::storage
