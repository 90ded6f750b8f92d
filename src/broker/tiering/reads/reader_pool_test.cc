#include "broker/tiering/reads/reader_pool.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>

#include "base/clock.h"

namespace cordwood::broker::tiering::reader_pool_test {

TEST(ReaderPool, APartitionThatHangsLeavesThreadsToTheOthers) {
  const ManualClock clock;
  ManualExecutor timers(clock);
  metrics::Gauge waiting({"waiting", "", {}});
  ReaderPool pool(timers, nullptr, waiting);
  pool.set_threads(6);
  std::promise<void> release;
  std::atomic<int> ended = 0;
  const auto hang = [&ended, released = release.get_future().share()] {
    released.wait();
    ++ended;
  };
  for (int i = 0; i < 7; ++i) EXPECT_TRUE(pool.post({"hung", {0}}, 100, hang));
  EXPECT_EQ(waiting.value(0), 5);
  EXPECT_FALSE(pool.post({"hung", {0}}, 5, hang));

  std::promise<void> served;
  EXPECT_TRUE(pool.post({"other", {0}}, 100, [&] { served.set_value(); }));
  served.get_future().wait();
  pool.set_threads(12);
  EXPECT_EQ(waiting.value(0), 3);

  release.set_value();
  pool.stop();
  EXPECT_EQ(ended, 7);
  EXPECT_FALSE(pool.post({"other", {0}}, 100, hang));
}

}  // namespace cordwood::broker::tiering::reader_pool_test
