#include "storage/manager/maintenance/log_maintenance.h"

#include "storage/manager/manager_testing.h"

namespace cordwood::storage::log_maintenance_test {

using namespace manager_testing;

struct Maintaining : ManagerParts {
  Maintaining() {
    checkpoints.enable();
    tasks.start(executor);
  }

  DiskSpaceMonitor space{env, ByteCount{0}, *directories, registry};
  LogWatcher watcher{world.logger, *directories, registry, space, tasks};
  ProducerSettings producers{ProducerStateConfig()};
  LogMaintenance maintenance{env, {}, {*directories, registry, checkpoints, space, watcher, producers, tasks}};
};

TEST(LogMaintenance, FollowsKafkasDefaultTimetable) {
  Maintaining test;
  test.add_log("t", 0, 1);
  int retention_checks = 0;
  test.maintenance.start(nullptr, [&] { ++retention_checks; });
  test.advance(DurationMs{5'000});
  EXPECT_EQ(test.read_checkpoint(0, kReplicationCheckpoint).size(), 1u);
  EXPECT_TRUE(test.read_checkpoint(0, kRecoveryPointCheckpoint).empty());
  EXPECT_EQ(retention_checks, 0);
  test.advance(DurationMs{25'000});
  EXPECT_EQ(test.read_checkpoint(0, kRecoveryPointCheckpoint).size(), 1u);
  EXPECT_EQ(retention_checks, 1);
  test.advance(DurationMs{300'000});
  EXPECT_EQ(retention_checks, 2);
}

TEST(LogMaintenance, RetentionCanSkipCompactedLogs) {
  Maintaining test;
  const auto plain = test.add_log("plain", 0, 4);
  const auto compacted = test.add_log("compacted", 0, 4);
  LogConfig config = compacted->config();
  config.cleanup_compact = true;
  compacted->update_config(config);
  test.world.clock.advance(DurationMs{8LL * 24 * 3'600'000});
  test.maintenance.check_retention(CompactedLogs::skip);
  EXPECT_EQ(plain->log_start_offset(), Offset{4});
  EXPECT_EQ(compacted->log_start_offset(), Offset{0});
  test.maintenance.check_retention(CompactedLogs::include);
  EXPECT_EQ(compacted->log_start_offset(), Offset{4});
}

TEST(LogMaintenance, AChangedProducerExpirationReachesOpenLogs) {
  Maintaining test;
  const auto log = test.add_log("t");
  testing_support::append(*log, {.producer_id = 1});
  test.maintenance.start(nullptr, [] {});
  test.advance(DurationMs{600'000});
  EXPECT_EQ(log->active_producers().size(), 1u);
  test.producers.set_expiration(DurationMs{1'000});
  test.advance(DurationMs{600'000});
  EXPECT_TRUE(log->active_producers().empty());
}

}  // namespace cordwood::storage::log_maintenance_test
