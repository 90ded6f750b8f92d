#include "storage/check/segment_gaps.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <vector>

namespace cordwood::storage::segment_gaps_test {
namespace {

CheckedSegment full_segment(std::int64_t base, std::int64_t end) {
  CheckedSegment segment;
  segment.base = segment.first_offset = Offset{base};
  segment.end_offset = Offset{end};
  segment.batches = segment.records = end - base;
  segment.is_whole = true;
  return segment;
}

// Offsets 8 to 9 and 20 to 29 are in no segment.
PartitionCheck log_with_two_gaps() {
  PartitionCheck check;
  check.checked = {full_segment(0, 8), full_segment(10, 20), full_segment(30, 40)};
  check.log_end = Offset{40};
  return check;
}

LostMarker marker_in(std::int64_t first, std::int64_t end) {
  return {.producer_id = 1, .first_possible = Offset{first}, .end_possible = Offset{end}, .has_readable_records = true};
}

using Firsts = std::vector<std::int64_t>;

Firsts reported(PartitionCheck check, const std::vector<LostMarker>& markers, std::optional<Offset> gapless_from) {
  report_lost_segments(check, markers, gapless_from);
  Firsts firsts;
  for (const CheckFinding& finding : check.findings) firsts.push_back(finding.first_offset.value_or(Offset{-1}).value);
  return firsts;
}

TEST(SegmentGaps, AGapIsALossOnlyWhereNothingWasCompacted) {
  PartitionCheck check = log_with_two_gaps();
  EXPECT_EQ(reported(check, {}, std::nullopt), Firsts());
  EXPECT_EQ(reported(check, {}, Offset{0}), Firsts({8, 20}));
  EXPECT_EQ(reported(check, {}, Offset{10}), Firsts({20}));
  --check.checked[1].records;
  EXPECT_EQ(reported(check, {}, Offset{0}), Firsts());
}

TEST(SegmentGaps, OffsetsBelowTheLogStartAreNotLost) {
  PartitionCheck check = log_with_two_gaps();
  check.served_from = Offset{25};
  EXPECT_EQ(reported(check, {}, Offset{0}), Firsts({25}));
}

TEST(SegmentGaps, ALostMarkerIsBlamedOnTheWidestGap) {
  EXPECT_EQ(reported(log_with_two_gaps(), {marker_in(5, 35)}, std::nullopt), Firsts({20}));
  EXPECT_EQ(reported(log_with_two_gaps(), {marker_in(5, 15)}, std::nullopt), Firsts({8}));
  EXPECT_EQ(reported(log_with_two_gaps(), {marker_in(10, 20)}, std::nullopt), Firsts());
}

TEST(SegmentGaps, CompactionMayRemoveAMarkerWithoutRecords) {
  LostMarker marker = marker_in(15, 35);
  marker.has_readable_records = false;
  EXPECT_EQ(reported(log_with_two_gaps(), {marker}, std::nullopt), Firsts());
}

TEST(SegmentGaps, CorruptionAccountsForALostMarker) {
  PartitionCheck check = log_with_two_gaps();
  check.checked[2].is_whole = false;
  EXPECT_EQ(reported(check, {marker_in(15, 35)}, std::nullopt), Firsts());
}

}  // namespace
}  // namespace cordwood::storage::segment_gaps_test
