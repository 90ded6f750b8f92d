#include "storage/log/state/log_lifecycle.h"

#include <gtest/gtest.h>

namespace cordwood::storage::log_lifecycle_test {
namespace {

class LogLifecycleTest : public testing::Test {
 protected:
  void advance_to(LogState next) {
    AppendLock lock(locks);
    lifecycle.advance_to(next);
  }

  const TopicPartition partition{"t", PartitionId{0}};
  MemoryLogger logger;
  LogLocks locks;
  LogLifecycle lifecycle{partition, logger};
};

TEST_F(LogLifecycleTest, OnlyAnOpenLogCanBeShortOfSpace) {
  lifecycle.set_short_of_space(true);
  EXPECT_EQ(lifecycle.state(), LogState::short_of_space);
  EXPECT_TRUE(lifecycle.check_open());
  lifecycle.set_short_of_space(false);
  EXPECT_EQ(lifecycle.state(), LogState::open);
  advance_to(LogState::closed);
  for (const bool is_short : {true, false}) {
    lifecycle.set_short_of_space(is_short);
    EXPECT_EQ(lifecycle.state(), LogState::closed);
  }
}

TEST_F(LogLifecycleTest, NeverReturnsToAnEarlierState) {
  advance_to(LogState::renamed);
  advance_to(LogState::closed_cleanly);
  EXPECT_EQ(lifecycle.state(), LogState::renamed);
  EXPECT_TRUE(lifecycle.check_not_failed());
  EXPECT_EQ(lifecycle.check_open().error().what, "t-0 is closed");
  lifecycle.fail({Errc::io, "fsync"});
  advance_to(LogState::renamed);
  EXPECT_EQ(lifecycle.state(), LogState::failed);
}

TEST_F(LogLifecycleTest, KeepsAndLogsOnlyTheFirstFailure) {
  lifecycle.fail({Errc::not_found, "first"});
  lifecycle.fail({Errc::not_found, "second"});
  EXPECT_EQ(lifecycle.check_not_failed().error().code, Errc::closed);
  EXPECT_EQ(lifecycle.check_open().error().what, "t-0 is offline after an earlier error: first");
  EXPECT_EQ(logger.lines().size(), 1u);
}

}  // namespace
}  // namespace cordwood::storage::log_lifecycle_test
