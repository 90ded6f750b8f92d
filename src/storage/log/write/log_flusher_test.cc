#include "storage/log/write/log_flusher.h"

#include <cerrno>

#include "storage/log/log_parts_testing.h"

namespace cordwood::storage::log_flusher_test {
namespace {

class LogFlusherTest : public testing_support::LogPartsTest {
 protected:
  Result<void> flush() { return log->flusher.flush_and_report(end(), FlushScope::everything); }
};

TEST_F(LogFlusherTest, SyncsEpochsSnapshotsSegmentsAndNamesInThisOrder) {
  add_segments(1);
  disk.clear_trace();
  flush().value();
  const std::ptrdiff_t epochs = traced("sync /data/t-0/leader-epoch-checkpoint");
  EXPECT_GE(epochs, 0);
  EXPECT_GT(traced("sync " + path(1, ".snapshot")), epochs);
  EXPECT_GT(traced("sync " + path(0, ".log")), traced("sync " + path(1, ".snapshot")));
  EXPECT_EQ(disk.trace().back(), "sync_directory /data");
  EXPECT_EQ(log->durability.recovery_point(), Offset{1});
}

TEST_F(LogFlusherTest, AFailedFsyncFailsTheLogAndIsReportedOnce) {
  int failures = 0;
  log->context.listeners().on_failure([&](const Error&) { ++failures; });
  add();
  disk.arm({.counted = io::FileCall::sync, .fail_at = 2});
  EXPECT_EQ(flush().error().code, Errc::io);
  EXPECT_EQ(flush().error().code, Errc::closed);
  EXPECT_EQ(log->flusher.close_cleanly().error().code, Errc::closed);
  EXPECT_EQ(failures, 1);
  EXPECT_EQ(log->durability.recovery_point(), Offset{0});
}

TEST_F(LogFlusherTest, AFlushWithoutDescriptorsIsRepeatedInFull) {
  add_segments(1);
  disk.arm({.counted = io::FileCall::open, .fail_at = 1, .sys_errno = EMFILE});
  EXPECT_FALSE(flush());
  EXPECT_EQ(state(), LogState::open);
  flush().value();
  EXPECT_GE(traced("sync " + path(1, ".snapshot")), 0);
  EXPECT_EQ(disk.trace().back(), "sync_directory /data");
}

TEST_F(LogFlusherTest, TheCheckpointCoversTheActiveSegmentOnlyAfterACleanClose) {
  add({.records = 2});
  flush().value();
  EXPECT_EQ(log->flusher.recovery_point_to_checkpoint(), Offset{1});
  close();
  EXPECT_EQ(state(), LogState::closed_cleanly);
  EXPECT_EQ(log->flusher.recovery_point_to_checkpoint(), Offset{2});
}

}  // namespace
}  // namespace cordwood::storage::log_flusher_test
