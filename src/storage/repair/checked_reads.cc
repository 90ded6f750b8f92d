#include "storage/repair/checked_reads.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>

#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

Offset visible_end_of(const ReadOptions& options, const ReadResult& result) {
  if (options.limit == ReadLimit::log_end) return result.log_end_offset;
  return options.limit == ReadLimit::high_watermark ? result.high_watermark : result.last_stable_offset;
}

// The offset in the last entry of a closed segment's time index, which is usually that of its last batch.
std::optional<Offset> last_time_indexed_offset(io::FileSystem& fs, const Segment& segment) {
  std::array<std::byte, TimeIndex::kEntrySize> entry{};
  const auto read = [&]() -> Result<bool> {
    const std::shared_ptr<io::File> file = TRY(fs.open(segment.path_of(kTimeIndexSuffix), io::OpenMode::read));
    const std::int64_t size = TRY(file->size()).value;
    if (size == 0 || size % std::ssize(entry) != 0) return false;
    return TRY(file->read_at(FilePosition{size - std::ssize(entry)}, entry)) == entry.size();
  };
  const Result<bool> has_entry = read();
  if (!has_entry || !*has_entry || load_be<std::int64_t>(entry, 0) <= 0) return std::nullopt;
  return segment.base_offset() + OffsetDelta{load_be<std::int32_t>(entry, sizeof(std::int64_t))};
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
  const bool is_last = read.segment_index + 1 == segments.size();
  const Offset segment_end = is_last ? Offset{INT64_MAX} : segments[read.segment_index + 1]->base_offset();
  BatchVerifier verifier(rules, std::max(options.from, segment.base_offset()),
                         std::min(segment_end, read.result.log_end_offset));
  FilePosition position = range.position;
  const FilePosition end = range.position + range.size;
  Offset reached = options.from;
  const auto visit = [&](const BatchInfo& batch, BytesView /*bytes*/) { reached = next(batch.last_offset); };
  if (std::optional<BatchFault> fault = TRY(verifier.verify(*range.source, position, end, end, visit))) return fault;

  // Only what follows the last batch can show that its offset is wrong.
  if (reached == std::min(segment_end, read.result.log_end_offset)) return std::optional<BatchFault>();
  const Result<std::optional<BatchInfo>> following = BatchScan(*range.source, end, segment.valid_end()).next();
  if (!following && following.error().code != Errc::corrupt) return following.error();
  return following && *following ? verifier.check_header(**following) : verifier.finish();
}

}  // namespace cordwood::storage
