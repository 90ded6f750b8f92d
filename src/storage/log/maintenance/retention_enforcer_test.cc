#include "storage/log/maintenance/retention_enforcer.h"

#include "storage/log/log_parts_testing.h"

namespace cordwood::storage::retention_enforcer_test {
namespace {

using RetentionEnforcerTest = testing_support::LogPartsTest;

TEST_F(RetentionEnforcerTest, ReportsTheOldFirstSegmentUntilItsDeletionIsDurable) {
  add_segments(2);
  log->truncator.advance_log_start(Offset{1}).value();
  EXPECT_TRUE(log->retention.retention_due(world.clock.now()).value());
  std::optional<Offset> during_sync;
  disk.before_each_call([&](io::FileCall call, const std::string&) {
    if (call == io::FileCall::sync_directory) during_sync = log->retention.first_segment_base();
  });
  EXPECT_EQ(log->retention.apply_retention(world.clock.now()).value().size(), 1u);
  disk.before_each_call({});
  EXPECT_EQ(during_sync, Offset{0});
  EXPECT_EQ(log->retention.first_segment_base(), Offset{1});
  EXPECT_FALSE(log->retention.retention_due(world.clock.now()).value());
}

}  // namespace
}  // namespace cordwood::storage::retention_enforcer_test
