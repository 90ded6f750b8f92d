// Recovery of an intact log makes no fsync: it leaves the producer snapshot at the log end to the first flush. These
// tests count the calls that a recovered partition costs, and cut the power where the missing fsync could matter.
#include <gtest/gtest.h>

#include <cerrno>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "io/faulty_file_system.h"
#include "storage/directory_files.h"
#include "storage/log_testing.h"
#include "storage/manager/log_manager.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

using testing_support::append;
using testing_support::append_marker;
using testing_support::content_of;
using testing_support::kDirectory;
using testing_support::open_log;
using testing_support::put;
using testing_support::read_all;
using testing_support::small_segments;
using testing_support::World;

constexpr std::uint64_t kPowerCuts = 20;  // at each instant; a seed decides which unsynced changes survive

// A disk whose calls can be counted and intercepted.
struct Machine : World {
  // A new disk has no clock, because its clones outlive this object.
  explicit Machine(std::unique_ptr<io::MemFileSystem> disk = std::make_unique<io::MemFileSystem>()) : watched(*disk) {
    memory = std::move(disk);
    fs = &watched;
  }
  io::FaultyFileSystem watched;
};

OpenOptions after_crash(Offset recovery_point) {
  OpenOptions options = small_segments(StopKind::unclean);
  options.recovery_point_checkpoint = recovery_point;
  return options;
}

io::Path snapshot_at(Offset offset) {
  return io::join(kDirectory, segment_file_name(offset, kSnapshotSuffix));
}

// The last offset of each producer, and where its open transaction begins.
std::map<std::int64_t, std::pair<Offset, std::optional<Offset>>> producers_of(const PartitionLog& log) {
  std::map<std::int64_t, std::pair<Offset, std::optional<Offset>>> producers;
  for (const ProducerEntry& entry : log.active_producers()) {
    producers[entry.producer_id] = {entry.batches.back().last_offset, entry.current_txn_first_offset};
  }
  return producers;
}

// --- The cost of a start ---

// Counts the calls of each kind that a start makes after a kill -9, and then the first append to each partition.
struct StartCost {
  std::map<io::FileCall, std::int64_t> start;
  std::map<io::FileCall, std::int64_t> first_appends;
};

enum class History { new_logs, restarted_cleanly, trimmed_by_retention };

std::unique_ptr<LogManager> start_manager(World& world) {
  LogManagerOptions options;
  options.log_dirs = {"/data"};
  options.uses_threads = false;
  std::unique_ptr<LogManager> manager = LogManager::open(world.environment(), options).value();
  LogManager::LoadCallbacks callbacks;
  callbacks.config_of = [](const std::string&) { return small_segments().config; };
  manager->load(callbacks).value();
  return manager;
}

std::unique_ptr<io::MemFileSystem> killed_broker(int partitions, History history) {
  Machine world;
  std::unique_ptr<LogManager> manager = start_manager(world);
  const auto write_to_all = [&](std::int32_t sequence) {
    for (int p = 0; p < partitions; ++p) {
      const auto log = manager->get_or_create({"t", PartitionId{p}}, {4, 4}, small_segments().config).value();
      append(*log, {.timestamp = world.clock.now(), .producer_id = 1, .sequence = sequence});
    }
  };
  write_to_all(0);
  if (history == History::trimmed_by_retention) {
    world.clock.advance(small_segments().config.retention_ms + DurationMs{1});
    for (const auto& log : manager->all()) {
      EXPECT_FALSE(log->apply_retention(world.clock.now()).value().empty());
      EXPECT_EQ(log->log_start_offset(), Offset{1});
    }
  }
  if (history != History::new_logs) {
    manager->shut_down(1).value();
    manager.reset();
    manager = start_manager(world);
  }
  write_to_all(1);
  return world.memory->process_crash_clone();
}

StartCost cost_of_start(int partitions, History history) {
  StartCost cost;
  Machine machine(killed_broker(partitions, history));
  auto* counts = &cost.start;
  machine.watched.before_each_call([&](io::FileCall call, const std::string&) { ++(*counts)[call]; });
  const std::unique_ptr<LogManager> manager = start_manager(machine);
  counts = &cost.first_appends;
  EXPECT_EQ(std::ssize(manager->all()), partitions);
  for (const auto& log : manager->all()) {
    EXPECT_EQ(log->recovery().segments_recovered, 1);
    EXPECT_EQ(append(*log, {.timestamp = machine.clock.now()}).base_offset, Offset{2});
  }
  machine.watched.before_each_call({});
  return cost;
}

TEST(RecoveryCost, AnIntactPartitionNeedsNoFsyncAndFewOtherCalls) {
  using enum io::FileCall;
  constexpr int kAdded = 8;
  for (const History history : {History::new_logs, History::restarted_cleanly, History::trimmed_by_retention}) {
    SCOPED_TRACE(testing::Message() << "history " << static_cast<int>(history));
    StartCost few = cost_of_start(2, history);
    StartCost many = cost_of_start(2 + kAdded, history);
    const auto added = [&](io::FileCall call) { return many.start[call] - few.start[call]; };
    EXPECT_EQ(added(sync), 0);
    EXPECT_EQ(added(sync_directory), 0);
    EXPECT_EQ(added(map), 0);
    EXPECT_EQ(added(reserve), 0);
    EXPECT_TRUE(history == History::trimmed_by_retention || added(remove) == 0) << added(remove) << " deletions";
    EXPECT_LE(added(truncate), 2 * kAdded);
    EXPECT_LE(added(open), 11 * kAdded);  // Three of them look for the manifest.
    EXPECT_EQ(many.first_appends[sync] + many.first_appends[sync_directory], 0);
  }
}

TEST(RecoveryCost, AnOutdatedSnapshotIsDeletedAfterTheStart) {
  Machine machine(killed_broker(1, History::restarted_cleanly));
  ManualExecutor background(machine.clock);
  const std::unique_ptr<LogManager> manager = start_manager(machine);
  const io::Path outdated = io::join("/data/t-0", segment_file_name(Offset{1}, kSnapshotSuffix));
  const io::Path renamed = outdated + std::string(kDeletedSuffix);
  EXPECT_FALSE(machine.fs->exists(outdated).value());
  EXPECT_TRUE(machine.fs->exists(renamed).value());

  manager->start_background(background);
  machine.clock.advance(DurationMs{10'000});
  background.run_ready();
  EXPECT_FALSE(machine.fs->exists(renamed).value());
  EXPECT_EQ(producers_of(*manager->all().front()).at(1).first, Offset{1});
}

TEST(RecoveryCost, DeletingAPartitionNeedsOneFsync) {
  Machine machine(killed_broker(3, History::new_logs));
  const std::unique_ptr<LogManager> manager = start_manager(machine);
  machine.watched.arm({.counted = io::FileCall::sync | io::FileCall::sync_directory});
  for (int p = 0; p < 3; ++p) manager->remove({"t", PartitionId{p}}).value();
  EXPECT_EQ(machine.watched.calls(), 3);
}

// --- Power cuts ---

// A log of several segments whose process was killed. Its records are durable, and its recovery point is 0.
class RecoveryCrash : public testing::Test {
 protected:
  RecoveryCrash() {
    Machine world;
    const auto log = open_log(world, small_segments());
    const TimestampMs now = world.clock.now();
    for (int i = 0; i < 25; ++i) append(*log, {.timestamp = now, .producer_id = 1, .sequence = i});
    append(*log, {.timestamp = now, .producer_id = 2, .transactional = true});
    append_marker(*log, 2, true);
    append(*log, {.timestamp = now, .producer_id = 3, .transactional = true});
    end = log->log_end_offset();
    batches = read_all(*log, {0});
    producers = producers_of(*log);
    for (const SegmentInfo& segment : log->segments()) bases.push_back(segment.base_offset);
    log->flush().value();
    world.memory->sync_everything();
    machine = std::make_unique<Machine>(world.memory->process_crash_clone());
  }

  io::Path last_segment() const { return io::join(kDirectory, segment_file_name(bases.back(), kLogSuffix)); }

  // A start after a power cut at this instant must find every record and every producer, and nothing to report.
  void expect_complete_after_power_cut(const OpenOptions& options, std::uint64_t seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    Machine after(machine->memory->crash_clone(seed));
    const auto log = open_log(after, options);
    EXPECT_EQ(read_all(*log, {0}), batches);
    EXPECT_EQ(producers_of(*log), producers);
    for (const RecoveryVerdict& verdict : log->recovery().verdicts) ADD_FAILURE() << describe(verdict);
  }

  void expect_durable(const io::Path& path) {
    const std::string content = content_of(*machine->memory, path);
    for (std::uint64_t seed = 1; seed <= kPowerCuts; ++seed) {
      EXPECT_EQ(content_of(*machine->memory->crash_clone(seed), path), content) << "seed " << seed;
    }
  }

  Offset end;
  std::vector<Offset> bases;
  std::vector<record::BatchHeader> batches;
  std::map<std::int64_t, std::pair<Offset, std::optional<Offset>>> producers;
  std::unique_ptr<Machine> machine;
};

TEST_F(RecoveryCrash, ThePowerMayFailAtAnyCallOfARecovery) {
  ASSERT_GE(bases.size(), 3U);
  for (const Offset recovery_point : {Offset{0}, bases.back(), end}) {
    SCOPED_TRACE(testing::Message() << "recovery point " << recovery_point.value);
    std::uint64_t seed = 0;
    machine->watched.before_each_call([&](io::FileCall call, const std::string&) {
      if (contains(io::FileCall::changing, call)) expect_complete_after_power_cut(after_crash(recovery_point), ++seed);
    });
    const auto log = open_log(*machine, after_crash(recovery_point));
    machine->watched.before_each_call({});
    ASSERT_GT(seed, 0U);
    for (std::uint64_t i = 0; i < kPowerCuts; ++i) expect_complete_after_power_cut(after_crash(recovery_point), ++seed);
    machine->memory->sync_everything();
  }
}

TEST_F(RecoveryCrash, TheSnapshotsOfClosedSegmentsAreDurableAtOnce) {
  const auto log = open_log(*machine, after_crash({0}));
  for (std::size_t i = 1; i < bases.size(); ++i) expect_durable(snapshot_at(bases[i]));
}

// Kafka takes a cleanly closed log without a snapshot to have no producers.
TEST_F(RecoveryCrash, ACleanShutdownSyncsTheSnapshotOfTheRecovery) {
  const auto log = open_log(*machine, after_crash(end));
  log->close_cleanly().value();
  expect_durable(snapshot_at(end));
  OpenOptions clean = small_segments();
  clean.recovery_point_checkpoint = end;
  for (std::uint64_t seed = 1; seed <= kPowerCuts; ++seed) expect_complete_after_power_cut(clean, seed);
}

// A roll at the recovered end writes no snapshot of its own.
TEST_F(RecoveryCrash, TheRecoveryPointLeavesTheRecoveredSegmentOnlyWithItsSnapshotAndIndexes) {
  const auto log = open_log(*machine, after_crash(end));
  log->roll().value();
  EXPECT_LT(log->recovery_point_to_checkpoint(), end);
  log->flush_up_to(end).value();
  ASSERT_EQ(log->recovery_point_to_checkpoint(), end);
  expect_durable(snapshot_at(end));
  for (const auto suffix : {kOffsetIndexSuffix, kTimeIndexSuffix}) {
    expect_durable(io::join(kDirectory, segment_file_name(bases.back(), suffix)));
  }
  for (std::uint64_t seed = 1; seed <= kPowerCuts; ++seed) expect_complete_after_power_cut(after_crash(end), seed);
}

TEST_F(RecoveryCrash, TheFileOfAnOldSnapshotIsReusedOnlyIfItsBytesAreRight) {
  // The second recovery finds the unsynced snapshot of the first, and a record that changes no producer.
  append(*open_log(*machine, after_crash(end)), {.timestamp = machine->clock.now()});
  const std::string right = content_of(*machine->fs, snapshot_at(end));
  const std::string outdated = content_of(*machine->fs, snapshot_at(bases.back()));
  ASSERT_NE(right, outdated);
  for (const std::string& old : {right, outdated, right + "x", std::string()}) {
    Machine killed(machine->memory->process_crash_clone());
    put(*killed.fs, snapshot_at(end), old);
    killed.watched.arm({.counted = io::FileCall::remove});
    const auto log = open_log(killed, after_crash(end));
    EXPECT_EQ(killed.watched.calls(), old == right ? 0 : 1);
    EXPECT_EQ(producers_of(*log), producers);
    EXPECT_FALSE(killed.fs->exists(snapshot_at(end)).value());
    log->close_cleanly().value();
    for (std::uint64_t seed = 1; seed <= kPowerCuts; ++seed) {
      EXPECT_EQ(content_of(*killed.memory->crash_clone(seed), snapshot_at(next(end))), right) << "seed " << seed;
    }
  }
}

// Only the owner of a file may set its time.
TEST_F(RecoveryCrash, AnOldSnapshotOfAnotherUserIsReplaced) {
  open_log(*machine, after_crash(end));
  machine->watched.arm({.counted = io::FileCall::set_modified, .fail_at = 1, .sys_errno = EPERM});
  EXPECT_EQ(producers_of(*open_log(*machine, after_crash(end))), producers);
  EXPECT_TRUE(machine->watched.has_failed());
  EXPECT_TRUE(machine->fs->exists(snapshot_at(end)).value());
}

TEST_F(RecoveryCrash, ASnapshotBeyondTheLogEndIsNotKept) {
  const io::Path beyond = snapshot_at(end + OffsetDelta{7});
  machine->fs->rename(snapshot_at(bases.back()), beyond).value();
  EXPECT_EQ(producers_of(*open_log(*machine, after_crash(bases.back()))), producers);
  EXPECT_FALSE(machine->fs->exists(beyond).value());
}

TEST_F(RecoveryCrash, ARecoveryThatCutsTheLogSyncs) {
  put(*machine->fs, last_segment(), content_of(*machine->fs, last_segment()) + "torn");
  const auto log = open_log(*machine, after_crash(bases.back()));
  ASSERT_EQ(log->recovery().bytes_cut, ByteCount{4});
  expect_durable(snapshot_at(end));
}

TEST_F(RecoveryCrash, ARecoveryThatEndsBelowTheRecoveryPointSyncs) {
  const auto log = open_log(*machine, after_crash(end + OffsetDelta{5}));
  expect_durable(snapshot_at(end));
}

// If the .swap file came back without the .cleaned file, it would replace the segment.
TEST_F(RecoveryCrash, TheRemovalOfAnUnfinishedCompactionIsDurable) {
  const io::Path swap = io::join(kDirectory, segment_file_name(bases[1], kLogSuffix)) + std::string(kSwapSuffix);
  put(*machine->fs, swap, "");
  put(*machine->fs, io::join(kDirectory, segment_file_name({0}, kLogSuffix)) + std::string(kCleanedSuffix), "");
  machine->memory->sync_everything();
  const auto log = open_log(*machine, after_crash(end));
  for (std::uint64_t seed = 1; seed <= kPowerCuts; ++seed) {
    EXPECT_FALSE(machine->memory->crash_clone(seed)->exists(swap).value()) << "seed " << seed;
  }
}

}  // namespace
}  // namespace cordwood::storage
