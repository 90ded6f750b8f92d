#include "net/scheduling/loop_affinity.h"

#include <gtest/gtest.h>

#include <memory>
#include <vector>

#include "net/event_loop.h"

namespace cordwood::net::loop_affinity_test {
namespace {

class LoopAffinityTest : public ::testing::Test {
 protected:
  // Votes until there is a target, and moves there. Returns the number of votes.
  int votes_to_move(const EventLoop* waker) {
    int votes = 0;
    for (; affinity.target() == nullptr && votes <= LoopAffinity::kMaxLead; ++votes) affinity.vote(waker);
    const EventLoop& expected = waker != nullptr ? *waker : *home;
    EXPECT_EQ(affinity.target(), &expected);
    affinity.note_move(expected);
    return votes;
  }

  ManualClock clock;
  std::unique_ptr<EventLoop> home = EventLoop::open(clock).value();
  std::unique_ptr<EventLoop> host = EventLoop::open(clock).value();
  std::unique_ptr<EventLoop> third = EventLoop::open(clock).value();
  LoopAffinity affinity{*home};
};

TEST_F(LoopAffinityTest, StaysWithoutAMajority) {
  const std::vector<const EventLoop*> rivals{nullptr, home.get(), third.get()};
  for (const EventLoop* rival : rivals) {
    for (int i = 0; i < 100; ++i) {
      affinity.vote(host.get());
      EXPECT_EQ(affinity.target(), nullptr);
      affinity.vote(rival);
    }
  }
}

TEST_F(LoopAffinityTest, ALongStayDoesNotDelayAMove) {
  for (int i = 0; i < 100; ++i) affinity.vote(nullptr);
  EXPECT_EQ(votes_to_move(host.get()), 8);
  for (int i = 0; i < 100; ++i) affinity.vote(host.get());
  EXPECT_EQ(votes_to_move(nullptr), 8);
}

TEST_F(LoopAffinityTest, EachDepartureTakesLongerUpToALimit) {
  for (const int expected : {8, 16, 32, 64, 128, 256, 512, 1024, 2048, 4096, 4096}) {
    EXPECT_EQ(votes_to_move(host.get()), expected);
    EXPECT_EQ(votes_to_move(nullptr), 8);
  }
}

TEST_F(LoopAffinityTest, FollowsAProducerToAThirdLoop) {
  votes_to_move(host.get());
  EXPECT_EQ(votes_to_move(third.get()), 16);
}

TEST_F(LoopAffinityTest, KeepsItsTargetUntilTheVotesAreForgotten) {
  for (int i = 0; i < 100; ++i) affinity.vote(host.get());
  EXPECT_EQ(affinity.target(), host.get());
  affinity.forget_votes();
  EXPECT_EQ(votes_to_move(host.get()), 8);
}

}  // namespace
}  // namespace cordwood::net::loop_affinity_test
