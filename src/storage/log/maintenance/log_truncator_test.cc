#include "storage/log/maintenance/log_truncator.h"

#include "storage/log/log_parts_testing.h"

namespace cordwood::storage::log_truncator_test {
namespace {

using LogTruncatorTest = testing_support::LogPartsTest;

TEST_F(LogTruncatorTest, RemovesTheNewestSegmentFirstAndLowersTheRecoveryPoint) {
  add_segments(3);
  log->flusher.flush(end(), FlushScope::everything).value();
  log->truncator.truncate_to(Offset{1}).value();
  EXPECT_EQ(bases(), (std::vector<std::int64_t>{0, 1}));
  EXPECT_GE(traced("rename " + path(3, ".log")), 0);
  EXPECT_GT(traced("rename " + path(2, ".log")), traced("rename " + path(3, ".log")));
  EXPECT_EQ(log->durability.recovery_point(), Offset{1});
  EXPECT_EQ(log->segments.high_watermark(), Offset{1});
}

TEST_F(LogTruncatorTest, AHalfTruncatedLogTakesNoAppend) {
  add_segments(2);
  disk.arm({.counted = io::FileCall::rename, .fail_at = 1});
  EXPECT_FALSE(log->truncator.truncate_fully_and_start_at(Offset{50}));
  EXPECT_EQ(add().error.value().code, Errc::closed);
}

}  // namespace
}  // namespace cordwood::storage::log_truncator_test
