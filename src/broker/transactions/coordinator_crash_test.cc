// The broker dies before each write and each fsync of a transaction. The next start must end the transaction in the
// same way in both partitions, and as the client was told.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "broker/transactions/coordinator.h"
#include "broker/transactions/coordinator_testing.h"

namespace cordwood::broker::transactions::coordinator_crash_test {
namespace {

using protocol::ErrorCode;

enum class Death { kill, power_cut };

struct Remains {
  std::unique_ptr<io::MemFileSystem> files;
  bool was_acknowledged = false;  // the client had the response to EndTxn
};

// Starts a broker on `files`, lets an open transaction time out, and returns the batches of both topics.
std::pair<std::string, std::string> recover(io::MemFileSystem& files, ManualClock& clock) {
  SeededRandom random(1);
  MemoryLogger logger;
  ManualExecutor executor(clock);
  Broker::StartOptions options;
  options.timer_executor = &executor;
  options.io_executor = &executor;
  const std::unique_ptr<Broker> broker =
      Broker::start({&files, &clock, &random, &logger}, TransactionalBroker::config(), options).value();
  clock.advance(DurationMs{TransactionalBroker::kTimeoutMs + 1});
  step_until([&] { executor.run_ready(); }, [&] { return broker->transactions().view_open().empty(); });
  return {batches_of(*broker, "a"), batches_of(*broker, "b")};
}

class TransactionCrashTest : public ::testing::Test {
 protected:
  void run(Death death, TransactionVersion generation, bool commits) {
    TransactionalBroker broker({{"flush.messages", death == Death::power_cut ? "1" : "1000000"}});
    TestProducer producer = broker.init("tx");
    const auto die = [&] {
      const MutexLock lock(mu_);
      const bool was_acknowledged = is_acknowledged_;
      io::MemFileSystem& files = broker->files();
      remains_.push_back(
          {death == Death::kill ? files.process_crash_clone() : files.crash_clone(remains_.size()), was_acknowledged});
    };
    broker->faults().before_each_call([&](io::FileCall call, const std::string& /*subject*/) {
      if (call == io::FileCall::write || call == io::FileCall::sync) die();
    });
    if (generation == TransactionVersion::v0) {
      EXPECT_EQ(broker.add(producer, {"a", "b"}), ErrorCode::NONE);
    }
    EXPECT_EQ(broker.produce(producer, "a", generation), ErrorCode::NONE);
    EXPECT_EQ(broker.produce(producer, "b", generation), ErrorCode::NONE);
    EXPECT_EQ(broker.end(producer, commits, generation), ErrorCode::NONE);
    is_acknowledged_ = true;
    step_until([&] { broker->step(); }, [&] { return !broker.transaction("tx").is_open(); });
    broker->faults().before_each_call({});
    for (int i = 0; i < 3; ++i) die();

    const MutexLock lock(mu_);
    EXPECT_GE(remains_.size(), 9U);
    for (std::size_t i = 0; i < remains_.size(); ++i) {
      const auto [a, b] = recover(*remains_[i].files, broker->clock());
      SCOPED_TRACE(testing::Message() << "crash " << i << " left \"" << a << "\" and \"" << b << "\"");
      check(a, b, commits, remains_[i].was_acknowledged);
    }
    remains_.clear();
  }

  static void check(const std::string& a, const std::string& b, bool commits, bool was_acknowledged) {
    const bool is_committed = a.contains("COMMIT") || b.contains("COMMIT");
    if (was_acknowledged || !commits) {
      EXPECT_EQ(is_committed, commits);
    }
    for (const std::string& batches : {a, b}) {
      EXPECT_FALSE(batches.ends_with("data")) << "the transaction hangs";
      if (is_committed) {
        EXPECT_TRUE(batches == "data COMMIT" || batches == "data COMMIT COMMIT");
      }
    }
  }

 private:
  std::atomic<bool> is_acknowledged_ = false;
  Mutex mu_;
  std::vector<Remains> remains_;
};

TEST_F(TransactionCrashTest, KillDuringACommit) {
  run(Death::kill, TransactionVersion::v2, true);
}

TEST_F(TransactionCrashTest, KillDuringAnAbortOfAnOldClient) {
  run(Death::kill, TransactionVersion::v0, false);
}

TEST_F(TransactionCrashTest, PowerCutDuringACommit) {
  run(Death::power_cut, TransactionVersion::v2, true);
}

TEST_F(TransactionCrashTest, PowerCutDuringACommitOfAnOldClient) {
  run(Death::power_cut, TransactionVersion::v0, true);
}

}  // namespace
}  // namespace cordwood::broker::transactions::coordinator_crash_test
