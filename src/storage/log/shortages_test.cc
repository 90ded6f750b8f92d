// Loading, creating and deleting logs while descriptors or disk space run short.
#include <algorithm>
#include <cerrno>

#include "base/executor.h"
#include "io/faulty_file_system.h"
#include "storage/log_testing.h"
#include "storage/manager/creation_retries.h"
#include "storage/manager/log_manager.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage::shortages_test {
namespace {

using namespace testing_support;

const TopicPartition kPartition{"t", {0}};

class ShortagesTest : public testing::Test {
 protected:
  ShortagesTest() { world_.fs = &faulty_; }

  // Starts as a broker does, after a kill if there was a start before. `before_open` runs before each log is opened.
  Result<void> start(const std::function<void()>& before_open = [] {}) {
    manager_.reset();
    manager_ = LogManager::open(world_.environment(), {.log_dirs = {"/data"}}).value();
    LogManager::LoadCallbacks callbacks;
    callbacks.config_of = [before_open](const std::string&) {
      before_open();
      return small_segments().config;
    };
    callbacks.loaded_late = [this](const TopicPartition& partition) { announced_.push_back(partition); };
    TRY(manager_->load(callbacks));
    manager_->start_background(executor_);
    return {};
  }

  Result<std::shared_ptr<PartitionLog>> create() {
    return manager_->get_or_create(kPartition, {7, 7}, small_segments().config);
  }

  void fail_from(std::int64_t call, io::FileCall counted, int sys_errno) {
    faulty_.arm(
        {.counted = counted, .fail_at = call, .repeat = io::Fault::Repeat::from_then_on, .sys_errno = sys_errno});
  }

  void pass_a_second() {
    world_.clock.advance({1000});
    executor_.run_ready();
  }

  World world_;
  io::FaultyFileSystem faulty_{*world_.memory};
  ManualExecutor executor_{world_.clock};
  std::vector<TopicPartition> announced_;
  std::unique_ptr<LogManager> manager_;
};

TEST_F(ShortagesTest, ACreationThatFailsAtAnyCallIsDueAgainAndStartsAfresh) {
  start().value();
  for (const int sys_errno : {EMFILE, ENOSPC}) {
    for (std::int64_t call = 1;; ++call) {
      SCOPED_TRACE(testing::Message() << "errno " << sys_errno << " from call " << call);
      fail_from(call, io::FileCall::open, sys_errno);
      const bool is_created = create().has_value();
      faulty_.disarm();
      announced_.clear();
      pass_a_second();
      EXPECT_EQ(announced_, is_created ? std::vector<TopicPartition>() : std::vector{kPartition});
      const auto log = create().value();
      EXPECT_EQ(append(*log, {}).base_offset, Offset{0});
      EXPECT_TRUE(log->recovery().verdicts.empty());
      manager_->remove(kPartition).value();
      if (is_created) break;
    }
  }
}

TEST_F(ShortagesTest, DeletingTheTopicRemovesWhatAFailedCreationLeft) {
  start().value();
  fail_from(3, io::FileCall::open, EMFILE);
  ASSERT_FALSE(create());
  faulty_.disarm();
  ASSERT_TRUE(world_.fs->exists(kDirectory).value());
  manager_->remove(kPartition).value();
  EXPECT_FALSE(world_.fs->exists(kDirectory).value());
}

TEST_F(ShortagesTest, ALogThatCannotBeOpenedIsOpenedOnceItCan) {
  start().value();
  for (int i = 0; i < 8; ++i) append(*create().value(), {.value_size = 200});
  for (const int sys_errno : {EMFILE, ENOSPC}) {
    for (std::int64_t call = 1;; call += 3) {
      SCOPED_TRACE(testing::Message() << "errno " << sys_errno << " from call " << call);
      const auto is_short = std::make_shared<bool>(true);
      start([=, this] {
        if (*is_short) fail_from(call, io::FileCall::open, sys_errno);
      }).value();
      if (manager_->find(kPartition)) break;
      EXPECT_TRUE(manager_->is_loading(kPartition));
      *is_short = false;
      faulty_.disarm();
      announced_.clear();
      pass_a_second();
      EXPECT_EQ(announced_, std::vector{kPartition});
      ASSERT_TRUE(manager_->find(kPartition));
      EXPECT_EQ(read_all(*manager_->find(kPartition), {0}).size(), 8u);
    }
    faulty_.disarm();
  }
  EXPECT_TRUE(world_.logger.contains("/data/t-0 cannot be opened yet"));
}

TEST_F(ShortagesTest, ALogIsDeletedAtOnceIfTheDiskIsTooFullToRenameIt) {
  start().value();
  append(*create().value(), {});
  fail_from(1, io::FileCall::rename, ENOSPC);
  EXPECT_TRUE(manager_->remove(kPartition));
  EXPECT_FALSE(world_.fs->exists(kDirectory).value());
  EXPECT_FALSE(manager_->directories()[0].offline);
}

TEST(CreationRetries, ProbesAFewInTurnUntilOneSucceeds) {
  CreationRetries retries;
  for (std::int32_t i = 0; i < 100; ++i) retries.failed({"t", {i}});
  const std::vector<TopicPartition> first = retries.take_round();
  ASSERT_EQ(first.size(), CreationRetries::kMaxProbesPerRound);
  for (const TopicPartition& partition : first) retries.failed(partition);
  EXPECT_GT(retries.take_round().front(), first.back());
  retries.succeeded();
  EXPECT_EQ(retries.take_round().size(), 100 - CreationRetries::kMaxProbesPerRound);
  EXPECT_TRUE(retries.take_round().empty());
}

struct RecoveryOnAFullDisk {
  std::int64_t reads = 0;
  std::vector<ProducerEntry> producers;
  std::vector<AbortedTransaction> aborted;
};

// One transaction runs through `segment_count` segments, and there is no room for any producer snapshot.
RecoveryOnAFullDisk recover_without_snapshots(int segment_count) {
  World world;
  auto log = open_log(world, small_segments());
  for (int i = 0; i < segment_count; ++i) {
    append(*log, {.producer_id = 5, .sequence = i, .transactional = true});
    log->roll().value();
  }
  append_marker(*log, 5, true);
  log.reset();
  for (const std::string& name : names_in(*world.fs)) {
    if (name.ends_with(kSnapshotSuffix)) world.fs->remove_file(io::join(kDirectory, name)).value();
  }

  io::FaultyFileSystem full(*world.memory);
  world.fs = &full;
  RecoveryOnAFullDisk result;
  full.before_each_call([&](io::FileCall call, const std::string& subject) {
    if (call == io::FileCall::read) ++result.reads;
    if (call == io::FileCall::open && subject.contains(kSnapshotSuffix)) {
      full.arm({.counted = io::FileCall::write, .fail_at = 1, .sys_errno = ENOSPC});
    }
  });
  log = open_log(world, small_segments(StopKind::unclean));
  full.before_each_call({});
  EXPECT_TRUE(std::ranges::none_of(names_in(full), [](const auto& name) { return name.ends_with(kSnapshotSuffix); }));
  log->set_high_watermark(log->log_end_offset());
  result.producers = log->active_producers();
  result.aborted = log->read({{0}, {1000}, true, ReadLimit::last_stable}).value().aborted;
  log.reset();
  return result;
}

TEST(RecoveryWithoutSnapshots, ReadsInProportionToTheLogAndKeepsTheProducerState) {
  const RecoveryOnAFullDisk small = recover_without_snapshots(10);
  const RecoveryOnAFullDisk large = recover_without_snapshots(50);
  EXPECT_LE(large.reads, 6 * small.reads);
  EXPECT_EQ(large.producers.at(0).last_sequence(), 49);
  EXPECT_EQ(large.aborted, (std::vector<AbortedTransaction>{{5, {0}}}));
}

TEST(ProducerExpiration, AChangeReachesOpenLogs) {
  World world;
  ManualExecutor executor(world.clock);
  const LogManagerOptions options{.log_dirs = {"/data"}};
  const auto manager = LogManager::open(world.environment(), options).value();
  manager->load({}).value();
  manager->start_background(executor);
  const auto log = manager->get_or_create(kPartition, {7, 7}, {}).value();
  append(*log, {.timestamp = world.clock.now(), .producer_id = 5});
  for (const bool is_shortened : {false, true}) {
    if (is_shortened) manager->set_producer_expiration({1000});
    world.clock.advance(options.producer_expiration_check_interval);
    executor.run_ready();
    EXPECT_EQ(log->active_producers().empty(), is_shortened);
  }
}

}  // namespace
}  // namespace cordwood::storage::shortages_test
