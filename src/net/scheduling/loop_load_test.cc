#include "net/scheduling/loop_load.h"

#include <gtest/gtest.h>
#include <sched.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>

#include <array>
#include <future>
#include <thread>

#include "base/io_pool.h"
#include "net/event_loop.h"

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

// Two descriptors are always ready, and each event takes 50 us. The loop stops after 30 ms.
TEST_F(WakeupsTest, ABusyLoopChangesItsOwnPolicyOnly) {
  struct Traffic final : EventLoop::Handler {
    void on_events(std::uint32_t /*events*/) override {
      policies.push_back(::sched_getscheduler(0));
      if (policies.size() % 20 == 0) clock.advance(DurationMs{1});
      if (policies.size() != 600) return;
      pool.post(nullptr, [this] { pool_policy.set_value(::sched_getscheduler(0)); });
      loop->stop();
    }
    ManualClock clock;
    std::unique_ptr<EventLoop> loop = EventLoop::open(clock).value();
    std::promise<int> pool_policy;
    IoPool pool{*loop, 1};
    std::vector<int> policies;
  } traffic;
  const std::array ready{UniqueFd(::eventfd(1, EFD_CLOEXEC)), UniqueFd(::eventfd(1, EFD_CLOEXEC))};
  for (const UniqueFd& fd : ready) ASSERT_TRUE(traffic.loop->watch(fd.get(), EPOLLIN, traffic));
  int policy_after_run = -1;
  std::thread([&] {
    traffic.loop->run();
    policy_after_run = ::sched_getscheduler(0);
  }).join();
  EXPECT_EQ(traffic.policies.front(), SCHED_OTHER);
  EXPECT_EQ(traffic.policies.back(), SCHED_BATCH);
  EXPECT_EQ(traffic.pool_policy.get_future().get(), SCHED_OTHER);
  EXPECT_EQ(policy_after_run, SCHED_OTHER);
}

}  // namespace
}  // namespace cordwood::net::loop_load_test
