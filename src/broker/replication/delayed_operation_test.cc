#include "broker/replication/delayed_operation.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <thread>
#include <vector>

namespace cordwood::broker::delayed_operation_test {
namespace {

using Completion = DelayedOperation::Completion;
using Completions = std::vector<Completion>;

class Probe final : public DelayedOperation {
 public:
  using DelayedOperation::DelayedOperation;

  bool ready = false;
  bool times_out = true;
  int checks = 0;
  Completions completions;

 private:
  bool is_ready() override {
    ++checks;
    return ready;
  }
  bool on_deadline() override { return times_out; }
  void on_complete(Completion completion) override { completions.push_back(completion); }
};

class DelayedOperationTest : public ::testing::Test {
 protected:
  std::shared_ptr<Probe> make(std::uint64_t connection_id = 1) {
    protocol::Peer peer;
    peer.connection_id = connection_id;
    peer.loop = &loop_;
    return std::make_shared<Probe>(*registry_, peer);
  }
  // Has a deadline in 100 ms.
  std::shared_ptr<Probe> waiting(std::uint64_t connection_id = 1) {
    auto probe = make(connection_id);
    probe->set_deadline(clock_.monotonic() + to_ns(DurationMs{100}));
    probe->start();
    return probe;
  }
  std::size_t advance(std::int64_t ms) {
    clock_.advance(DurationMs{ms});
    return loop_.run_ready();
  }

  ManualClock clock_;
  ManualExecutor loop_{clock_};
  std::optional<DelayedOperations> registry_{std::in_place};
};

TEST_F(DelayedOperationTest, CompletesAtOnceIfItIsReady) {
  auto probe = make();
  probe->ready = true;
  probe->start();
  EXPECT_EQ(probe->completions, Completions{Completion::ready});
  EXPECT_EQ(registry_->size(), 0U);
}

TEST_F(DelayedOperationTest, WakesAreMergedAndCompleteItOnceOnItsLoop) {
  auto probe = waiting();
  for (int i = 0; i < 3; ++i) probe->wake();
  loop_.run_ready();
  EXPECT_EQ(probe->checks, 2);
  EXPECT_EQ(registry_->size(), 1U);

  probe->ready = true;
  probe->wake();
  registry_->shut_down();
  EXPECT_EQ(probe->completions, Completions{});
  loop_.run_ready();
  EXPECT_EQ(advance(100), 0U) << "the timer is cancelled";
  probe->check();
  EXPECT_EQ(probe->completions, Completions{Completion::ready});
  EXPECT_EQ(probe.use_count(), 1);
}

TEST_F(DelayedOperationTest, DeferredWakesArriveAtTheEndOfTheOutermostScope) {
  auto probe = waiting();
  probe->ready = true;
  {
    DeferredWakes outer;
    {
      DeferredWakes inner;
      probe->wake();
    }
    EXPECT_EQ(loop_.run_ready(), 0U);
  }
  loop_.run_ready();
  EXPECT_EQ(probe->completions, Completions{Completion::ready});
}

TEST_F(DelayedOperationTest, ADeferredWakeDoesNotHoldBackThatOfAnotherThread) {
  auto probe = waiting();
  probe->ready = true;
  DeferredWakes deferred;
  probe->wake();
  std::thread([&] { probe->wake(); }).join();
  loop_.run_ready();
  EXPECT_EQ(probe->completions, Completions{Completion::ready});
}

TEST_F(DelayedOperationTest, TimesOutAtItsLatestDeadline) {
  auto probe = waiting();
  probe->set_deadline(clock_.monotonic() + to_ns(DurationMs{200}));
  advance(199);
  EXPECT_EQ(probe->completions, Completions{});
  advance(1);
  EXPECT_EQ(probe->completions, Completions{Completion::timed_out});
  EXPECT_EQ(registry_->size(), 0U);
}

TEST_F(DelayedOperationTest, MayFinishItsWorkAfterTheDeadline) {
  auto probe = waiting();
  probe->times_out = false;
  advance(100);
  EXPECT_EQ(probe->checks, 2);
  EXPECT_EQ(probe->completions, Completions{});
  probe->ready = true;
  probe->check();
  EXPECT_EQ(probe->completions, Completions{Completion::ready});
}

TEST_F(DelayedOperationTest, ADisconnectCompletesOnlyTheOperationsOfItsConnection) {
  auto first = waiting(1);
  auto second = waiting(1);
  auto other = waiting(2);
  registry_->disconnect(1);
  EXPECT_EQ(first->completions, Completions{Completion::disconnected});
  EXPECT_EQ(second->completions, Completions{Completion::disconnected});
  EXPECT_EQ(other->completions, Completions{});
  EXPECT_EQ(registry_->size(), 1U);
  EXPECT_FALSE(registry_->has_waiting(1));
  EXPECT_TRUE(registry_->has_waiting(2));
}

TEST_F(DelayedOperationTest, FindsOperationsThatAnotherThreadRegistered) {
  const auto here = waiting(1);
  const auto there = make(1);
  const auto other = make(2);
  std::thread([&] {
    there->wait();
    other->wait();
  }).join();
  EXPECT_EQ(registry_->size(), 3U);
  registry_->disconnect(1);
  EXPECT_EQ(there->completions, Completions{Completion::disconnected});
  registry_->shut_down();
  loop_.run_ready();
  EXPECT_EQ(other->completions, Completions{Completion::shut_down});
  EXPECT_EQ(registry_->size(), 0U);
}

TEST_F(DelayedOperationTest, ShutdownAlsoCompletesLatecomers) {
  auto early = waiting();
  registry_->shut_down();
  auto late = waiting();
  loop_.run_ready();
  EXPECT_EQ(early->completions, Completions{Completion::shut_down});
  EXPECT_EQ(late->completions, Completions{Completion::shut_down});
}

TEST_F(DelayedOperationTest, FunctionsOnTheLoopDoNotKeepItAlive) {
  const std::weak_ptr<Probe> probe = waiting();
  probe.lock()->wake();
  registry_->shut_down();
  registry_.reset();
  EXPECT_TRUE(probe.expired());
  EXPECT_EQ(advance(100), 3U);
}

}  // namespace
}  // namespace cordwood::broker::delayed_operation_test
