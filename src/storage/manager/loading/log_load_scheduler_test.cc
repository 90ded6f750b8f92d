#include "storage/manager/loading/log_load_scheduler.h"

#include <cerrno>
#include <string>
#include <vector>

#include "storage/manager/manager_testing.h"

namespace cordwood::storage::log_load_scheduler_test {

using namespace manager_testing;

// The tests load one log at most, so the hooks need no lock.
struct Scheduling : ManagerParts {
  LogLoadScheduler::Hooks recording_hooks() {
    const auto record = [this](const RegisteredLog& entry) {
      events.emplace_back(registry.find(entry.log->partition()) ? "registered" : "not registered");
    };
    return {.before_registering = record,
            .after_registering = record,
            .finish_removal = [this](const PendingLogPtr& log) { events.push_back("remove " + log->name); },
            .delete_leftover = [this](const io::Path& path) { events.push_back("delete " + path); }};
  }

  std::vector<std::string> events;
  ProducerSettings producers{ProducerStateConfig()};
  LogLoadScheduler scheduler{env, 1, {*directories, registry, pending, checkpoints, producers}, recording_hooks()};
};

TEST(LogLoadScheduler, PreparesALogBeforeOtherThreadsCanFindIt) {
  Scheduling test;
  test.open_log("t");
  std::vector<TopicPartition> asked;
  LogManager::LoadCallbacks callbacks;
  callbacks.is_urgent = [&](const TopicPartition& partition) {
    asked.push_back(partition);
    return true;
  };
  test.scheduler.load(callbacks).value();
  EXPECT_EQ(test.events, (std::vector<std::string>{"not registered", "registered"}));
  EXPECT_EQ(asked, std::vector{partition_of("t")});
  EXPECT_TRUE(test.pending.is_fully_loaded(0));
}

TEST(LogLoadScheduler, ALogWhoseDirectoryFailsWhileItOpensIsNotServed) {
  Scheduling test;
  test.open_log("t");
  LogManager::LoadCallbacks callbacks;
  callbacks.config_of = [&](const std::string& /*topic*/) {
    test.directories->mark_offline(0, Error{Errc::io, "another log failed"});
    return LogConfig();
  };
  test.scheduler.load(callbacks).value();
  EXPECT_EQ(test.events, std::vector<std::string>{"not registered"});
  EXPECT_TRUE(test.registry.entries().empty());
  EXPECT_EQ(test.pending.size(), 0u);
}

TEST(LogLoadScheduler, AnAttemptThatLacksDescriptorsIsRepeated) {
  Scheduling test;
  testing_support::append(*test.open_log("t").log, {});
  int attempts = 0;
  LogManager::LoadCallbacks callbacks;
  callbacks.config_of = [&](const std::string& /*topic*/) {
    if (++attempts == 1) test.fail(io::FileCall::open, EMFILE);
    return LogConfig();
  };
  callbacks.loaded_late = [&](const TopicPartition& partition) { test.events.push_back(partition.to_string()); };
  test.scheduler.load(callbacks).value();
  EXPECT_EQ(test.pending.size(), 1u);
  test.fs.disarm();
  ASSERT_TRUE(test.scheduler.accepts_retries());
  test.scheduler.retry_postponed([](std::size_t /*directory*/) { return false; });
  EXPECT_EQ(test.events, (std::vector<std::string>{"not registered", "registered", "t-0"}));
  test.scheduler.stop();
  EXPECT_FALSE(test.scheduler.accepts_retries());
}

TEST(LogLoadScheduler, AFailedScanLeavesTheCheckpointsAlone) {
  Scheduling test;
  testing_support::put(test.fs, "/d0/t-0/00000000000000000000.log", "records");
  testing_support::put(test.fs, "/d1/t-0/00000000000000000000.log", "records");
  const OffsetsByPartition log_starts{{partition_of("t"), Offset{3}}};
  write_offset_checkpoint(test.fs, io::join("/d0", kLogStartCheckpoint), log_starts).value();
  EXPECT_EQ(test.scheduler.load({}).error().code, Errc::invalid);
  test.checkpoints.checkpoint_all(CheckpointFiles::all).value();
  EXPECT_EQ(test.read_checkpoint(0, kLogStartCheckpoint), log_starts);
  EXPECT_FALSE(test.pending.is_fully_loaded(0));
}

}  // namespace cordwood::storage::log_load_scheduler_test
