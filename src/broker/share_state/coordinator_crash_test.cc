// The broker dies before each write and each fsync while it stores share state and prunes its log. The next start must
// find every share partition, and all the progress that the kind of death lets the broker promise.
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "broker/share_state/coordinator_testing.h"

namespace cordwood::broker::share_state::coordinator_crash_test {
namespace {

enum class Death : std::uint8_t { kill, power_cut, power_cut_with_flushes };

struct Remains {
  std::unique_ptr<io::MemFileSystem> files;
  std::int64_t promised_start = 0;
};

// Copies a file system as a death at this instant would leave it. Thread safety: safe for all threads.
class DeathRecorder {
 public:
  DeathRecorder(const io::MemFileSystem& files, Death death) : files_(files), death_(death) {}

  void record() {
    const MutexLock lock(mu_);
    const std::int64_t promised = promised_start;
    // The number of the copy is the seed of its power cut.
    remains_.push_back(
        {death_ == Death::kill ? files_.process_crash_clone() : files_.crash_clone(remains_.size()), promised});
  }
  std::vector<Remains> take() {
    const MutexLock lock(mu_);
    return std::exchange(remains_, {});
  }

  std::atomic<std::int64_t> promised_start = 0;

 private:
  const io::MemFileSystem& files_;
  const Death death_;
  Mutex mu_;
  std::vector<Remains> remains_ GUARDED_BY(mu_);
};

void check_recovery(const Remains& remains, const Key& busy, const Key& idle) {
  ManualClock clock;
  SeededRandom random(1);
  MemoryLogger logger;
  ManualExecutor executor(clock);
  Broker::StartOptions options;
  options.timer_executor = &executor;
  options.io_executor = &executor;
  const std::unique_ptr<Broker> broker =
      Broker::start({remains.files.get(), &clock, &random, &logger}, StateBroker::config(), options).value();
  const auto start_of = [&](const Key& key) {
    return run_command(*broker, {Action::read_summary, key, {}}, [&] { executor.run_ready(); }).state.start_offset;
  };
  EXPECT_GE(start_of(busy), Offset{remains.promised_start});
  EXPECT_EQ(start_of(idle), Offset{77});
}

void run(Death death) {
  StateBroker broker;
  broker->create_topic("__share_group_state", 1,
                       {{"flush.messages", death == Death::power_cut_with_flushes ? "1" : "1000000"}});
  const Key busy = broker.key(0);
  const Key idle = broker.key(1);
  broker.initialize(busy);
  ASSERT_TRUE(broker.run({Action::initialize, idle, {}}).status.is_ok());
  broker.move_start(idle, 77);  // An initialization and a first start offset survive every kind of death.

  const auto recorder = std::make_shared<DeathRecorder>(broker->files(), death);
  broker->faults().before_each_call([recorder](io::FileCall call, const std::string& /*subject*/) {
    if (call == io::FileCall::write || call == io::FileCall::sync) recorder->record();
  });
  for (std::int64_t start = 1; start <= 3; ++start) {
    EXPECT_EQ(broker.move_start(busy, start), protocol::ErrorCode::NONE);
    if (death != Death::power_cut) recorder->promised_start = start;
  }
  broker.upkeep();
  broker.upkeep();
  broker->faults().before_each_call({});
  // The cold snapshots have replaced all earlier records. From the checkpoint on, the deletion is permanent.
  EXPECT_EQ(broker.log()->log_start_offset(), Offset{6});
  ASSERT_TRUE((*broker)->logs().write_checkpoints());
  recorder->promised_start = 3;
  for (int i = 0; i < 4; ++i) recorder->record();

  const std::vector<Remains> deaths = recorder->take();
  EXPECT_GE(deaths.size(), 9U);
  for (std::size_t i = 0; i < deaths.size(); ++i) {
    SCOPED_TRACE("death " + std::to_string(i));
    check_recovery(deaths[i], busy, idle);
  }
}

TEST(ShareStateCrash, AKillLosesNoAcknowledgedWrite) {
  run(Death::kill);
}

TEST(ShareStateCrash, APowerCutLosesNothingThatPruningReliesOn) {
  run(Death::power_cut);
}

TEST(ShareStateCrash, APowerCutLosesNoAcknowledgedWriteIfEachIsFlushed) {
  run(Death::power_cut_with_flushes);
}

}  // namespace
}  // namespace cordwood::broker::share_state::coordinator_crash_test
