// A life of the log manager whose Nth call to the disk fails, or is the last one: a start after an unclean stop, appends, a
// new log, a deletion, checkpoints, the stop. Whatever happens, nothing that was acknowledged is lost, and the next start
// succeeds.
#include <fmt/format.h>

#include <cerrno>
#include <cstdlib>
#include <map>
#include <set>
#include <thread>

#include "base/executor.h"
#include "io/faulty_file_system.h"
#include "storage/manager/log_manager.h"
#include "storage/manager/log_mover.h"
#include "storage/log_testing.h"

namespace cordwood::storage::log_manager_faults_test {
namespace {

using namespace testing_support;

TopicPartition tp(const std::string& topic) { return {topic, {0}}; }

LogManagerOptions one_directory() {
  LogManagerOptions options;
  options.log_dirs = {"/d"};
  options.recovery_threads_per_dir = 1;
  return options;
}

LogManager::LoadCallbacks callbacks() {
  LogManager::LoadCallbacks callbacks;
  callbacks.config_of = [](const std::string&) { return small_segments().config; };
  return callbacks;
}

struct Acknowledged {
  std::map<std::string, std::int64_t> written;  // records, by topic
  std::map<std::string, std::int64_t> flushed;
  std::set<std::string> removed;
  std::vector<std::string> refusals;
};

// Kept across an unclean stop: what every later life begins with. `world` must outlive it.
std::unique_ptr<io::MemFileSystem> earlier_life(World& world, Acknowledged& known) {
  auto manager = LogManager::open(world.environment(), one_directory()).value();
  manager->format("cluster", NodeId{1}).value();
  manager->load(callbacks()).value();
  for (const char* topic : {"kept", "doomed"}) {
    auto log = manager->get_or_create(tp(topic), Uuid{7, 7}, small_segments().config).value();
    for (int i = 0; i < 9; ++i) append(*log, {.value_size = 200});
    log->flush().value();
    known.written[topic] = known.flushed[topic] = 9;
  }
  manager->abandon();
  return world.memory->crash_clone(1);
}

void live(World& world, Acknowledged& known) {
  const auto refused = [&](const Error& why) { known.refusals.push_back(why.message()); };
  auto opened = LogManager::open(world.environment(), one_directory());
  if (!opened) return refused(opened.error());
  LogManager& manager = **opened;
  if (Result<void> loaded = manager.load(callbacks()); !loaded) return refused(loaded.error());
  ManualExecutor executor(world.clock);
  manager.start_background(executor);
  const auto write = [&](const std::string& topic, bool is_new) {
    std::shared_ptr<PartitionLog> log = manager.find(tp(topic));
    if (!log && !is_new) return;  // its directory is offline
    if (!log) {
      auto made = manager.get_or_create(tp(topic), Uuid{8, 8}, small_segments().config);
      if (!made) return refused(made.error());
      log = *made;
    }
    for (int i = 0; i < 6; ++i) {
      const AppendResult appended = append(*log, {.value_size = 200});
      if (appended.fault != AppendFault::none) return refused(*appended.error);
      known.written[topic] = appended.last_offset.value + 1;
    }
    if (Result<void> flushed = log->flush(); !flushed) return refused(flushed.error());
    known.flushed[topic] = known.written[topic];
  };
  write("kept", false);
  write("made", true);
  if (Result<void> written = manager.write_checkpoints(); !written) refused(written.error());
  if (manager.find(tp("doomed"))) {
    Result<void> removed = manager.remove(tp("doomed"));
    if (removed) {
      known.removed.insert("doomed");
    } else {
      refused(removed.error());
    }
  }
  executor.run_ready();
  world.clock.advance({120'000});
  executor.run_ready();
  if (Result<void> stopped = manager.shut_down(1); !stopped) refused(stopped.error());
}

void expect_there(io::FileSystem& fs, const std::map<std::string, std::int64_t>& records, const Acknowledged& known,
                  const std::string& what) {
  World world;
  world.fs = &fs;
  auto manager = LogManager::open(world.environment(), one_directory());
  ASSERT_TRUE(manager) << what << ": " << manager.error().message();
  Result<void> loaded = (*manager)->load(callbacks());
  ASSERT_TRUE(loaded) << what << ": " << loaded.error().message();
  for (const auto& [topic, count] : records) {
    if (topic == "doomed") continue;
    auto log = (*manager)->find(tp(topic));
    ASSERT_TRUE(log || count == 0) << what << ": " << topic << " is gone";
    if (!log) continue;
    EXPECT_GE(log->log_end_offset().value, count) << what << ": " << topic;
    // Behind what is promised a power cut may leave gaps.
    const std::vector<record::BatchHeader> found = read_all(*log, Offset{0});
    ASSERT_GE(static_cast<std::int64_t>(found.size()), count) << what << ": " << topic;
    for (std::int64_t i = 0; i < count; ++i) {
      ASSERT_EQ(found[static_cast<std::size_t>(i)].base_offset, Offset{i}) << what << ": " << topic;
    }
  }
  for (const std::string& topic : known.removed) EXPECT_FALSE((*manager)->find(tp(topic))) << what << ": " << topic;
  (*manager)->shut_down(1).value();
}

// Goes through the calls until a life is not touched. The everyday suite takes one of seven, another one for each kind of
// fault; CORDWOOD_EVERY_CALL has all of them tried.
template <class Check>
void fail_every_call(io::Fault fault, Check check) {
  const std::int64_t step = std::getenv("CORDWOOD_EVERY_CALL") != nullptr ? 1 : 7;
  const std::int64_t first = step == 1 ? 1 : 1 + fault.sys_errno % step;
  Acknowledged before;
  World earlier;
  const std::unique_ptr<io::MemFileSystem> disk = earlier_life(earlier, before);
  for (std::int64_t n = first;; n += step) {
    World world;
    world.memory = disk->crash_clone(1);
    io::FaultyFileSystem faulty(*world.memory);
    world.fs = &faulty;
    fault.fail_at = n;
    faulty.arm(fault);
    Acknowledged known = before;
    live(world, known);
    const bool failed = faulty.has_failed();
    faulty.disarm();
    check(world, known, fmt::format("call {} fails with {}", n, fault.sys_errno), failed);
    if (!failed || testing::Test::HasFatalFailure()) return;
  }
}

void expect_survived(const io::Fault& fault) {
  fail_every_call(fault, [](World& world, const Acknowledged& known, const std::string& what, bool failed) {
    expect_there(*world.memory, known.written, known, what);
    EXPECT_TRUE(failed || known.refusals.empty()) << what;
    // Who was refused something finds the reason in the log, or was told it by a start that failed.
    if (known.refusals.empty()) return;
    const std::vector<std::string> lines = world.logger.lines();
    const bool told = std::ranges::any_of(lines, [](const std::string& line) {
      return line.starts_with("ERROR") || line.starts_with("WARN");
    });
    EXPECT_TRUE(told || known.refusals.front().find("/d") != std::string::npos) << what << ": " << known.refusals.front();
  });
}

TEST(LogManagerFaults, EveryCallFailsOnce) { expect_survived({.sys_errno = EIO}); }

TEST(LogManagerFaults, EveryCallIsTheFirstOneToFail) {
  expect_survived({.repeat = io::Fault::Repeat::from_then_on, .sys_errno = EIO});
}

TEST(LogManagerFaults, TheDiskIsFullFromEveryCallOn) {
  expect_survived({.counted = io::FileCall::write | io::FileCall::create | io::FileCall::open | io::FileCall::reserve,
                   .repeat = io::Fault::Repeat::from_then_on,
                   .sys_errno = ENOSPC});
}

TEST(LogManagerFaults, EveryOpenFindsNoDescriptor) {
  expect_survived({.counted = io::FileCall::open, .sys_errno = EMFILE});
  expect_survived({.counted = io::FileCall::open | io::FileCall::map,
                   .repeat = io::Fault::Repeat::from_then_on,
                   .sys_errno = EMFILE});
}

// The power goes at every call: nothing that was flushed, and no deletion that was answered, is undone.
TEST(LogManagerFaults, ThePowerGoesAtEveryCall) {
  fail_every_call({.repeat = io::Fault::Repeat::from_then_on, .sys_errno = EIO},
                  [](World& world, const Acknowledged& known, const std::string& what, bool) {
                    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
                      auto after = world.memory->crash_clone(seed);
                      expect_there(*after, known.flushed, known, fmt::format("{}, then the power, seed {}", what, seed));
                    }
                  });
}

TEST(LogManagerFaults, WithNoByteFreeLogsRecoverExpireAreRemovedAndStop) {
  World earlier;
  Acknowledged known;
  World world;
  world.memory = earlier_life(earlier, known);
  io::FaultyFileSystem full(*world.memory);
  world.fs = &full;
  full.arm({.counted = io::FileCall::write | io::FileCall::reserve, .fail_at = 1,
            .repeat = io::Fault::Repeat::from_then_on, .sys_errno = ENOSPC});
  for (const bool is_last : {false, true}) {
    auto manager = LogManager::open(world.environment(), one_directory()).value();
    ASSERT_TRUE(manager->load(callbacks()));
    const auto log = manager->find(tp("kept"));
    log->set_high_watermark(log->log_end_offset());
    EXPECT_EQ(read_all(*log, {0}).size(), 9u);
    if (is_last) {
      EXPECT_TRUE(manager->remove(tp("doomed")));
      world.clock.advance(log->config().retention_ms + log->config().retention_ms);
      manager->check_retention();
      EXPECT_EQ(log->log_start_offset(), Offset{9});
    }
    EXPECT_FALSE(manager->directories().front().offline);
    EXPECT_TRUE(manager->shut_down(1));
  }
}

TEST(LogManagerFaults, TheFloorHoldsBetweenTwoLooksAtTheDisk) {
  World world;
  auto manager = LogManager::open(world.environment(), one_directory()).value();
  manager->load(callbacks()).value();
  world.memory->set_space({.total = {1024 * GiB}, .available = one_directory().min_free + ByteCount{500}});
  manager->check_space();
  for (const std::string topic : {"first", "second"}) {
    auto log = manager->get_or_create(tp(topic), Uuid{7, 7}, small_segments().config).value();
    append(*log, {.value_size = 300});
    EXPECT_EQ(log->is_short_of_space(), topic == "second");
  }
}

// A log of one record in the first of two directories.
struct TwoDirectories {
  World world;
  io::FaultyFileSystem faulty{*world.memory};
  std::unique_ptr<LogManager> manager;

  TwoDirectories() {
    world.fs = &faulty;
    restart();
    append(*create(), {});
  }
  std::shared_ptr<PartitionLog> create() {
    return manager->get_or_create(tp("t"), Uuid{7, 7}, LogConfig(), manager->directories()[0].id).value();
  }
  // As after a kill, on disks that are well.
  void restart() {
    faulty.before_each_call({});
    faulty.disarm();
    manager.reset();
    manager = LogManager::open(world.environment(), {.log_dirs = {"/from", "/to"}}).value();
    manager->format("cluster", NodeId{1}).value();
    manager->load(callbacks()).value();
  }
  void move() {
    LogMover mover(world.environment(), *manager, [](const TopicPartition&, Uuid) {});
    mover.move(tp("t"), 1).value();
    while (!mover.moves().empty()) std::this_thread::yield();
  }
};

TEST(LogManagerFaults, TheTargetOfAMoveGoesOfflineWhenItFails) {
  TwoDirectories test;
  test.faulty.arm({.counted = io::FileCall::sync, .fail_at = 1});
  test.move();
  EXPECT_TRUE(test.manager->directories()[1].offline);
  EXPECT_EQ(append(*test.manager->find(tp("t")), {}).fault, AppendFault::none);
}

TEST(LogManagerFaults, AMoveWhoseRenamesFailLeavesTheLogOrItsCopy) {
  for (std::int64_t n = 1;; ++n) {
    TwoDirectories test;
    test.faulty.arm({.counted = io::FileCall::rename, .fail_at = n, .repeat = io::Fault::Repeat::from_then_on});
    test.move();
    const bool failed = test.faulty.has_failed();
    test.restart();
    EXPECT_EQ(test.create()->log_end_offset(), Offset{1}) << n;
    if (!failed) break;
  }
}

TEST(LogManagerFaults, AFlushThatWaitedForAFailingOneFailsToo) {
  World world;
  io::FaultyFileSystem faulty(*world.memory);
  world.fs = &faulty;
  auto log = open_log(world, small_segments());
  append(*log, {});
  std::thread second;
  std::atomic<bool> has_begun{false};
  faulty.arm({.counted = io::FileCall::sync, .fail_at = 1});
  faulty.before_each_call([&](io::FileCall call, const std::string&) {
    if (call != io::FileCall::sync || has_begun.exchange(true)) return;
    second = std::thread([&] { EXPECT_FALSE(log->flush_records()); });
    for (int i = 0; i < 10'000; ++i) std::this_thread::yield();  // lets it come up to the lock
  });
  EXPECT_FALSE(log->flush());
  second.join();
  EXPECT_EQ(log->recovery_point(), Offset{0});
}

TEST(LogManagerFaults, ANewLogDoesNotInheritTheStartOfOneRemovedBeforeAKill) {
  TwoDirectories test;
  test.create()->advance_log_start({1}).value();
  test.manager->write_checkpoints().value();
  test.manager->remove(tp("t")).value();
  test.restart();
  append(*test.create(), {.records = 3});
  test.restart();
  EXPECT_EQ(test.create()->log_start_offset(), Offset{0});
  EXPECT_EQ(test.create()->log_end_offset(), Offset{3});
}

TEST(LogManagerFaults, WhatAFailedCreationLeftIsNoSecondLog) {
  TwoDirectories test;
  test.faulty.arm({.counted = io::FileCall::write, .fail_at = 1, .sys_errno = ENOSPC});
  append(*test.manager->get_or_create(tp("new"), Uuid{8, 8}, LogConfig()).value(), {});
  ASSERT_TRUE(test.faulty.exists("/from/new-0").value() && test.faulty.exists("/to/new-0").value());
  test.restart();
  EXPECT_EQ(test.manager->find(tp("new"))->log_end_offset(), Offset{1});
}

TEST(LogManagerFaults, AStopSpendsTheLastRoomOnLogStartsOrSaysThatItHadNone) {
  for (const std::int64_t writes : {0, 1}) {
    TwoDirectories test;
    test.create()->advance_log_start({1}).value();
    test.faulty.arm({.counted = io::FileCall::write, .fail_at = writes + 1, .repeat = io::Fault::Repeat::from_then_on,
                     .sys_errno = ENOSPC});
    EXPECT_EQ(test.manager->shut_down(1).has_value(), writes == 1);
    test.restart();
    EXPECT_EQ(test.create()->log_start_offset(), Offset{writes});
  }
}

TEST(LogManagerFaults, ALogStartStaysInItsCheckpointUntilTheSegmentsBelowAreRenamed) {
  TwoDirectories test;
  const auto log = test.create();
  log->roll().value();
  log->advance_log_start({1}).value();
  std::optional<Offset> base_meanwhile;
  test.faulty.before_each_call([&](io::FileCall call, const std::string&) {
    if (call == io::FileCall::rename) base_meanwhile = log->first_segment_base();
  });
  test.manager->check_retention();
  test.faulty.before_each_call({});
  EXPECT_EQ(base_meanwhile, Offset{0});
  EXPECT_EQ(log->first_segment_base(), Offset{1});
}

}  // namespace
}  // namespace cordwood::storage::log_manager_faults_test
