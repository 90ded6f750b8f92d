#include "storage/manager/log_shutdown.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "storage/manager/manager_testing.h"

namespace cordwood::storage::log_shutdown_test {

using namespace manager_testing;

Result<void> close_logs(ManagerParts& parts, int threads = kShutdownSyncThreads) {
  parts.checkpoints.enable();
  return close_logs_cleanly(parts.env, *parts.directories, parts.registry, parts.pending, parts.checkpoints, 42,
                            threads);
}

constexpr std::int32_t kFlushedRecords = 2;
constexpr std::int32_t kRecords = 5;

// The logs a and b in /d0. One idempotent producer has written to each, and the unflushed records have a new epoch.
void add_written_logs(ManagerParts& parts) {
  parts.world.memory->sync_everything();  // the names of the log directories
  parts.pending.assign({});
  for (const char* topic : {"a", "b"}) {
    const std::shared_ptr<PartitionLog> log = parts.add_log(topic);
    for (std::int32_t sequence = 0; sequence < kRecords; ++sequence) {
      if (sequence == kFlushedRecords) log->flush().value();
      const LeaderEpoch epoch{sequence < kFlushedRecords ? 0 : 3};
      testing_support::append(*log, {.producer_id = 7, .sequence = sequence}, AppendOrigin::client, epoch);
    }
  }
  parts.fs.clear_trace();
}

// Loads a log of add_written_logs() as the next start would.
void expect_loads(io::FileSystem& disk, const std::string& topic, std::int32_t min_records = kFlushedRecords) {
  const bool is_clean = read_clean_shutdown(disk, "/d0").value().has_value();
  OpenOptions options = testing_support::small_segments(is_clean ? StopKind::clean : StopKind::unclean);
  OffsetsByPartition recovery_points = read_offset_checkpoint(disk, io::join("/d0", kRecoveryPointCheckpoint)).value();
  options.recovery_point_checkpoint = recovery_points[partition_of(topic)];
  testing_support::World world;
  world.fs = &disk;
  const std::shared_ptr<PartitionLog> log = testing_support::open_log(world, options, "/d0/" + topic + "-0");

  const Offset end = log->log_end_offset();
  ASSERT_GE(end, Offset{is_clean ? kRecords : min_records});
  EXPECT_GE(end, options.recovery_point_checkpoint);
  EXPECT_EQ(std::ssize(testing_support::read_all(*log, Offset{0})), end.value);
  EXPECT_EQ(log->last_record_epoch(), LeaderEpoch{end.value > kFlushedRecords ? 3 : 0});
  const std::vector<ProducerEntry> producers = log->active_producers();
  ASSERT_EQ(producers.size(), 1U);
  EXPECT_EQ(producers[0].batches.back().last_offset, Offset{end.value - 1});
  EXPECT_TRUE(std::ranges::none_of(log->recovery().verdicts,
                                   [](const RecoveryVerdict& verdict) { return verdict.file.ends_with(".snapshot"); }));
}

TEST(LogShutdown, AllLogsWriteBeforeAnyLogSyncs) {
  ManagerParts parts;
  add_written_logs(parts);
  ASSERT_TRUE(close_logs(parts, 1));
  std::vector<std::string> calls = parts.fs.trace();
  std::erase_if(calls, [](const std::string& call) { return !call.contains("/a-0") && !call.contains("/b-0"); });
  const auto is_sync = [](const std::string& call) { return call.starts_with("sync"); };
  const auto is_write = [](const std::string& call) { return call.starts_with("write") || call.starts_with("trunc"); };
  EXPECT_TRUE(std::none_of(std::ranges::find_if(calls, is_sync), calls.end(), is_write));
  // For each log: the epochs, the directory, the snapshot, the records and two indexes.
  EXPECT_EQ(std::ranges::count_if(calls, is_sync), 2 * 6);
}

TEST(LogShutdown, APowerCutAtAnyCallLeavesLogsThatAgreeWithTheCheckpoints) {
  ManagerParts parts;
  add_written_logs(parts);
  std::vector<std::unique_ptr<io::MemFileSystem>> disks;
  const auto cut_power = [&] {
    for (int i = 0; i < 3; ++i) disks.push_back(parts.world.memory->crash_clone(disks.size()));
  };
  parts.fs.before_each_call([&](io::FileCall call, const std::string&) {
    if (io::contains(io::FileCall::changing, call)) cut_power();
  });
  ASSERT_TRUE(close_logs(parts, 1));
  parts.fs.before_each_call({});
  cut_power();
  EXPECT_TRUE(read_clean_shutdown(*disks.back(), "/d0").value());
  for (std::size_t seed = 0; seed < disks.size(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    for (const char* topic : {"a", "b"}) expect_loads(*disks[seed], topic);
  }
}

TEST(LogShutdown, AFailedFsyncIsNeverIgnoredOrRepeated) {
  for (std::int64_t call = 1; call <= std::int64_t{2} * 6; ++call) {
    SCOPED_TRACE(fmt::format("sync {} fails", call));
    ManagerParts parts;
    add_written_logs(parts);
    parts.fs.arm({.counted = io::FileCall::sync | io::FileCall::sync_directory, .fail_at = call});
    EXPECT_FALSE(close_logs(parts, 1));
    EXPECT_FALSE(read_clean_shutdown(parts.fs, "/d0").value());
    std::vector<std::string> syncs = parts.fs.trace();
    std::erase_if(syncs, [](const std::string& line) { return !line.starts_with("sync") || !line.contains("-0"); });
    std::ranges::sort(syncs);
    EXPECT_EQ(std::ranges::adjacent_find(syncs), syncs.end());
    for (const char* topic : {"a", "b"}) expect_loads(*parts.world.memory->crash_clone(1), topic);
  }
}

TEST(LogShutdown, ALogThatFoundTheDiskFullWritesItsFilesAgainBeforeItSyncs) {
  for (std::int64_t call = 1; call <= 4; ++call) {
    ManagerParts parts;
    add_written_logs(parts);
    parts.fs.arm({.counted = io::FileCall::write, .fail_at = call, .sys_errno = ENOSPC});
    ASSERT_TRUE(close_logs(parts, 1));
    EXPECT_TRUE(read_clean_shutdown(parts.fs, "/d0").value()) << "write " << call;
    for (const char* topic : {"a", "b"}) expect_loads(*parts.world.memory->crash_clone(1), topic);
  }
}

// Fails every call of one kind on the files whose paths contain `name`.
void fail_calls(ManagerParts& parts, io::FileCall failing, const std::string& name, int sys_errno) {
  parts.fs.before_each_call([&parts, failing, name, sys_errno](io::FileCall call, const std::string& path) {
    const bool fails = call == failing && path.contains(name);
    parts.fs.arm({.counted = failing, .fail_at = fails ? 1 : 0, .sys_errno = sys_errno});
  });
}

void expect_all_records_after_a_power_cut(ManagerParts& parts) {
  for (std::uint64_t seed = 0; seed < 6; ++seed) {
    for (const char* topic : {"a", "b"}) expect_loads(*parts.world.memory->crash_clone(seed), topic, kRecords);
  }
}

TEST(LogShutdown, TheRecordsAreSyncedWhateverHappensToTheSnapshot) {
  for (const io::FileCall call : {io::FileCall::open, io::FileCall::write, io::FileCall::sync}) {
    for (const int error : {EMFILE, EIO, ENOSPC, EDQUOT}) {
      SCOPED_TRACE(fmt::format("{} fails with errno {}", io::to_string(call), error));
      ManagerParts parts;
      add_written_logs(parts);
      fail_calls(parts, call, ".snapshot", error);
      EXPECT_EQ(close_logs(parts, 1).has_value(), error == ENOSPC || error == EDQUOT);
      EXPECT_FALSE(read_clean_shutdown(parts.fs, "/d0").value());
      expect_all_records_after_a_power_cut(parts);
    }
  }
}

TEST(LogShutdown, TheRecordsAreSyncedWhateverHappensToTheEpochs) {
  for (const io::FileCall call : {io::FileCall::open, io::FileCall::write, io::FileCall::sync}) {
    for (const int error : {EMFILE, EIO}) {
      SCOPED_TRACE(fmt::format("{} fails with errno {}", io::to_string(call), error));
      ManagerParts parts;
      add_written_logs(parts);
      fail_calls(parts, call, "leader-epoch-checkpoint", error);
      EXPECT_FALSE(close_logs(parts, 1));
      EXPECT_FALSE(read_clean_shutdown(parts.fs, "/d0").value());
      expect_all_records_after_a_power_cut(parts);
    }
  }
}

TEST(LogShutdown, OnlyAFullyLoadedDirectoryIsMarkedClean) {
  ManagerParts parts;
  parts.pending.assign({make_pending_log("loading", 1)});
  parts.add_log("a", 0, 3);
  parts.add_log("b", 1, 3);
  ASSERT_TRUE(close_logs(parts));
  EXPECT_EQ(read_clean_shutdown(parts.fs, "/d0").value()->broker_epoch, 42);
  EXPECT_FALSE(read_clean_shutdown(parts.fs, "/d1").value());
  EXPECT_EQ(parts.read_checkpoint(1, kRecoveryPointCheckpoint).at(partition_of("b")), Offset{3});
}

TEST(LogShutdown, ALogThatCannotBeSyncedLeavesOnlyItsOwnDirectoryUnclean) {
  ManagerParts parts;
  parts.pending.assign({});
  parts.add_log("t", 0, 1);
  parts.fs.arm({.counted = io::FileCall::sync, .fail_at = 1, .sys_errno = EIO});
  EXPECT_FALSE(close_logs(parts));
  EXPECT_FALSE(read_clean_shutdown(parts.fs, "/d0").value());
  EXPECT_TRUE(read_clean_shutdown(parts.fs, "/d1").value());
}

}  // namespace cordwood::storage::log_shutdown_test
