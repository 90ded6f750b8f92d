#include "storage/log/maintenance/segment_deleter.h"

#include <cerrno>

#include "storage/log/log_parts_testing.h"

namespace cordwood::storage::segment_deleter_test {
namespace {

class SegmentDeleterTest : public testing_support::LogPartsTest {
 protected:
  SegmentDeleterTest() { add_segments(1); }
  Result<void> retire_first() {
    FilesLock lock(log->segments.locks());
    return log->deleter.retire({log->segments.published()->front()}, std::vector{Offset{1}});
  }
};

TEST_F(SegmentDeleterTest, RenamesAtOnceAndRemovesAfterTheDelay) {
  DurationMs delay{0};
  log->deleter.on_retired([&](DurationMs given) { delay = given; });
  retire_first().value();
  EXPECT_EQ(delay, options.config.file_delete_delay_ms);
  world.clock.advance(delay - DurationMs{1});
  log->deleter.remove_due().value();
  EXPECT_TRUE(exists(path(0, ".log.deleted")));
  EXPECT_TRUE(exists(path(1, ".snapshot.deleted")));
  world.clock.advance(DurationMs{1});
  log->deleter.remove_due().value();
  EXPECT_FALSE(exists(path(0, ".log.deleted")));
  EXPECT_FALSE(exists(path(1, ".snapshot.deleted")));
  EXPECT_TRUE(log->deleter.retired().empty());
}

TEST_F(SegmentDeleterTest, RemovesAtOnceIfTheDiskIsTooFullForARename) {
  disk.arm({.counted = io::FileCall::rename, .fail_at = 1, .sys_errno = ENOSPC});
  retire_first().value();
  EXPECT_FALSE(exists(path(0, ".log")));
}

}  // namespace
}  // namespace cordwood::storage::segment_deleter_test
