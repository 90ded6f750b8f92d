#include "storage/manager/log_directories.h"

#include <cerrno>
#include <string>
#include <vector>

#include "storage/manager/manager_testing.h"

namespace cordwood::storage::log_directories_test {

using namespace manager_testing;

TEST(LogDirectories, AFailureEvictsFirstAndNotifiesOnce) {
  ManagerParts parts;
  LogDirectories& directories = *parts.directories;
  std::vector<std::string> calls;
  directories.set_evictor(
      [&](std::size_t i) { calls.emplace_back(directories.is_offline(i) ? "evict" : "too early"); });
  directories.set_failure_listener([&](std::size_t i) { calls.push_back(directories.describe()[i].offline->what); });
  const std::vector<LogDirectory>& before = directories.describe();
  directories.mark_offline(1, Error{Errc::io, "first"});
  directories.mark_offline(1, Error{Errc::io, "second"});
  EXPECT_EQ(calls, (std::vector<std::string>{"evict", "first"}));
  EXPECT_FALSE(before[1].offline) << "an earlier snapshot does not change";
  EXPECT_TRUE(directories.check_any_online());
  directories.mark_offline(0, Error{Errc::io, "last"});
  EXPECT_EQ(directories.check_any_online().error().what, "last");
}

TEST(LogDirectories, ALackOfDescriptorsIsOnlyLoggedAndAtMostEveryTenSeconds) {
  ManagerParts parts;
  for (const int pause_ms : {0, 9'999, 1}) {
    parts.advance(DurationMs{pause_ms});
    parts.directories->mark_offline(0, system_error("open", EMFILE));
  }
  EXPECT_FALSE(parts.directories->is_offline(0));
  EXPECT_EQ(parts.world.logger.lines().size(), 2u);
}

TEST(LogDirectories, AMissingFileCountsOnlyIfTheDirectoryIsGone) {
  ManagerParts parts;
  parts.directories->report_log_error(0, Error{Errc::not_found, "a segment"});
  EXPECT_FALSE(parts.directories->is_offline(0));
  parts.fs.remove_directory_tree("/d0").value();
  parts.directories->report_log_error(0, Error{Errc::not_found, "a segment"});
  ASSERT_TRUE(parts.directories->is_offline(0));
  EXPECT_EQ(parts.directories->describe()[0].offline->what, "/d0 no longer exists");
}

TEST(LogDirectories, FindsADirectoryByItsPathOrThatOfAPartition) {
  const ManagerParts parts;
  EXPECT_EQ(parts.directories->index_of("/d1"), 1u);
  EXPECT_EQ(parts.directories->index_of("/d1/t-0"), 1u);
  EXPECT_FALSE(parts.directories->index_of("/d10/t-0"));
}

TEST(LogDirectories, ACleanShutdownDoesNotTouchAnOfflineDirectory) {
  ManagerParts parts;
  EXPECT_EQ(LogDirectories::open(parts.env, {"/d1"}).error().code, Errc::locked);
  parts.directories->mark_offline(1, Error{Errc::io, "broken"});
  parts.directories->unlock_and_delete_lock_files();
  EXPECT_FALSE(parts.exists("/d0/.lock"));
  EXPECT_TRUE(parts.exists("/d1/.lock"));
  EXPECT_TRUE(LogDirectories::open(parts.env, {"/d0", "/d1"}));
}

}  // namespace cordwood::storage::log_directories_test
