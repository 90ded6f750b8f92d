#include "base/parallel.h"

#include <gtest/gtest.h>

#include <latch>
#include <mutex>
#include <set>
#include <thread>
#include <vector>

namespace cordwood {
namespace parallel_test {

TEST(Parallel, WorkersRunAtTheSameTimeAndIncludeTheCaller) {
  std::latch all_started(3);
  std::mutex mu;
  std::set<std::thread::id> ids;
  run_on_threads(3, [&] {
    all_started.arrive_and_wait();
    const std::lock_guard lock(mu);
    ids.insert(std::this_thread::get_id());
  });
  EXPECT_EQ(ids.size(), 3u);
  EXPECT_TRUE(ids.contains(std::this_thread::get_id()));
}

TEST(Parallel, EachJobRunsExactlyOnce) {
  for (const int threads : {-1, 0, 1, 4}) {
    for (const std::size_t count : {0u, 1u, 3u, 500u}) {
      std::vector<int> runs(count);
      parallel_for(count, threads, [&](std::size_t index) { ++runs.at(index); });
      EXPECT_EQ(runs, std::vector<int>(count, 1)) << threads << " threads";
    }
  }
}

TEST(Parallel, NoJobStartsAfterAFailure) {
  std::vector<std::size_t> started;
  const Result<void> outcome = try_parallel_for(10, 1, [&](std::size_t index) -> Result<void> {
    started.push_back(index);
    if (index == 2) return Error{Errc::io, "job 2"};
    return {};
  });
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().what, "job 2");
  EXPECT_EQ(started, (std::vector<std::size_t>{0, 1, 2}));
  EXPECT_TRUE(try_parallel_for(10, 4, [](std::size_t) { return Result<void>(); }));
}

TEST(Parallel, SimultaneousFailuresReturnOneError) {
  std::latch all_started(4);
  const Result<void> outcome = try_parallel_for(4, 4, [&](std::size_t) -> Result<void> {
    all_started.arrive_and_wait();
    return Error{Errc::no_space, "full"};
  });
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().what, "full");
}

TEST(Parallel, ResultsAreConsumedInOrderAsSoonAsTheyAreReady) {
  // Job 1 finishes before job 0, and job 2 cannot finish until the results of both have been consumed.
  std::latch second_finished(1);
  std::latch second_consumed(1);
  std::vector<int> results(3);
  std::vector<int> consumed;
  const std::thread::id caller = std::this_thread::get_id();
  OrderedJobs jobs;
  jobs.run = [&](std::size_t index) {
    if (index == 0) second_finished.wait();
    if (index == 2) second_consumed.wait();
    results[index] = static_cast<int>(index) + 10;
    if (index == 1) second_finished.count_down();
  };
  jobs.consume = [&](std::size_t index) {
    EXPECT_EQ(std::this_thread::get_id(), caller);
    consumed.push_back(results[index]);
    if (index == 1) second_consumed.count_down();
  };
  parallel_for_in_order(3, 2, jobs);
  EXPECT_EQ(consumed, (std::vector<int>{10, 11, 12}));
}

TEST(Parallel, TheCallerCanShowProgressWhileItWaits) {
  std::latch two_reports(2);
  int reports = 0;
  OrderedJobs jobs;
  jobs.run = [&](std::size_t) { two_reports.wait(); };
  jobs.while_waiting = [&] {
    if (++reports <= 2) two_reports.count_down();
  };
  jobs.wait_interval = DurationMs{1};
  parallel_for_in_order(1, 1, jobs);
  EXPECT_GE(reports, 2);
}

}  // namespace parallel_test
}  // namespace cordwood
