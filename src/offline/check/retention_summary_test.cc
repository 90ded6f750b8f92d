#include "offline/check/retention_summary.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cordwood::offline::retention_summary_test {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;

constexpr std::int64_t kHourMs = 3'600'000;
constexpr TimestampMs kNow{1'700'000'000'000};
constexpr storage::RetentionLimits kOneDay{.retention_ms = {24 * kHourMs}, .retention_bytes = {-1}};

// Summarizes a log whose segments have 10 records and 1 KiB each. The last segment is the active one.
std::vector<std::string> summary(const storage::RetentionLimits& limits, const std::vector<std::int64_t>& ages_hours,
                                 Offset high_watermark = Offset{1000}) {
  const std::int64_t count = std::ssize(ages_hours);
  storage::RetentionWalk walk(limits, Offset{0}, high_watermark, ByteCount{count * KiB}, kNow);
  std::vector<storage::RetentionVerdict> verdicts;
  for (const std::int64_t age_hours : ages_hours) {
    const std::int64_t index = std::ssize(verdicts);
    verdicts.push_back(walk.judge({.base_offset = {index * 10},
                                   .next_offset = {(index + 1) * 10},
                                   .size = {KiB},
                                   .active = index + 1 == count,
                                   .largest_timestamp = kNow - DurationMs{age_hours * kHourMs}}));
  }
  return summarize_retention(verdicts, kNow);
}

TEST(RetentionSummary, NamesTheSegmentThatStopsDeletion) {
  EXPECT_THAT(summary(kOneDay, {50, 40, 5, 30, 1}),
              ElementsAre(HasSubstr("Result: 2 segments (2.0 KiB) will be deleted"),
                          "Segment 20 is kept because its newest record is 5 hours old, and retention.ms is 1 day.",
                          HasSubstr("holds back 2 newer segments"), HasSubstr("lower retention.ms")));
}

TEST(RetentionSummary, HasNoObstacleIfEverythingIsDue) {
  EXPECT_THAT(summary(kOneDay, {50, 40}), ElementsAre(HasSubstr("2 segments (2.0 KiB) will be deleted")));
}

TEST(RetentionSummary, SuggestsRollingAnActiveSegment) {
  EXPECT_THAT(summary(kOneDay, {3}), ElementsAre("Result: no segment is due for deletion.", HasSubstr("3 hours old"),
                                                 HasSubstr("lower segment.ms or segment.bytes")));
}

TEST(RetentionSummary, GivesEachCause) {
  EXPECT_THAT(summary(kOneDay, {-72, 40}), Contains(HasSubstr("timestamp is 3 days in the future")));
  EXPECT_THAT(summary(kOneDay, {50, 40}, Offset{5}), Contains(HasSubstr("after the high watermark 5")));
  EXPECT_THAT(summary({.retention_ms = {-1}, .retention_bytes = {-1}}, {50, 40}),
              Contains(HasSubstr("no retention limit")));
  EXPECT_THAT(summary({.retention_ms = {1}, .retention_bytes = {-1}, .deletes = false}, {50, 40}),
              Contains(HasSubstr("cleanup.policy does not include delete")));
  EXPECT_THAT(summary({.retention_ms = {-1}, .retention_bytes = {3 * KiB}}, {50, 40, 30}),
              Contains("Segment 0 is kept because without it the partition would hold 2.0 KiB, which is less than "
                       "retention.bytes (3.0 KiB)."));
}

}  // namespace
}  // namespace cordwood::offline::retention_summary_test
