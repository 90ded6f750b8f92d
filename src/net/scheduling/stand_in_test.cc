// Event loops that stand in for each other: EventLoop::join_group().
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "base/threads/spares.h"
#include "net/event_loop.h"
#include "net/scheduling/scheduling_testing.h"

namespace cordwood::net::stand_in_test {
namespace {

// Tells on which thread a function has run.
class Witness {
 public:
  std::function<void()> function() {
    return [ran = ran_] { ran->set_value(::gettid()); };
  }
  // Waits for the function. Returns 0 if it does not run.
  pid_t thread() { return future_.wait_for(std::chrono::minutes(1)) == std::future_status::ready ? future_.get() : 0; }

 private:
  std::shared_ptr<std::promise<pid_t>> ran_ = std::make_shared<std::promise<pid_t>>();
  std::future<pid_t> future_ = ran_->get_future();
};

struct RunningLoop {
  RunningLoop(const Clock& clock, const void* group) : loop(EventLoop::open(clock).value()) {
    loop->join_group(group);
    thread = std::thread([this] { loop->run(); });
  }

  void wait_until_asleep() { id = net::wait_until_asleep(*loop); }

  std::unique_ptr<EventLoop> loop;
  std::thread thread;
  pid_t id = 0;
};

class StandIn : public ::testing::Test {
 protected:
  ~StandIn() override {
    for (RunningLoop* one : {&poster, &sleeper, &stranger}) {
      one->loop->stop();
      if (one->thread.joinable()) one->thread.join();
    }
  }

  void on_poster(std::function<void()> function, DurationMs idle = {1}) {
    for (RunningLoop* one : {&poster, &sleeper, &stranger}) one->wait_until_asleep();
    clock.advance(idle);
    poster.loop->post(std::move(function));
  }

  void as_stand_in(const std::function<void()>& function) {
    Witness done;
    const BoundFunction bound([function, report = done.function()] {
      function();
      report();
    });
    on_poster([this, bound] { sleeper.loop->post_bound(bound); });
    EXPECT_EQ(done.thread(), poster.id);
  }

  enum class Post { plain, bound };

  // Imitates a produce on the poster's loop that completes a fetch on `target`. Both defer their responses.
  std::string order_of_responses(RunningLoop& target, Post post, DurationMs idle) {
    std::string order;
    Witness fetched;
    const auto fetch = [&] {
      target.loop->defer([&] { order += "fetch "; });
      target.loop->defer(fetched.function());
    };
    const auto produce = [&] {
      poster.loop->defer([&] { order += "produce "; });
      post == Post::bound ? target.loop->post_bound(BoundFunction(fetch)) : target.loop->post(fetch);
    };
    on_poster(produce, idle);
    EXPECT_EQ(fetched.thread(), poster.id);
    poster.wait_until_asleep();
    return order;
  }

  ManualClock clock;
  Witness witness;
  RunningLoop poster{clock, this};
  RunningLoop sleeper{clock, this};
  RunningLoop stranger{clock, nullptr};
};

TEST_F(StandIn, CountsAsTheLoopThreadAndRunsDeferredFunctions) {
  as_stand_in([&] {
    EXPECT_TRUE(sleeper.loop->on_loop_thread());
    sleeper.loop->defer(witness.function());
  });
  EXPECT_EQ(witness.thread(), poster.id);
  on_poster([&] { EXPECT_FALSE(sleeper.loop->on_loop_thread()); });
  poster.wait_until_asleep();
}

TEST_F(StandIn, ComesBeforeTheDeferredFunctionsOfItsOwnLoop) {
  EXPECT_EQ(order_of_responses(sleeper, Post::bound, DurationMs{1}), "fetch produce ");
}

TEST_F(StandIn, AnIdleLoopTreatsItsOwnBoundPostTheSameWay) {
  EXPECT_EQ(order_of_responses(poster, Post::bound, DurationMs{1}), "fetch produce ");
  EXPECT_EQ(order_of_responses(poster, Post::bound, DurationMs{0}), "produce fetch ");
  EXPECT_EQ(order_of_responses(poster, Post::plain, DurationMs{1}), "produce fetch ");
}

TEST_F(StandIn, UsesTheSparesOfTheSleepingLoop) {
  using Numbers = Reused<std::vector<int>>;
  sleeper.loop->post([] { Numbers().reserve(100); });
  as_stand_in([] { EXPECT_EQ(Numbers().capacity(), 100U); });
  on_poster([] { EXPECT_EQ(Numbers().capacity(), 0U); });
  poster.wait_until_asleep();
}

TEST_F(StandIn, WakesTheLoopForAFurtherPost) {
  as_stand_in([&] { sleeper.loop->post(witness.function()); });
  EXPECT_EQ(witness.thread(), sleeper.id);
}

TEST_F(StandIn, WakesTheLoopForAFunctionThatIsDeferredAgain) {
  as_stand_in([&] { sleeper.loop->defer([&] { sleeper.loop->defer(witness.function()); }); });
  EXPECT_EQ(witness.thread(), sleeper.id);
}

TEST_F(StandIn, WakesTheLoopForAnEarlierTimer) {
  sleeper.loop->schedule(clock.monotonic() + to_ns(DurationMs{3'600'000}), [] {});
  as_stand_in([&] { sleeper.loop->schedule(clock.monotonic(), witness.function()); });
  EXPECT_EQ(witness.thread(), sleeper.id);
}

TEST_F(StandIn, WakesTheLoopToStop) {
  as_stand_in([&] { sleeper.loop->stop(); });
  sleeper.thread.join();
}

TEST_F(StandIn, LeavesAPlainPostToItsLoop) {
  on_poster([&] { sleeper.loop->post(witness.function()); });
  EXPECT_EQ(witness.thread(), sleeper.id);
}

TEST_F(StandIn, LeavesSeveralFunctionsToTheirLoop) {
  on_poster([&] {
    sleeper.loop->post_bound(BoundFunction(witness.function()));
    sleeper.loop->post_bound(BoundFunction([] {}));
  });
  EXPECT_EQ(witness.thread(), sleeper.id);
}

TEST_F(StandIn, LetsTheOtherLoopProceedOnceCancelled) {
  std::promise<pid_t> ran_on;
  on_poster([&] {
    sleeper.loop->post_bound(BoundFunction(witness.function()));
    poster.loop->cancel_stand_in();
    ran_on.set_value(witness.thread());  // The poster's iteration has not ended yet.
  });
  EXPECT_EQ(ran_on.get_future().get(), sleeper.id);
  poster.wait_until_asleep();
}

TEST_F(StandIn, MustHaveBeenIdle) {
  on_poster([&] { sleeper.loop->post_bound(BoundFunction(witness.function())); }, DurationMs{0});
  EXPECT_EQ(witness.thread(), sleeper.id);
}

TEST_F(StandIn, StaysInItsGroup) {
  on_poster([&] { stranger.loop->post_bound(BoundFunction(witness.function())); });
  EXPECT_EQ(witness.thread(), stranger.id);
}

TEST_F(StandIn, LosesNoFunctionWhileBothLoopsPostToEachOther) {
  constexpr int kRounds = 2000;
  // Only its loop uses each counter, so ThreadSanitizer notices if two threads do a loop's work at once.
  int on_sleeper_loop = 0;
  int on_poster_loop = 0;
  const auto pass = [](RunningLoop& from, int& from_count, RunningLoop& to, int& to_count, Witness& done) {
    from.loop->post([&from_count, &to, &to_count, report = done.function()] {
      ++from_count;
      to.loop->post_bound(BoundFunction([&to_count, report] {
        ++to_count;
        report();
      }));
    });
  };
  for (int round = 0; round < kRounds; ++round) {
    Witness there;
    Witness back;
    clock.advance(DurationMs{1});
    pass(poster, on_poster_loop, sleeper, on_sleeper_loop, there);
    pass(sleeper, on_sleeper_loop, poster, on_poster_loop, back);
    ASSERT_NE(there.thread(), 0);
    ASSERT_NE(back.thread(), 0);
  }
  EXPECT_EQ(on_sleeper_loop, 2 * kRounds);
  EXPECT_EQ(on_poster_loop, 2 * kRounds);
}

}  // namespace
}  // namespace cordwood::net::stand_in_test
