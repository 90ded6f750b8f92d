#include "broker/replication/partition_waiters.h"

#include <gtest/gtest.h>

#include <vector>

namespace cordwood::broker::partition_waiters_test {
namespace {

TEST(PartitionWaiters, RunsThoseThatRemainOnceAndInOrder) {
  PartitionWaiters waiters;
  std::vector<int> woken;
  std::vector<PartitionWaiters::Id> ids;
  for (int i = 0; i < 10; ++i) {
    const PartitionChanges interest{.log_end = i < 8, .high_watermark = i >= 8};
    ids.push_back(waiters.add(interest, Offset{i}, BoundFunction([&woken, i] { woken.push_back(i); })));
  }
  for (const std::size_t i : {1U, 1U, 6U, 3U, 0U, 7U, 4U}) waiters.remove(ids.at(i));
  waiters.wake({.log_end = true}, Offset{100});
  EXPECT_EQ(woken, (std::vector{2, 5}));
  waiters.remove(ids.at(2));
  waiters.wake({.high_watermark = true}, Offset{8});
  EXPECT_EQ(woken, (std::vector{2, 5, 8}));
  waiters.wake_all();
  waiters.wake_all();
  EXPECT_EQ(woken, (std::vector{2, 5, 8, 9}));
}

TEST(PartitionWaiters, OnlyAChangeOfRoleWakesAWaiterWithoutInterests) {
  PartitionWaiters waiters;
  int woken = 0;
  waiters.add({}, Offset{0}, BoundFunction([&] { ++woken; }));
  waiters.wake({.log_end = true, .high_watermark = true}, Offset{100});
  EXPECT_EQ(woken, 0);
  waiters.wake_all();
  EXPECT_EQ(woken, 1);
}

TEST(PartitionWaiters, AWaiterMayAddAndWakeAnother) {
  PartitionWaiters waiters;
  int inner = 0;
  const auto outer = [&] {
    waiters.add(PartitionChanges::all(), Offset{0}, BoundFunction([&] { ++inner; }));
    waiters.wake_all();
  };
  for (int i = 0; i < 2; ++i) waiters.add(PartitionChanges::all(), Offset{0}, BoundFunction(outer));
  waiters.wake_all();
  EXPECT_EQ(inner, 2);
}

}  // namespace
}  // namespace cordwood::broker::partition_waiters_test
