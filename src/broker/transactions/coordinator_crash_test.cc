// The broker dies before each write and each fsync of a transaction. The next start must end the transaction in the
// same way in both partitions, and as the client was told.
#include <gtest/gtest.h>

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

// Copies a file system as a death at this instant would leave it. Thread safety: safe for all threads.
class DeathRecorder {
 public:
  DeathRecorder(const io::MemFileSystem& files, Death death) : files_(files), death_(death) {}

  void record() {
    const MutexLock lock(mu_);
    // The number of the copy is the seed of its power cut.
    remains_.push_back(
        {death_ == Death::kill ? files_.process_crash_clone() : files_.crash_clone(remains_.size()), is_acknowledged_});
  }
  void note_acknowledged() {
    const MutexLock lock(mu_);
    is_acknowledged_ = true;
  }
  std::vector<Remains> take() {
    const MutexLock lock(mu_);
    return std::exchange(remains_, {});
  }

 private:
  const io::MemFileSystem& files_;
  const Death death_;
  Mutex mu_;
  bool is_acknowledged_ GUARDED_BY(mu_) = false;
  std::vector<Remains> remains_ GUARDED_BY(mu_);
};

// Starts a broker on `files`, lets an open transaction time out, and returns the batches of both topics.
std::pair<std::string, std::string> recover(io::MemFileSystem& files) {
  ManualClock clock;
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

void check_recovery(const Remains& remains, bool commits) {
  const auto [a, b] = recover(*remains.files);
  SCOPED_TRACE("a: " + a + "; b: " + b);
  const bool is_committed = a.contains("COMMIT") || b.contains("COMMIT");
  if (remains.was_acknowledged || !commits) {
    EXPECT_EQ(is_committed, commits);
  }
  for (const std::string& batches : {a, b}) {
    EXPECT_FALSE(batches.ends_with("data")) << "the transaction hangs";
    if (is_committed) {
      EXPECT_TRUE(batches == "data COMMIT" || batches == "data COMMIT COMMIT");
    }
  }
}

void run(Death death, TransactionVersion generation, bool commits) {
  TransactionalBroker broker({{"flush.messages", death == Death::power_cut ? "1" : "1000000"}});
  TestProducer producer = broker.init("tx");
  const auto recorder = std::make_shared<DeathRecorder>(broker->files(), death);
  broker->faults().before_each_call([recorder](io::FileCall call, const std::string& /*subject*/) {
    if (call == io::FileCall::write || call == io::FileCall::sync) recorder->record();
  });
  if (generation == TransactionVersion::v0) {
    EXPECT_EQ(broker.add(producer, {"a", "b"}), ErrorCode::NONE);
  }
  EXPECT_EQ(broker.produce(producer, "a", generation), ErrorCode::NONE);
  EXPECT_EQ(broker.produce(producer, "b", generation), ErrorCode::NONE);
  EXPECT_EQ(broker.end(producer, commits, generation), ErrorCode::NONE);
  recorder->note_acknowledged();
  step_until([&] { broker->step(); }, [&] { return !broker.transaction("tx").is_open(); });
  broker->faults().before_each_call({});
  for (int i = 0; i < 3; ++i) recorder->record();

  const std::vector<Remains> deaths = recorder->take();
  EXPECT_GE(deaths.size(), 9U);
  for (std::size_t i = 0; i < deaths.size(); ++i) {
    SCOPED_TRACE("death " + std::to_string(i));
    check_recovery(deaths[i], commits);
  }
}

TEST(TransactionCrash, KillDuringACommit) {
  run(Death::kill, TransactionVersion::v2, true);
}

TEST(TransactionCrash, KillDuringAnAbortOfAnOldClient) {
  run(Death::kill, TransactionVersion::v0, false);
}

TEST(TransactionCrash, PowerCutDuringACommit) {
  run(Death::power_cut, TransactionVersion::v2, true);
}

TEST(TransactionCrash, PowerCutDuringACommitOfAnOldClient) {
  run(Death::power_cut, TransactionVersion::v0, true);
}

}  // namespace
}  // namespace cordwood::broker::transactions::coordinator_crash_test
