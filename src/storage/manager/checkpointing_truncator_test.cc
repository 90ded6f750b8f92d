#include "storage/manager/checkpointing_truncator.h"

#include "storage/manager/manager_testing.h"

namespace cordwood::storage::checkpointing_truncator_test {

using namespace manager_testing;

TEST(CheckpointingTruncator, LowersTheCleanerCheckpointAndTheRecoveryPoint) {
  ManagerParts parts;
  parts.checkpoints.enable();
  const TopicPartition partition = partition_of("t");
  const auto log = parts.add_log("t", 0, 6);
  LogConfig config = log->config();
  config.cleanup_compact = true;
  log->update_config(config);
  log->flush().value();
  write_offset_checkpoint(parts.fs, io::join("/d0", kCleanerCheckpoint), {{partition, Offset{4}}}).value();
  LogCleaner cleaner(parts.env, {"/d0", "/d1"}, {}, {});
  CheckpointingTruncator truncator(parts.registry, cleaner, parts.checkpoints);

  truncator.truncate_to(partition, Offset{5}).value();
  EXPECT_EQ(cleaner.checkpoint(0, partition), Offset{4}) << "only the active segment was cut";
  truncator.truncate_to(partition, Offset{3}).value();
  EXPECT_EQ(log->log_end_offset(), Offset{3});
  EXPECT_EQ(cleaner.checkpoint(0, partition), Offset{2});
  EXPECT_LE(parts.read_checkpoint(0, kRecoveryPointCheckpoint).at(partition), Offset{3});
  truncator.truncate_fully_and_start_at(partition, Offset{1}).value();
  EXPECT_EQ(cleaner.checkpoint(0, partition), Offset{1});
  EXPECT_EQ(truncator.truncate_to(partition_of("unknown"), Offset{0}).error().code, Errc::not_found);
}

// Whichever open fails, a log that was truncated and stays open has its old recovery point replaced.
TEST(CheckpointingTruncator, AFollowerThatLacksADescriptorKeepsNoStaleCheckpoint) {
  const TopicPartition partition = partition_of("t");
  for (std::int64_t fail_at = 1;; ++fail_at) {
    SCOPED_TRACE(fail_at);
    ManagerParts parts;
    parts.checkpoints.enable();
    const auto log = parts.add_log("t", 0, 6);
    log->flush().value();
    parts.checkpoints.write(0, CheckpointFiles::all).value();
    LogCleaner cleaner(parts.env, {"/d0", "/d1"}, {}, {});
    CheckpointingTruncator truncator(parts.registry, cleaner, parts.checkpoints, parts.env.open_files.get());
    bool has_failed_checkpoint = false;
    parts.fs.before_each_call([&](io::FileCall call, const std::string& path) {
      if (call != io::FileCall::open || parts.fs.calls() + 1 != fail_at) return;
      has_failed_checkpoint = path.contains("offset-checkpoint");
    });
    parts.fs.arm({.counted = io::FileCall::open, .fail_at = fail_at, .sys_errno = EMFILE});
    const Result<void> restarted = truncator.restart_as_follower(partition, Offset{1});
    const bool has_failed = parts.fs.has_failed();
    parts.fs.before_each_call({});
    parts.fs.disarm();
    EXPECT_TRUE(!has_failed_checkpoint || (restarted.has_value() && !log->has_failed()));
    if (!log->has_failed() && log->log_end_offset() == Offset{1}) {
      EXPECT_LE(parts.read_checkpoint(0, kRecoveryPointCheckpoint).at(partition), Offset{1});
    }
    if (!has_failed) break;
  }
}

}  // namespace cordwood::storage::checkpointing_truncator_test
