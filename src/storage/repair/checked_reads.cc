#include "storage/repair/checked_reads.h"

#include <algorithm>

namespace cordwood::storage {
namespace {

Offset visible_end_of(const ReadOptions& options, const ReadResult& result) {
  if (options.limit == ReadLimit::log_end) return result.log_end_offset;
  return options.limit == ReadLimit::high_watermark ? result.high_watermark : result.last_stable_offset;
}

}  // namespace

bool needs_verification(const ReadOptions& options, const ReadResult& result, Offset fresh_from) {
  return options.from < std::min(fresh_from, visible_end_of(options, result)) && !result.first_entry_incomplete;
}

Result<std::optional<BatchFault>> verify_read(const ReadOptions& options, const LogRead& read, SequenceRules rules) {
  const FileRange& range = read.result.range;
  if (range.size == ByteCount{0})
    return BatchVerifier(rules, options.from, visible_end_of(options, read.result)).finish();

  const SegmentList& segments = *read.search.list;
  const Segment& segment = *segments[read.segment_index];
  if (std::optional<BatchFault> gap = BatchVerifier(rules, options.from, segment.base_offset()).finish()) return gap;
  const bool is_last = read.segment_index + 1 == segments.size();
  const Offset segment_end = is_last ? Offset{INT64_MAX} : segments[read.segment_index + 1]->base_offset();
  BatchVerifier verifier(rules, std::max(options.from, segment.base_offset()),
                         std::min(segment_end, read.result.log_end_offset));
  FilePosition position = range.position;
  const FilePosition end = range.position + range.size;
  Offset reached = options.from;
  const auto visit = [&](const BatchInfo& batch) { reached = next(batch.last_offset); };
  if (std::optional<BatchFault> fault = TRY(verifier.verify(*range.source, position, end, end, visit))) return fault;

  // Only what follows the last batch can show that its offset is wrong.
  if (reached == std::min(segment_end, read.result.log_end_offset)) return std::optional<BatchFault>();
  const Result<std::optional<BatchInfo>> following = BatchScan(*range.source, end, segment.valid_end()).next();
  if (!following && following.error().code != Errc::corrupt) return following.error();
  return following && *following ? verifier.check_header(**following) : verifier.finish();
}

}  // namespace cordwood::storage
