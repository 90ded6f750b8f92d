#include "storage/manager/loading/pending_logs.h"

#include <vector>

#include "storage/manager/manager_testing.h"

namespace cordwood::storage::pending_logs_test {

using namespace manager_testing;

TEST(PendingLogs, ADirectoryIsFullyLoadedOnlyAfterItsLogsWereCountedAndCommitted) {
  PendingLogs pending(2);
  EXPECT_FALSE(pending.is_fully_loaded(1));
  const PendingLogPtr log = make_pending_log("t");
  pending.assign({log});
  EXPECT_TRUE(pending.is_fully_loaded(1));

  ASSERT_TRUE(pending.begin_attempt(log));
  EXPECT_FALSE(pending.end_attempt(log, nullptr));
  EXPECT_EQ(pending.find(log->partition), log) << "a failed attempt leaves it pending";
  EXPECT_FALSE(pending.is_fully_loaded(0));

  int commits = 0;
  ASSERT_TRUE(pending.begin_attempt(log));
  EXPECT_FALSE(pending.end_attempt(log, [&] { ++commits; }));
  EXPECT_EQ(commits, 1);
  EXPECT_TRUE(pending.is_fully_loaded(0));
  EXPECT_FALSE(pending.begin_attempt(log));
  EXPECT_FALSE(pending.mark_removed(log->partition).log);
}

TEST(PendingLogs, ALogThatIsRemovedDuringAnAttemptIsNotCommitted) {
  PendingLogs pending(1);
  const PendingLogPtr log = make_pending_log("t");
  pending.assign({log, make_pending_log("idle")});
  ASSERT_TRUE(pending.begin_attempt(log));
  EXPECT_TRUE(pending.mark_removed(log->partition).is_being_loaded);
  EXPECT_FALSE(pending.mark_removed(partition_of("idle")).is_being_loaded);
  EXPECT_TRUE(pending.end_attempt(log, [] { ADD_FAILURE(); }));
  EXPECT_EQ(pending.size(), 2u);
  pending.erase(log);
  pending.erase(log);
  EXPECT_EQ(pending.count_in(0), 1u);
}

TEST(PendingLogs, APostponedLogIsDueOnceAndWaitsForDiskSpaceIfItNeedsIt) {
  PendingLogs pending(1);
  const PendingLogPtr a = make_pending_log("a");
  const PendingLogPtr b = make_pending_log("b");
  pending.assign({a, b});
  pending.postpone(a, MonotonicNs{10}, PendingLogs::Shortage::descriptors);
  pending.postpone(b, MonotonicNs{10}, PendingLogs::Shortage::disk_space);
  const auto disk_is_full = [](std::size_t /*directory*/) { return true; };
  EXPECT_TRUE(pending.take_due(MonotonicNs{9}, disk_is_full).empty());
  EXPECT_EQ(pending.take_due(MonotonicNs{10}, disk_is_full), std::vector{a});
  EXPECT_EQ(pending.take_due(MonotonicNs{10}, [](std::size_t /*directory*/) { return false; }), std::vector{b});
}

}  // namespace cordwood::storage::pending_logs_test
