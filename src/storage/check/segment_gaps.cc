#include "storage/check/segment_gaps.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "storage/directory_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// Returns the base offsets of the index files that have no .log file.
std::set<Offset> bases_of_orphaned_indexes(const PartitionCheck& check) {
  std::set<Offset> bases;
  for (const CheckFinding& finding : check.findings) {
    if (finding.finding != RecoveryFinding::missing || finding.at_next_start != RecoveryAction::removed) continue;
    if (const std::optional<Offset> base = parse_segment_file_name(finding.file).offset) bases.insert(*base);
  }
  return bases;
}

// Returns true if the check has already found damage that may have taken the marker.
bool is_lost_to_known_damage(const PartitionCheck& check, const std::set<Offset>& orphans, const LostMarker& marker) {
  const auto orphan = orphans.lower_bound(marker.first_possible);
  if (orphan != orphans.end() && *orphan < marker.end_possible) return true;
  auto segment = std::ranges::upper_bound(check.checked, marker.first_possible, {}, &CheckedSegment::base);
  if (segment != check.checked.begin()) --segment;
  for (; segment != check.checked.end() && segment->base < marker.end_possible; ++segment) {
    if (!segment->is_whole || segment->indexed_after_end) return true;
  }
  return false;
}

// A compacted log may have several gaps in the marker's range. The widest is the most likely place of a segment.
const SegmentGap* widest_gap_for(const LostMarker& marker, std::span<const SegmentGap> gaps) {
  const SegmentGap* widest = nullptr;
  auto gap = std::ranges::upper_bound(gaps, marker.first_possible, {}, &SegmentGap::end);
  for (; gap != gaps.end() && gap->first < marker.end_possible; ++gap) {
    if (widest == nullptr || gap->end - gap->first > widest->end - widest->first) widest = &*gap;
  }
  return widest;
}

// A file that was renamed to a higher base offset leaves a gap too, but its batches lie below that offset.
bool ends_at_sound_segment(const PartitionCheck& check, const SegmentGap& gap) {
  const auto segment = std::ranges::lower_bound(check.checked, gap.end, {}, &CheckedSegment::base);
  return segment != check.checked.end() && segment->base == gap.end && segment->is_whole;
}

CheckFinding lost_segment_finding(const PartitionCheck& check, const SegmentGap& gap, std::string why) {
  return {.file = segment_file_name(gap.first, kLogSuffix),
          .finding = RecoveryFinding::missing,
          .first_offset = std::max(gap.first, check.served_from),
          .end_offset = gap.end,
          .why = std::move(why)};
}

}  // namespace

std::vector<SegmentGap> find_unexplained_gaps(const PartitionCheck& check, Offset log_end) {
  const std::set<Offset> orphans = bases_of_orphaned_indexes(check);
  std::vector<SegmentGap> gaps;
  for (auto segment = check.checked.begin(); segment != check.checked.end(); ++segment) {
    if (!segment->is_whole || segment->indexed_after_end) continue;
    Offset end = std::next(segment) == check.checked.end() ? log_end : std::next(segment)->base;
    if (const auto orphan = orphans.lower_bound(segment->end_offset); orphan != orphans.end()) {
      end = std::min(end, *orphan);
    }
    if (std::max(segment->end_offset, check.served_from) < end) gaps.push_back({segment->end_offset, end});
  }
  return gaps;
}

bool has_gaps_within_segments(const PartitionCheck& check) {
  return std::ranges::any_of(check.checked, [](const CheckedSegment& segment) {
    return segment.is_whole && segment.records < (segment.end_offset - segment.base).value;
  });
}

void report_lost_segments(PartitionCheck& check, std::span<const LostMarker> markers,
                          std::optional<Offset> gapless_from) {
  const std::vector<SegmentGap> gaps = find_unexplained_gaps(check, check.log_end);
  if (gaps.empty()) return;
  const std::set<Offset> orphans = bases_of_orphaned_indexes(check);
  std::map<Offset, std::int64_t> producers;  // by the first offset of a gap: a producer whose marker was there
  for (const LostMarker& marker : markers) {
    if (!marker.has_readable_records || is_lost_to_known_damage(check, orphans, marker)) continue;
    if (const SegmentGap* gap = widest_gap_for(marker, gaps)) producers.emplace(gap->first, marker.producer_id);
  }
  if (!producers.empty()) check.first_lost_marker = producers.begin()->first;
  // A topic that was imported, or whose cleanup.policy was changed, may have been compacted before.
  if (has_gaps_within_segments(check)) gapless_from.reset();

  for (const SegmentGap& gap : gaps) {
    if (const auto producer = producers.find(gap.first); producer != producers.end()) {
      check.findings.push_back(lost_segment_finding(
          check, gap,
          fmt::format("a transaction of producer {} ended at one of these offsets, so consumers with read_committed "
                      "may get aborted records; restore the segment from a backup, or run `cordwood repair`",
                      producer->second)));
    } else if (gapless_from && gap.first >= *gapless_from && ends_at_sound_segment(check, gap)) {
      check.findings.push_back(
          lost_segment_finding(check, gap,
                               "no segment holds these offsets and the topic is not compacted; restore the segment "
                               "from a backup, or run `cordwood repair` to accept the loss"));
    }
  }
}

}  // namespace cordwood::storage
