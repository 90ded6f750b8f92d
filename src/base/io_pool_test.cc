#include "base/io_pool.h"

#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <functional>
#include <latch>
#include <memory>
#include <string>

namespace cordwood::io_pool_test {
namespace {

class IoPoolTest : public ::testing::Test {
 protected:
  IoPool::Lane lane(std::size_t index) const { return &lanes_.at(index); }
  std::function<void()> record(char name) {
    return [this, name] { order_ += name; };
  }

  std::array<char, 8> lanes_{};
  std::string order_;
  ManualClock clock_;
  ManualExecutor manual_{clock_};
};

TEST_F(IoPoolTest, AStalledLaneOccupiesOneThread) {
  std::latch gate(1);
  std::atomic<int> finished = 0;
  IoPool pool(manual_, 2);
  EXPECT_EQ(pool.thread_count(), 0U);
  for (int i = 0; i < 100; ++i) {
    pool.post(lane(0), [&, i] {
      gate.wait();
      EXPECT_EQ(finished++, i);
    });
  }
  EXPECT_EQ(pool.thread_count(), 1U);

  std::latch others(7);
  for (std::size_t i = 1; i < 8; ++i) pool.post(lane(i), [&] { others.count_down(); });
  others.wait();
  EXPECT_EQ(finished, 0);
  EXPECT_EQ(pool.thread_count(), 2U);
  gate.count_down();
  pool.stop();
  EXPECT_EQ(finished, 100);
}

TEST_F(IoPoolTest, LanesTakeTurnsOnAManualExecutor) {
  IoPool pool(manual_, manual_);
  for (const char name : {'a', 'b', 'c'}) pool.post(lane(0), record(name));
  for (const char name : {'1', '2'}) pool.post(lane(1), record(name));
  EXPECT_EQ(order_, "");
  manual_.run_ready();
  EXPECT_EQ(order_, "a1b2c");
  EXPECT_EQ(pool.thread_count(), 0U);
}

TEST_F(IoPoolTest, PostAllContinuesAfterTheLastTask) {
  IoPool pool(manual_, manual_);
  pool.post_all({}, record('0'));
  EXPECT_EQ(order_, "0");
  pool.post_all({{lane(0), record('a')}, {lane(0), record('b')}, {lane(1), record('c')}}, record('!'));
  manual_.run_ready();
  EXPECT_EQ(order_, "0acb!");
}

TEST_F(IoPoolTest, StopRunsWhatIsQueuedAndRejectsTheRest) {
  IoPool pool(manual_, manual_);
  pool.post(lane(0), [&] { EXPECT_TRUE(pool.post(lane(1), record('a'))); });
  pool.stop();
  EXPECT_EQ(order_, "a");

  const auto held = std::make_shared<int>();
  EXPECT_FALSE(pool.post(lane(0), [held] {}));
  pool.post_all({{lane(0), record('b')}}, [held] { ADD_FAILURE(); });
  EXPECT_EQ(held.use_count(), 1);
  manual_.run_ready();
  EXPECT_EQ(order_, "a");
}

TEST_F(IoPoolTest, TimersRunUnlessTheyAreCancelledOrThePoolIsGone) {
  {
    IoPool pool(manual_, manual_);
    const MonotonicNs soon = clock_.monotonic() + to_ns(DurationMs{10});
    pool.schedule(soon, record('a'));
    pool.cancel(pool.schedule(soon, record('b')));
    pool.schedule(soon + to_ns(DurationMs{10}), record('c'));
    manual_.run_ready();
    EXPECT_EQ(order_, "");
    clock_.advance(DurationMs{10});
    manual_.run_ready();
  }
  clock_.advance(DurationMs{10});
  manual_.run_ready();
  EXPECT_EQ(order_, "a");
}

}  // namespace
}  // namespace cordwood::io_pool_test
