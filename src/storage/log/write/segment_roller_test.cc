#include "storage/log/write/segment_roller.h"

#include "storage/log/log_parts_testing.h"

namespace cordwood::storage::segment_roller_test {
namespace {

using SegmentRollerTest = testing_support::LogPartsTest;

TEST_F(SegmentRollerTest, LeavesTheSnapshotForTheNextFlush) {
  add();
  AppendLock lock(log->segments.locks());
  EXPECT_EQ(log->roller.roll(Offset{0}).error().code, Errc::invalid);
  log->roller.roll(Offset{1}).value();
  EXPECT_EQ(bases(), (std::vector<std::int64_t>{0, 1}));
  EXPECT_EQ(traced("sync"), -1);
  EXPECT_EQ(log->durability.take_unsynced(Offset{1}).snapshots, std::vector{Offset{1}});
}

TEST_F(SegmentRollerTest, RollsInsteadOfAppendingAfterATornTail) {
  add();
  close();
  const std::string torn = testing_support::content_of(*world.fs, path(0, ".log")) + "torn";
  testing_support::put(*world.fs, path(0, ".log"), torn);
  load();
  EXPECT_TRUE(add().rolled);
  EXPECT_FALSE(add().rolled);
  EXPECT_EQ(testing_support::content_of(*world.fs, path(0, ".log")), torn);
}

TEST_F(SegmentRollerTest, LogsTheCauseOfARollAtMostOnceAMinute) {
  close();
  options.config.segment_ms = DurationMs{1};
  load();
  for (std::int64_t i = 0; i < 4; ++i) add({.timestamp = TimestampMs{10 * i}});
  world.clock.advance(DurationMs{60'000});
  add({.timestamp = TimestampMs{100}});
  const std::string cause = ", because the previous one would span more time than segment.ms=1";
  EXPECT_EQ(world.logger.lines(),
            (std::vector{"INFO t-0: rolled a new segment at offset 1" + cause,
                         "INFO t-0: rolled a new segment at offset 4" + cause + " (2 more since the last such line)"}));
}

}  // namespace
}  // namespace cordwood::storage::segment_roller_test
