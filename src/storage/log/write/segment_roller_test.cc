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

}  // namespace
}  // namespace cordwood::storage::segment_roller_test
