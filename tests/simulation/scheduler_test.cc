#include "broker/simulation/scheduler.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>

namespace cordwood::broker::simulation::scheduler_test {
namespace {

struct TwoThreads {
  explicit TwoThreads(std::uint64_t seed = 1) : scheduler(seed) {}
  std::function<void()> append(char letter) {
    return [this, letter] { order += letter; };
  }

  Scheduler scheduler;
  Process process{scheduler, "process"};
  SimulatedExecutor first{process, "first"};
  SimulatedExecutor second{process, "second"};
  std::string order;
};

std::string interleaving(std::uint64_t seed) {
  TwoThreads threads(seed);
  for (const char letter : std::string("ab")) threads.first.post(threads.append(letter));
  for (const char letter : std::string("xy")) threads.second.post(threads.append(letter));
  threads.scheduler.run_for({1});
  return threads.order;
}

TEST(Scheduler, SeedsGiveEveryInterleavingThatKeepsTheOrderOfEachExecutor) {
  std::set<std::string> seen;
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    seen.insert(interleaving(seed));
    EXPECT_EQ(interleaving(seed), interleaving(seed));
  }
  EXPECT_THAT(seen, testing::ElementsAre("abxy", "axby", "axyb", "xaby", "xayb", "xyab"));
}

TEST(Scheduler, TimeJumpsToTimersAndStopsAtTheLimit) {
  TwoThreads threads;
  threads.first.schedule_after({3'600'000}, threads.append('b'));
  threads.second.schedule_after({10}, threads.append('a'));
  EXPECT_FALSE(threads.scheduler.run_until([&] { return threads.order == "ab"; }, {1'000}));
  EXPECT_EQ(threads.scheduler.elapsed(), DurationMs{1'000});
  EXPECT_TRUE(threads.scheduler.run_until([&] { return threads.order == "ab"; }, {7'200'000}));
  EXPECT_EQ(threads.scheduler.elapsed(), DurationMs{3'600'000});
}

TEST(Scheduler, ATimerThatFellDueInAFrozenProcessCanStillBeCancelled) {
  TwoThreads threads;
  const TimerId cancelled = threads.first.schedule_after({10}, threads.append('a'));
  threads.first.schedule_after({20}, threads.append('b'));
  threads.process.set_frozen(true);
  threads.scheduler.run_for({100});
  EXPECT_EQ(threads.order, "");
  threads.first.cancel(cancelled);
  threads.process.set_frozen(false);
  threads.scheduler.run_for({1});
  EXPECT_EQ(threads.order, "b");
}

TEST(Scheduler, AStallDelaysOneExecutorOnly) {
  TwoThreads threads;
  threads.first.stall({50});
  threads.first.post(threads.append('a'));
  threads.second.schedule_after({40}, threads.append('x'));
  threads.second.schedule_after({60}, threads.append('y'));
  threads.scheduler.run_for({100});
  EXPECT_EQ(threads.order, "xay");
}

TEST(Scheduler, AKilledProcessRunsNothingAndReleasesItsFunctions) {
  TwoThreads threads;
  const auto captured = std::make_shared<int>();
  threads.first.post([&] { threads.process.kill(); });
  threads.first.post([captured] { ADD_FAILURE(); });
  threads.second.schedule_after({5}, [captured] { ADD_FAILURE(); });
  threads.second.schedule_after({500}, [captured] { ADD_FAILURE(); });
  threads.scheduler.run_for({10});
  EXPECT_EQ(captured.use_count(), 4);
  threads.process.discard_functions();
  EXPECT_EQ(captured.use_count(), 1);
}

}  // namespace
}  // namespace cordwood::broker::simulation::scheduler_test
