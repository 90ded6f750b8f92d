#include "compat/net/loop_load.h"

#include <gtest/gtest.h>
#include <sched.h>

#include <future>

namespace cordwood::net::loop_load_test {
namespace {

class LoopLoadTest : public testing::Test {
 protected:
  std::optional<Wakeups> after(std::int64_t events, DurationNs time = LoopLoad::kWindow, std::uint64_t sources = 2) {
    for (std::int64_t i = 0; i < events; ++i) load_.note_event(1 + next_++ % sources);
    now_ += time;
    return load_.update(now_);
  }

  LoopLoad load_;
  MonotonicNs now_;
  std::uint64_t next_ = 0;
};

TEST_F(LoopLoadTest, ABusyLoopWaitsUntilItsTrafficHasHalved) {
  EXPECT_EQ(after(99), std::nullopt);
  EXPECT_EQ(after(100), Wakeups::wait_for_core);
  EXPECT_EQ(after(50), std::nullopt);
  EXPECT_EQ(after(49), Wakeups::preempt);
  EXPECT_EQ(after(99), std::nullopt);
}

TEST_F(LoopLoadTest, EventsAddUpUntilTheWindowEnds) {
  EXPECT_EQ(after(150, {9'000'000}), std::nullopt);
  EXPECT_EQ(after(0, {1'000'000}), Wakeups::wait_for_core);
}

TEST_F(LoopLoadTest, IdleTimeCounts) {
  EXPECT_EQ(after(1000), Wakeups::wait_for_core);
  EXPECT_EQ(after(1000, {1'000'000'000}), Wakeups::preempt);
}

TEST_F(LoopLoadTest, OneClientNeverMakesALoopBusy) {
  EXPECT_EQ(after(100'000, LoopLoad::kWindow, 1), std::nullopt);
}

// Returns the policy of a new thread that starts with `policy` and then sets `wakeups`.
int policy_after(int policy, Wakeups wakeups) {
  return std::async(std::launch::async,
                    [=] {
                      const sched_param no_priority{};
                      EXPECT_EQ(::sched_setscheduler(0, policy, &no_priority), 0);
                      set_wakeups(wakeups);
                      return ::sched_getscheduler(0);
                    })
      .get();
}

// The tests below need the default policy, whichever one the test program was started with.
class WakeupsTest : public testing::Test {
 protected:
  void SetUp() override { ASSERT_EQ(::sched_setscheduler(0, SCHED_OTHER, &no_priority_), 0); }
  void TearDown() override { ::sched_setscheduler(0, policy_, &no_priority_); }

  const int policy_ = ::sched_getscheduler(0);
  const sched_param no_priority_{};
};

TEST_F(WakeupsTest, APolicyThatTheOperatorChoseIsKept) {
  EXPECT_EQ(policy_after(SCHED_OTHER, Wakeups::wait_for_core), SCHED_BATCH);
  EXPECT_EQ(policy_after(SCHED_BATCH, Wakeups::preempt), SCHED_OTHER);
  EXPECT_EQ(policy_after(SCHED_IDLE, Wakeups::wait_for_core), SCHED_IDLE);
  EXPECT_EQ(policy_after(SCHED_IDLE, Wakeups::preempt), SCHED_IDLE);
  ASSERT_EQ(::sched_setscheduler(0, SCHED_BATCH, &no_priority_), 0);
  EXPECT_EQ(policy_after(SCHED_BATCH, Wakeups::preempt), SCHED_BATCH);
}

}  // namespace
}  // namespace cordwood::net::loop_load_test
