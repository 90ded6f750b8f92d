#include "storage/manager/maintenance/background_tasks.h"

#include <cstdint>

#include "storage/manager/manager_testing.h"

namespace cordwood::storage::background_tasks_test {

using namespace manager_testing;

TEST(BackgroundTasks, RunsTasksOnlyBetweenStartAndStop) {
  ManagerParts parts;
  int runs = 0;
  {
    BackgroundTasks tasks(parts.world.clock);
    tasks.post([&] { runs += 100; });
    tasks.start(parts.executor);
    tasks.post([&] { ++runs; });
    tasks.run_after(DurationMs{10}, [&] { runs += 100; });
    parts.advance(DurationMs{9});
    tasks.stop();
  }
  parts.advance(DurationMs{1});  // the executor still holds a task of the destroyed object
  EXPECT_EQ(runs, 1);
}

TEST(BackgroundTasks, RepeatsAtItsIntervalUnlessThatMeansNever) {
  ManagerParts parts;
  parts.tasks.start(parts.executor);
  int runs = 0;
  parts.tasks.repeat(DurationMs{5}, DurationMs{100}, [&] { ++runs; });
  parts.tasks.repeat(DurationMs{5}, DurationMs{INT64_MAX}, [] { ADD_FAILURE(); });
  parts.advance(DurationMs{5});
  parts.advance(DurationMs{99});
  EXPECT_EQ(runs, 1);
  parts.advance(DurationMs{1});
  EXPECT_EQ(runs, 2);
}

}  // namespace cordwood::storage::background_tasks_test
