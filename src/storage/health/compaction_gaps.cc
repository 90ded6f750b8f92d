#include "storage/health/compaction_gaps.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <memory>

#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

struct InnerGaps {
  Offset last_gap_end{0};
  Offset next_offset;  // after the segment's last batch
};

// Returns nothing if the segment is corrupt or has lost its end. No checksum covers a batch's offset, so a gap counts
// only if neither of its neighbours can have moved.
Result<std::optional<InnerGaps>> scan_inner_gaps(io::FileSystem& fs, const Segment& segment, Offset end_offset,
                                                 Offset sparse_below) {
  const std::optional<Offset> indexed = last_time_indexed_offset(fs, segment);
  InnerGaps gaps{.next_offset = segment.base_offset()};
  Offset previous_base = segment.base_offset();
  Offset unconfirmed_gap_end{0};
  const auto visit = [&](const BatchInfo& batch, BytesView /*bytes*/) {
    gaps.last_gap_end = unconfirmed_gap_end;
    // Below `sparse_below`, the previous batch may have moved down into a known gap.
    if (batch.magic == 2 && batch.base_offset > gaps.next_offset && previous_base >= sparse_below) {
      unconfirmed_gap_end = batch.base_offset;
    }
    previous_base = batch.base_offset;
    gaps.next_offset = next(batch.last_offset);
  };
  const std::shared_ptr<io::File> file = TRY(segment.file());
  const FilePosition end = segment.valid_end();
  FilePosition position{0};
  BatchVerifier verifier(SequenceRules::lenient(), segment.base_offset(), end_offset);
  const std::optional<BatchFault> fault = TRY(verifier.verify(*file, position, end, end, visit));
  if (fault || (indexed >= gaps.next_offset && indexed < end_offset)) return std::optional<InnerGaps>();
  if (gaps.next_offset == end_offset || indexed == gaps.next_offset - OffsetDelta{1}) {
    gaps.last_gap_end = unconfirmed_gap_end;
  }
  return std::optional(gaps);
}

}  // namespace

Result<std::optional<Offset>> find_compacted_end(io::FileSystem& fs, const SegmentList& segments,
                                                 const BatchFault& fault, Offset sparse_below) {
  if (!fault.gap_end) return std::optional<Offset>();
  if (*fault.gap_end <= sparse_below) return std::optional(sparse_below);
  for (std::size_t i = floor_segment(segments, fault.suspect); i < segments.size(); ++i) {
    const Offset end_offset = i + 1 < segments.size() ? segments[i + 1]->base_offset() : Offset{INT64_MAX};
    const std::optional<InnerGaps> gaps = TRY(scan_inner_gaps(fs, *segments[i], end_offset, sparse_below));
    if (gaps && gaps->last_gap_end >= *fault.gap_end) return std::optional(gaps->last_gap_end);
    // A real loss must not cost a scan of the whole log, so the search ends where the offsets are consecutive.
    if (!gaps || gaps->next_offset == end_offset) break;
  }
  return std::optional<Offset>();
}

Result<bool> accept_compaction_gap(io::FileSystem& fs, LogIntegrity& integrity, const SegmentList& segments,
                                   const std::optional<BatchFault>& fault) {
  if (!fault) return false;
  const std::optional<Offset> end =
      TRY(find_compacted_end(fs, segments, *fault, integrity.rules(std::nullopt).sparse_below));
  // The evidence stays in the segments, so a reader need not write the health file.
  if (end) integrity.update([&](ReplicaHealth& health) { health.sparse_below = std::max(health.sparse_below, *end); });
  return end.has_value();
}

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

}  // namespace cordwood::storage
