#include "storage/manager/log_registry.h"

#include <latch>
#include <thread>

#include "storage/manager/manager_testing.h"

namespace cordwood::storage::log_registry_test {

using namespace manager_testing;

TEST(LogRegistry, CountsFollowAddsMovesAndRemovals) {
  ManagerParts parts;
  LogRegistry& registry = parts.registry;
  const auto a = parts.add_log("a");
  parts.add_log("b");
  EXPECT_EQ(registry.find(partition_of("a")), a);
  registry.set_directory(partition_of("a"), 1);
  registry.set_directory(partition_of("unknown"), 1);
  EXPECT_EQ(registry.directory_of(partition_of("a")), 1u);
  EXPECT_EQ(registry.count_in(0), 1u);
  EXPECT_EQ(registry.count_in(1), 1u);
  EXPECT_EQ(registry.take(partition_of("a"))->log, a);
  EXPECT_FALSE(registry.take(partition_of("a")));
  EXPECT_EQ(registry.count_in(1), 0u);
  EXPECT_TRUE(a->flush()) << "take() leaves the log open";
}

TEST(LogRegistry, AnEvictedDirectoryLosesItsLogsAndAcceptsNoMore) {
  ManagerParts parts;
  const auto a = parts.add_log("a", 0);
  const auto b = parts.add_log("b", 1);
  parts.registry.evict(0);
  EXPECT_FALSE(parts.registry.find(partition_of("a")));
  EXPECT_EQ(testing_support::append(*a, {}).fault, AppendFault::storage_error);
  EXPECT_EQ(testing_support::append(*b, {}).fault, AppendFault::none);
  EXPECT_FALSE(parts.registry.add(parts.open_log("late", 0)));
  EXPECT_EQ(parts.registry.entries().size(), 1u);
}

TEST(LogRegistry, LookupsContinueWhileAnEvictionWaitsForAStalledAppend) {
  ManagerParts parts;
  const auto stalled = parts.add_log("stalled", 0, 1);
  const auto healthy = parts.add_log("healthy", 1);
  std::latch is_writing(1);
  std::latch may_finish(1);
  parts.fs.before_each_call([&](io::FileCall call, const std::string& /*subject*/) {
    if (call != io::FileCall::write || is_writing.try_wait()) return;
    is_writing.count_down();
    may_finish.wait();
  });
  std::thread appender([&] { testing_support::append(*stalled, {}); });
  is_writing.wait();
  std::thread evictor([&] { parts.registry.evict(0); });
  while (parts.registry.find(partition_of("stalled"))) std::this_thread::yield();
  EXPECT_EQ(parts.registry.find(partition_of("healthy")), healthy);
  may_finish.count_down();
  appender.join();
  evictor.join();
  parts.fs.before_each_call(nullptr);
}

}  // namespace cordwood::storage::log_registry_test
