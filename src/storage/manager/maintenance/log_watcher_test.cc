#include "storage/manager/maintenance/log_watcher.h"

#include <cerrno>

#include "storage/manager/manager_testing.h"

namespace cordwood::storage::log_watcher_test {

using namespace manager_testing;

struct Watching : ManagerParts {
  Watching() {
    tasks.start(executor);
    watcher.watch({log, 1});
  }

  DiskSpaceMonitor space{env, ByteCount{0}, *directories, registry};
  LogWatcher watcher{world.logger, *directories, registry, space, tasks};
  std::shared_ptr<PartitionLog> log = add_log("t", 1, 1);
};

TEST(LogWatcher, FlushesARolledSegmentInTheBackground) {
  Watching test;
  test.log->roll().value();
  EXPECT_EQ(test.log->recovery_point(), Offset{0});
  test.advance(DurationMs{0});
  EXPECT_EQ(test.log->recovery_point(), Offset{1});
}

TEST(LogWatcher, AFailedFlushTakesTheDirectoryOfflineExceptDuringAShutdown) {
  for (const bool is_shutting_down : {false, true}) {
    Watching test;
    if (is_shutting_down) test.registry.begin_shutdown();
    test.fail(io::FileCall::sync, EIO);
    EXPECT_FALSE(test.log->flush());
    EXPECT_EQ(test.directories->is_offline(1), !is_shutting_down);
    EXPECT_FALSE(test.directories->is_offline(0));
  }
}

}  // namespace cordwood::storage::log_watcher_test
